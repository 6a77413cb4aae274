#include "server/backup/backup_rounds.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "base/gather.h"
#include "base/log.h"
#include "server/backup/catalog.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {

using bucket::Ownership;

BackupRounds::BackupRounds(const Context& context) : context_(context) {
  for (const auto& host : context.replicas.hosts()) {
    collectors_.push_back(std::make_unique<TailCollector>(*host, context.bucket));
  }
}

void BackupRounds::StartRound() {
  if (!context_.is_current()) return;
  const std::shared_ptr<const BackupState> backup = context_.bucket.backup();
  if (backup != nullptr && backup->generation != last_generation_) written_ = {};
  if (is_running_) return;
  if (backup == nullptr || backup->is_read_only) {
    problem_.clear();
    return context_.bucket.SetOwnership(Ownership::kReader);
  }
  is_running_ = true;
  FindLastGeneration(context_, backup->id,
                     [this, backup](const Result<uint32_t>& last) { OnGeneration(*backup, last); });
}

void BackupRounds::OnGeneration(const BackupState& backup, const Result<uint32_t>& last) {
  if (!last.ok() && last.error().code != ErrorCode::kNotFound) return EndRound(last.error());
  if (!last.ok() || *last < backup.generation) {
    context_.bucket.SetOwnership(Ownership::kUnknown);
    return EndRound(Error{ErrorCode::kFailedPrecondition,
                          context_.bucket.config().url +
                              " does not hold this cluster's backup; set object_storage.url back, "
                              "copy the objects there, or run `jangada bucket take-over "
                              "--upload-again`"});
  }
  const bool is_deposed = *last > backup.generation;
  if (!std::exchange(is_deposed_, is_deposed) && is_deposed) {
    log::Warn("the backup has another owner generation={} own={}", *last, backup.generation);
  }
  context_.bucket.SetOwnership(is_deposed ? Ownership::kReader : Ownership::kOwner);
  if (is_deposed) return EndRound({});
  if (unwritten_ && unwritten_->generation == backup.generation) return Write();
  Collect(backup);
}

void BackupRounds::Collect(const BackupState& backup) {
  collects_since_us_ = context_.home.NowUs();
  // A restore orders the tails of all nodes by their dates.
  const std::optional<int64_t> now_ms = context_.date.AgreedNowMs(context_.home);
  if (!now_ms) {
    is_running_ = false;
    return;
  }
  const bool went_back = *now_ms < last_date_ms_ - ClusterClock::kFarMs;
  if (std::exchange(last_generation_, backup.generation) != backup.generation || went_back) {
    previous_ms_ = 0;
  }
  last_date_ms_ = went_back ? *now_ms : std::max(*now_ms, last_date_ms_ + 1);
  const TailOrder order{backup, last_date_ms_,
                        context_.bucket.tuning().tail_bytes / collectors_.size()};
  std::vector<Callback<ShardTail>> replies = Gather<ShardTail>(
      collectors_.size(),
      context_.AtHome<std::vector<ShardTail>>(
          [this, order](std::vector<ShardTail> parts) { OnCollected(order, std::move(parts)); }));
  for (size_t i = 0; i < collectors_.size(); ++i) {
    context_.replicas.hosts()[i]->shard().Post(
        [&collector = *collectors_[i], order, reply = std::move(replies[i])]() mutable {
          collector.Collect(order, std::move(reply));
        });
  }
}

void BackupRounds::OnCollected(const TailOrder& order, std::vector<ShardTail> parts) {
  Tail tail{.generation = order.backup.generation, .object = {}, .summary = {order.date_ms}};
  TailDirectory directory;
  std::vector<Claim> claims;
  int64_t needs_from_ms = order.date_ms;
  bool has_erased = true;
  tail.object.parts.emplace_back();  // the directory
  for (ShardTail& part : parts) {
    directory.MergeFrom(part.notes);
    tail.object.parts.insert(tail.object.parts.end(), part.pieces.begin(), part.pieces.end());
    claims.insert(claims.end(), part.claims.begin(), part.claims.end());
    for (const Claim& claim : std::span(part.claims).first(part.partition_claims)) {
      if (claim.complete_ms == 0) continue;
      tail.summary.complete_ms = std::min(tail.summary.complete_ms, claim.complete_ms);
      ++tail.summary.complete_partitions;
    }
    needs_from_ms = std::min(needs_from_ms, part.needs_from_ms);
    has_erased = has_erased && part.has_erased;
    tail.has_more = tail.has_more || part.has_more;
  }
  if (claims.empty()) {
    written_ = tail.summary;
    return EndRound({});
  }
  std::ranges::sort(claims, {}, &Claim::group);
  WriteClaims(claims, order.date_ms, &directory);
  directory.set_next_group(context_.metadata.IsCurrent() ? context_.metadata.Get()->next_group
                                                         : std::numeric_limits<uint64_t>::max());
  directory.set_needs_from_ms(needs_from_ms);
  directory.set_erased_ms(has_erased ? order.backup.erase_ms : 0);
  directory.set_positions_late_ms((context_.home.NowUs() - collects_since_us_) / 1000);
  directory.set_previous_ms(std::exchange(previous_ms_, order.date_ms));
  const Bytes& head = tail.object.parts.front() = bucket::Seal(directory.SerializeAsString());
  const bucket::DatedKey name{order.date_ms, context_.broker.self(), std::ssize(head)};
  tail.object.key = name.In(bucket::TailsFolder(order.backup.id, order.backup.generation));
  unwritten_ = std::move(tail);
  Write();
}

void BackupRounds::Write() {
  CHECK(unwritten_.has_value());
  context_.store().Put(unwritten_->object, context_.home, [this](const Status& put) {
    if (!put.ok() || !unwritten_) return EndRound(put);
    // One that had to be tried again is old by now.
    const bool goes_on = unwritten_->has_more || !problem_.empty();
    if (unwritten_->generation == context_.bucket.backup()->generation) {
      written_ = unwritten_->summary;
    }
    unwritten_.reset();
    EndRound({});
    if (goes_on) StartRound();
  });
}

void BackupRounds::EndRound(const Status& status) {
  is_running_ = false;
  problem_ = status.ok() ? "" : status.error().message;
  if (!status.ok()) bucket::NoteTrouble(status.error());
}

}  // namespace jangada::server::backup
