#include "server/backup/backup_rounds.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "base/crc32c.h"
#include "base/gather.h"
#include "base/log.h"
#include "base/steps.h"
#include "server/backup/catalog.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {

namespace {

using bucket::Ownership;

/// A report shares a connection with heartbeats. It has room for about 100,000 markers a round.
constexpr size_t kReportBytes = 4 << 20;
constexpr size_t kReadsOfShard = 8;
constexpr size_t kReadsOfNode = 32;

}  // namespace

BackupRounds::BackupRounds(const Context& context)
    : context_(context),
      demands_(context.replicas.hosts().size()),
      record_shares_(context.bucket.tuning().tail_bytes, demands_.size()),
      report_shares_(kReportBytes, demands_.size()) {
  for (const auto& host : context.replicas.hosts()) {
    collectors_.push_back(std::make_unique<TailCollector>(*host, context.bucket, context.metadata));
  }
}

void BackupRounds::StartRound() {
  if (!context_.is_current()) return;
  const std::shared_ptr<const BackupState> backup = context_.bucket.backup();
  if (backup != nullptr && backup->generation != last_generation_) written_ = {};
  if (round_.is_set()) return;
  if (backup == nullptr || backup->is_read_only) {
    problem_.clear();
    return context_.bucket.SetOwnership(Ownership::kReader);
  }
  struct Round {
    std::optional<uint32_t> last_generation;
    bool lacks_date = false;
    bool has_written = false;
  };
  Steps<Round>()
      .Then([this, backup](Round& round, const Next& next) {
        FindLastOwnerObject(context_, backup->id, next.IntoIfFound(round.last_generation));
      })
      .Then([this, backup](Round& round, const Next& next) {
        // An owner object may be lost: this cluster's, or that of one that took over meanwhile.
        const bool is_known = round.last_generation > backup->generation ||
                              (round.last_generation == backup->generation &&
                               context_.bucket.ownership() == Ownership::kOwner);
        if (is_known) return next();
        round.last_generation.reset();
        FindLastGenerationAndRepair(context_, backup->id, backup->generation,
                                    next.IntoIfFound(round.last_generation));
      })
      .Then([this, backup](const Round& round) {
        return UpdateOwnership(*backup, round.last_generation);
      })
      .Then([this, backup](Round& round, const Next& next) {
        if (is_deposed_) return next.SkipRest();
        if (unwritten_ && unwritten_->generation == backup->generation) return next();
        const std::optional<int64_t> date_ms = NextDateMs(*backup);
        round.lacks_date = !date_ms;
        date_ms ? Collect(*backup, *date_ms, next) : next.SkipRest();
      })
      .Then([this, backup](Round& round, const Next& next) {
        if (!unwritten_ || unwritten_->generation != backup->generation) return next();
        round.has_written = true;
        context_.store().Put(unwritten_->object, context_.executor,
                             [this, next](const Status& put) {
                               context_.bucket.NoteUpload(put);
                               next(put);
                             });
      })
      .RunAndAnswer([this, hold = round_.Set()](const Result<Round>& round) {
        hold.Release();
        if (round.ok() && round->lacks_date) return;
        const bool goes_on = round.ok() && round->has_written && OnWritten();
        problem_ = round.ok() ? "" : round.error().message;
        if (!round.ok()) bucket::NoteTrouble(round.error());
        if (goes_on) StartRound();
      });
}

Status BackupRounds::UpdateOwnership(const BackupState& backup,
                                     std::optional<uint32_t> last_generation) {
  if (!last_generation || *last_generation < backup.generation) {
    context_.bucket.SetOwnership(Ownership::kUnknown);
    return Error{ErrorCode::kFailedPrecondition,
                 context_.bucket.config().url +
                     " does not hold this cluster's backup; set object_storage.url back, "
                     "copy the objects there, or run `jangada bucket take-over --upload-again`"};
  }
  const bool is_deposed = *last_generation > backup.generation;
  if (!std::exchange(is_deposed_, is_deposed) && is_deposed) {
    log::Warn("the backup has another owner generation={} own={}", *last_generation,
              backup.generation);
  }
  context_.bucket.SetOwnership(is_deposed ? Ownership::kReader : Ownership::kOwner);
  return {};
}

std::optional<int64_t> BackupRounds::NextDateMs(const BackupState& backup) {
  // A restore orders the tails of all nodes by their dates.
  const std::optional<int64_t> now_ms = context_.date.AgreedNowMs(context_.executor);
  if (!now_ms) return std::nullopt;
  const bool went_back = *now_ms < last_date_ms_ - ClusterClock::kFarMs;
  if (std::exchange(last_generation_, backup.generation) != backup.generation || went_back) {
    repeats_all_ = true;
  }
  last_date_ms_ = went_back ? *now_ms : std::max(*now_ms, last_date_ms_ + 1);
  return last_date_ms_;
}

