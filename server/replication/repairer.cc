#include "server/replication/repairer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"
#include "raft/quorum.h"
#include "server/replication/placeholders.h"
#include "storage/cleaner/cleaned_entries.h"
#include "storage/entry_cache.h"

namespace jangada::server {
namespace {

/// Of one answer, but for a single larger entry: it shares a connection with votes.
constexpr size_t kAnswerBytes = 256 << 10;
constexpr raft::Index kAnswerEntries = 1024;
/// A silent peer must not keep the search from the others for long: a leader may be waiting for the
/// entry. So the wait for an answer is a multiple of the pause, and grows from pass to pass.
constexpr int64_t kPausesPerAnswer = 10;
constexpr int64_t kLongestAnswerUs = 10'000'000;
constexpr int64_t kFirstPauseUs = 100'000;
constexpr int64_t kLongestPauseUs = 2'000'000;
/// A lost entry comes back only if a disk or a member does.
constexpr int64_t kPauseOfLostUs = 60'000'000;

}  // namespace

// ---- passes ----

void Repairer::OnDamage() {
  if (!core_.running() || !table().FindFrom(core_.group(), 0)) return;
  if (pause_us_ == 0) {
    pause_us_ = kFirstPauseUs;
    ++core_.counters().damage_found;
  } else if (in_pass_ || table().totals().found == found_before_) {
    return;  // readers meet the same entry again and again
  }
  UpdateCore();
  BeginPass(/*with_lost=*/false);
}

void Repairer::AskAgain() {
  OnDamage();
  if (core_.running() && !in_pass_ && !table().Lost(core_.group(), 0, 1).empty()) {
    BeginPass(/*with_lost=*/true);
  }
}

void Repairer::OnLogStartMoved() {
  const auto first = table().FindFrom(core_.group(), 0);
  if (!first || !core_.running() || in_pass_ || pause_us_ == 0) return;
  if (first->end_offset <= applier_.machine().local_start_offset()) BeginPass(/*with_lost=*/true);
}

void Repairer::Cancel() {
  core_.executor().Cancel(std::exchange(timer_, 0));
  in_pass_ = false;
  pause_us_ = 0;
}

bool Repairer::IsInLog(const raft::Position& position) const {
  return core_->TermAt(position.index) == position.term;
}

/// A lost entry counts again: to wait for it would stop the group for ever.
void Repairer::UpdateCore() {
  auto entry = table().FindFrom(core_.group(), core_->commit() + 1);
  while (entry && (entry->lost || !IsInLog(entry->position))) {
    entry = table().FindFrom(core_.group(), entry->position.index + 1);
  }
  core_->SetFirstDamaged(entry ? entry->position.index : 0);
  if (core_->IsLeader() && applier_.AwaitsOperator()) OfferLeadership();
}

/// Another voter may have applied the entry before it was damaged, and could serve. Each gets one
/// offer, so the offers end where all of them wait.
void Repairer::OfferLeadership() {
  const raft::RaftStatus status = core_->status();
  std::vector<NodeId> others = status.membership.membership.voters;
  std::erase(others, core_.options().raft.self);
  if (offers_ >= others.size() || std::exchange(offered_in_, status.term) == status.term) return;
  (void)core_->TransferLeadership(others[offers_++]);
}

void Repairer::BeginPass(bool with_lost) {
  core_.executor().Cancel(std::exchange(timer_, 0));
  in_pass_ = true;
  with_lost_ = with_lost;
  found_before_ = table().totals().found;
  GoOnFrom(0);
}

void Repairer::GoOnFrom(raft::Index index) {
  driver_.ScheduleTurn();  // the applier and the core may be waiting for the entry before
  auto entry = table().FindFrom(core_.group(), index);
  while (entry && ((entry->lost && !with_lost_) || !IsInLog(entry->position))) {
    entry = table().FindFrom(core_.group(), entry->position.index + 1);
  }
  if (!entry) return EndPass();
  index = entry->position.index;
  // The device gets another chance first: an error of the disk may have passed.
  core_.context().store.Verify(core_.group(), {index, index}, 1, core_.executor(),
                               core_.InSession([this, index](const auto&) {
                                 if (core_.running()) BeginSearch(index);
                               }));
}

void Repairer::EndPass() {
  auto entry = table().FindFrom(core_.group(), 0);
  if (!entry) return Cancel();
  // What was repaired may narrow the offsets of the lost entries beside it.
  if (std::exchange(has_repaired_, false) && !table().Lost(core_.group(), 0, 1).empty()) {
    return BeginPass(/*with_lost=*/true);
  }
  in_pass_ = false;
  while (entry && entry->lost) entry = table().FindFrom(core_.group(), entry->position.index + 1);
  const bool all_lost = !entry;
  timer_ = core_.executor().After(all_lost ? kPauseOfLostUs : pause_us_,
                                  core_.InSession([this, all_lost] {
                                    timer_ = 0;
                                    if (all_lost) offers_ = offered_in_ = 0;
                                    BeginPass(all_lost);
                                  }));
  pause_us_ = std::min(2 * pause_us_, kLongestPauseUs);
}

// ---- one entry ----

void Repairer::BeginSearch(raft::Index index) {
  const auto entry = table().Find(core_.group(), index);
  if (!entry || !IsInLog(entry->position)) return GoOnFrom(index + 1);
  if (auto cached = log_.InMemory({index, index}, 1); !cached.empty()) {
    return Replace(std::move(cached));
  }
  std::vector<NodeId> peers = core_->membership().Members();
  std::erase(peers, core_.options().raft.self);
  std::ranges::rotate(peers, std::ranges::find(peers, last_donor_));
  AskNext({.entry = *entry, .peers = std::move(peers)});
}

void Repairer::AskNext(Search search) {
  if (search.asked == search.peers.size()) return OnNoCopy(search);
  RepairRequest request{core_.group(), search.entry.position, search.entry.position.index};
  while (request.last - request.first.index < kAnswerEntries &&
         table().Find(core_.group(), request.last + 1)) {
    ++request.last;
  }
  const NodeId peer = search.peers[search.asked];
  auto on_shard = core_.InSession([this, search = std::move(search)](const auto& bytes) mutable {
    if (core_.running()) OnAnswer(std::move(search), bytes);
  });
  const int64_t timeout_us =
      std::min(kPausesPerAnswer * std::max(pause_us_, kFirstPauseUs), kLongestAnswerUs);
  core_.context().transport.Call(
      peer, EncodeRepairRequest(request), timeout_us,
      [&shard = core_.executor(), on_shard = std::move(on_shard)](Result<Bytes> bytes) mutable {
        shard.Post([on_shard = std::move(on_shard), bytes = std::move(bytes)]() mutable {
          on_shard(bytes);
        });
      });
}

void Repairer::OnAnswer(Search search, const Result<Bytes>& bytes) {
  const NodeId peer = search.peers[search.asked++];
  Result<RepairAnswer> answer = bytes.ok() ? DecodeRepairAnswer(*bytes) : bytes.error();
  if (!answer.ok()) return AskNext(std::move(search));
  std::vector<raft::Entry>& copies = answer->entries;
  std::erase_if(copies, [this](const raft::Entry& copy) { return !Fits(copy); });
  std::erase_if(copies, [&](const auto& copy) { return !IsCleanEnough(copy, answer->cleaned); });
  if (!copies.empty() &&
      raft::Position{copies.front().first_index(), copies.front().term} == search.entry.position) {
    last_donor_ = peer;
    return TakeCopies(std::move(search), *std::move(answer));
  }
  if (answer->copy != Copy::kSound) search.answers[peer] = answer->copy;
  // The store lists only the first entry of a long hole, and the peer may hold later ones.
  const raft::Index next = answer->last_damaged + 1;
  if (next <= search.entry.position.index || next > search.entry.hole.last ||
      table().Find(core_.group(), next)) {
    return AskNext(std::move(search));
  }
  core_.context().store.Verify(core_.group(), {next, next}, 1, core_.executor(),
                               core_.InSession([this, search = std::move(search)](const auto&) {
                                 if (core_.running()) AskNext(search);
                               }));
}

/// A copy that is less clean than this log has promised could bring a deleted key back.
bool Repairer::IsCleanEnough(const raft::Entry& copy, int64_t cleaned) const {
  const int64_t promised = cleaning_.promised();
  return copy.type != raft::EntryType::kRecords || std::max(copy.base_offset, cleaned) >= promised;
}

void Repairer::TakeCopies(Search search, RepairAnswer answer) {
  std::vector<raft::Entry>& copies = answer.entries;
  const auto last = std::find_if(copies.rbegin(), copies.rend(), storage::IsCleaned);
  // A donor that has never cleaned has thinned batches only from a restore, and those can be
  // applied.
  if (last == copies.rend() || answer.checkpoint.empty()) return Replace(std::move(copies));
  const raft::Index index = search.entry.position.index;
  const auto verdict = copies_.Cover(answer.checkpoint, last->index, [this, answer, index] {
    const bool still_fit = std::ranges::all_of(answer.entries, [&](const raft::Entry& copy) {
      return IsInLog(copy.position()) && IsCleanEnough(copy, answer.cleaned);
    });
    if (!still_fit) return GoOnFrom(index + 1);
    Replace(answer.entries);
  });
  if (verdict != CleanedCopies::Verdict::kLater) return;
  // A leader that cannot apply the entry gets past it only as a follower.
  if (core_->IsLeader() && index > applier_.state().machine) {
    driver_.Touch();
    (void)core_->TransferLeadership(last_donor_);
  }
  AskNext(std::move(search));
}

bool Repairer::Fits(const raft::Entry& copy) const {
  if (copy.type == raft::EntryType::kGap) {
    return IsInLog(copy.position()) && table().Find(core_.group(), copy.first_index());
  }
  const auto damaged = table().Find(core_.group(), copy.index);
  if (!damaged || damaged->position != copy.position() || !IsInLog(copy.position())) return false;
  // The leader may have known less of the entry, and have given it up together with its neighbours.
  if (damaged->lost && IsPlaceholder(copy)) return true;
  const int64_t end_offset = copy.base_offset + copy.record_count;
  if (!damaged->type)
    return copy.base_offset >= damaged->base_offset && end_offset <= damaged->end_offset;
  return copy.type == damaged->type && copy.base_offset == damaged->base_offset &&
         end_offset == damaged->end_offset;
}

void Repairer::Replace(std::vector<raft::Entry> entries) {
  const raft::Index first = entries.front().first_index();
  cleaning_.OnReplacing();
  if (std::ranges::any_of(entries, storage::IsCleaned)) {
    core_.context().cache.Release(core_.group(), entries.back().index);
  }
  const size_t count = entries.size();
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.payload.size();
  auto done = core_.InSession([this, first, count, bytes](const Status& status) {
    if (!core_.running()) return;
    if (!status.ok() && status.error().code != ErrorCode::kDiskFull) {
      return driver_.OnStoreError(status.error());
    }
    if (!status.ok()) return EndPass();
    table().CountRepaired(count, bytes);
    has_repaired_ = true;
    log::Info("repaired damaged entries group={} index={} count={} bytes={}", core_.group().value(),
              first, count, bytes);
    GoOnFrom(first + 1);
  });
  core_.context().store.Persist({.group = core_.group(), .replacements = std::move(entries)},
                                core_.executor(), std::move(done));
}

void Repairer::OnNoCopy(const Search& search) {
  const storage::DamagedEntry& entry = search.entry;
  const raft::Index index = entry.position.index;
  if (!IsInLog(entry.position)) return GoOnFrom(index + 1);
  std::map<NodeId, bool> vouches;
  std::optional<NodeId> has_trimmed;
  for (const auto& [peer, copy] : search.answers) {
    if (copy == Copy::kNeverHeld) vouches[peer] = false;
    if (copy == Copy::kTrimmed) has_trimmed = peer;
  }
  const bool all_answered = search.answers.size() == search.peers.size() &&
                            core_->membership().Contains(core_.options().raft.self);
  const bool is_applied = index <= applier_.state().applied;
  const bool is_deleted = is_applied && entry.ends_exactly &&
                          entry.end_offset <= applier_.machine().local_start_offset();
  driver_.Touch();
  if (index > core_->commit() &&
      raft::CountVotes(core_->membership(), vouches) == raft::VoteOutcome::kLost) {
    // No majority holds it, so nothing from here on is committed. A leader counts this copy only
    // while it holds the entry itself, and every possible leader has been asked.
    const bool is_only_copy = vouches.size() == search.peers.size() && entry.type &&
                              core_->status().membership.index <= core_->commit();
    return is_only_copy ? driver_.DropUncommitted(entry) : driver_.Withhold(entry);
  }
  if (is_deleted && (all_answered || has_trimmed)) {
    checkpointer_.TrimTo({index + 1, entry.end_offset});
  } else if (has_trimmed && !is_applied) {
    // Only a checkpoint of another leader gets this replica past the entry.
    if (core_->IsLeader()) (void)core_->TransferLeadership(*has_trimmed);
    if (core_->leader() && !core_->IsLeader()) return driver_.Withhold(entry);
  } else if (all_answered && !has_trimmed && !entry.lost) {
    table().SetLost(core_.group(), index, true);
    if (!table().Find(core_.group(), index - 1)) {  // one line for a run of entries
      log::Error("no replica has a sound copy of an entry group={} index={} offset={}",
                 core_.group().value(), index, entry.base_offset);
    }
  }
  GoOnFrom(index + 1);
}

// ---- for others ----

void Repairer::Donate(const RepairRequest& request, Callback<Result<RepairAnswer>> done) {
  if (!core_.running()) {
    return done(Error{ErrorCode::kUnavailable, "the replica is starting or stopping"});
  }
  const raft::RaftStatus status = core_->status();
  if (request.first.index < status.first_index) return done(RepairAnswer{Copy::kTrimmed});
  if (!IsInLog(request.first)) {
    return done(RepairAnswer{status.repairing ? Copy::kRefilling : Copy::kNeverHeld});
  }
  const raft::IndexRange range{request.first.index,
                               std::clamp(request.last, request.first.index, status.last.index)};
  const int64_t cleaned = cleaning_.mark().clean_point;  // before the read
  if (auto cached = log_.InMemory(range, kAnswerBytes); !cached.empty()) {
    return done(SoundAnswer(std::move(cached), cleaned));
  }
  core_.context().store.Read(
      core_.group(), range, kAnswerBytes, core_.executor(),
      [this, alive = core_.session(), cleaned, first = range.first,
       done = std::move(done)](auto read) mutable {
        if (read.ok() && alive.expired()) {
          return done(Error{ErrorCode::kUnavailable, "the replica is starting or stopping"});
        }
        if (read.ok()) return done(SoundAnswer(*std::move(read), cleaned));
        if (read.error().code != ErrorCode::kDataCorrupt) return done(read.error());
        if (alive.expired()) return done(RepairAnswer{Copy::kDamaged});
        const auto damaged = table().Find(core_.group(), first);
        OnDamage();
        done(RepairAnswer{.copy = Copy::kDamaged,
                          .last_damaged = damaged ? damaged->indices_of_hole().last : 0});
      });
}

RepairAnswer Repairer::SoundAnswer(std::vector<raft::Entry> entries, int64_t cleaned) const {
  Bytes checkpoint = copies_.CheckpointFor(entries);
  return {Copy::kSound, std::move(entries), cleaned, std::move(checkpoint)};
}

Error Repairer::ErrorOfRead(int64_t offset) const {
  const std::optional<storage::DamagedEntry> run = table().FindRun(core_.group(), offset);
  if (!run || !run->lost) {
    return {ErrorCode::kUnavailable,
            "these records are damaged on this node and are being repaired; try again shortly"};
  }
  return {ErrorCode::kDataCorrupt,
          "offsets " + std::to_string(run->base_offset) + " to " +
              std::to_string(run->end_offset - 1) +
              " are damaged, and no replica has a sound copy; read on from offset " +
              std::to_string(run->end_offset)};
}

}  // namespace jangada::server