void BackupRounds::Collect(const BackupState& backup, int64_t date_ms, Callback<Status> done) {
  collects_since_us_ = context_.executor.NowUs();
  if (repeats_all_) previous_ms_ = 0;
  TailRequest request{
      .backup = backup,
      .date_ms = date_ms,
      .reads_at_once = std::clamp<size_t>(kReadsOfNode / collectors_.size(), 1, kReadsOfShard),
      .repeats_all = std::exchange(repeats_all_, false)};
  auto on_collected = [this, request,
                       done = std::move(done)](std::vector<ShardTail> parts) mutable {
    std::ranges::transform(parts, demands_.begin(), [](const ShardTail& part) {
      return Demand{part.record_bytes, part.commits.report.ByteSizeLong()};
    });
    OnCollected(request, std::move(parts));
    done({});
  };
  std::vector<Callback<ShardTail>> replies = Gather<ShardTail>(
      collectors_.size(),
      PostedTo<std::vector<ShardTail>>(context_.executor, std::move(on_collected)));
  for (size_t i = 0; i < collectors_.size(); ++i) {
    request.max_bytes = record_shares_.Renew(i, demands_[i].record_bytes);
    request.report_bytes = report_shares_.Renew(i, demands_[i].report_bytes);
    context_.replicas.hosts()[i]->shard().Post(
        [&collector = *collectors_[i], request, reply = std::move(replies[i])]() mutable {
          collector.Collect(request, std::move(reply));
        });
  }
}

void BackupRounds::OnCollected(const TailRequest& request, std::vector<ShardTail> parts) {
  Tail tail{.generation = request.backup.generation, .object = {}, .summary = {request.date_ms}};
  TailDirectory directory;
  std::vector<Claim> claims;
  int64_t needs_from_ms = request.date_ms;
  bool has_erased = true;
  ShardCommits commits;
  tail.object.parts.emplace_back();  // the directory
  for (ShardTail& part : parts) {
    directory.MergeFrom(part.notes);
    commits.Merge(part.commits);
    tail.object.parts.insert(tail.object.parts.end(), part.pieces.begin(), part.pieces.end());
    claims.insert(claims.end(), part.claims.begin(), part.claims.end());
    for (const Claim& claim : std::span(part.claims).first(part.partition_claims)) {
      if (claim.complete_ms == 0) continue;
      tail.summary.complete_ms = std::min(tail.summary.complete_ms, claim.complete_ms);
      tail.summary.complete.insert(claim.group);
    }
    needs_from_ms = std::min(needs_from_ms, part.needs_from_ms);
    has_erased = has_erased && part.has_erased;
    tail.has_more = tail.has_more || part.has_more;
  }
  AddCommits(&commits, request.date_ms, &directory, &tail);
  const bool is_empty = claims.empty() && directory.decisions().empty() &&
                        commits.newest_noted.empty() && !directory.has_commits();
  commits.report.set_generation(request.backup.generation);
  commits.report.set_tail_ms(is_empty ? previous_ms_ : request.date_ms);
  tail.summary.commit_report = Bytes(commits.report.SerializeAsString());
  if (is_empty) {
    written_ = tail.summary;
    return;
  }
  std::ranges::sort(claims, {}, &Claim::group);
  WriteClaims(claims, request.date_ms, &directory);
  directory.set_next_group(context_.metadata.IsCurrent() ? context_.metadata.Get()->next_group
                                                         : std::numeric_limits<uint64_t>::max());
  if (const auto coordinators = context_.metadata.Get()->FindTopic(kTransactionsTopic)) {
    directory.set_transaction_coordinators(static_cast<int32_t>(coordinators->partitions.size()));
  }
  directory.set_needs_from_ms(needs_from_ms);
  directory.set_erased_ms(has_erased ? request.backup.erase_ms : 0);
  directory.set_positions_late_ms((context_.executor.NowUs() - collects_since_us_) / 1000);
  directory.set_previous_ms(std::exchange(previous_ms_, request.date_ms));
  const auto format =
      directory.has_watermark() ? bucket::Format::kWithCommits : bucket::Format::kFirst;
  const Bytes& head = tail.object.parts.front() =
      bucket::Seal(directory.SerializeAsString(), format);
  const bucket::DatedKey name{request.date_ms, context_.broker.self(), std::ssize(head)};
  tail.object.key = name.In(bucket::TailsFolder(request.backup.id, request.backup.generation));
  unwritten_ = std::move(tail);
}

void BackupRounds::AddCommits(ShardCommits* commits, int64_t date_ms, TailDirectory* directory,
                              Tail* tail) {
  watermark_.Merge(commits->watermark);
  watermark_.ForgetFutureDates(date_ms);
  if (watermark_ == CommitWatermark() && commits->newest_noted.empty() &&
      commits->newest_unnoted.empty()) {
    return;
  }
  WriteWatermark(watermark_, directory->mutable_watermark());
  *commits->report.mutable_watermark() = directory->watermark();
  WriteStamps(commits->newest_noted, directory->mutable_newest_earlier_commits());
  if (commits->newest_unnoted.empty()) return;
  WriteStamps(commits->newest_unnoted, directory->mutable_newest_commits());
  const Bytes& block = tail->object.parts.emplace_back(commits->unnoted.SerializeAsString());
  directory->mutable_commits()->set_bytes(std::ssize(block));
  directory->mutable_commits()->set_crc(Crc32c(block.view()));
}

bool BackupRounds::OnWritten() {
  CHECK(unwritten_.has_value());
  // A tail that had to be tried again is old by now.
  const bool goes_on = unwritten_->has_more || !problem_.empty();
  if (unwritten_->generation == context_.bucket.backup()->generation)
    written_ = unwritten_->summary;
  unwritten_.reset();
  return goes_on;
}

}  // namespace jangada::server::backup
