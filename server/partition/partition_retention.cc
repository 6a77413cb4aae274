// What is removed, always by a replicated decision of the leader: records by DeleteRecords, age and
// size, and producers that were idle for too long.

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/partition/partition.h"
#include "server/partition/records_end.h"
#include "server/partition/retention.h"
#include "storage/timestamps.h"

namespace jangada::server {
namespace {

constexpr size_t kExpireAtOnce = 1000;     // producers in one entry
constexpr uint64_t kRetentionPhases = 64;  // the partitions of a node look at different moments
// Where only the records tell their age, so much is read at one look, and at once.
constexpr int64_t kMostJudgedBytes = 256 << 20;
constexpr size_t kJudgedAtOnce = 1 << 20;

}  // namespace

// ---- records ----

void Partition::DeleteRecords(int64_t offset, Callback<Result<int64_t>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (config_.compacts && !config_.deletes_old) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      "the topic is compacted, and its first records may be the last values of "
                      "their keys; write tombstones, or set cleanup.policy=compact,delete"});
  }
  if (offset == kLatestOffset) offset = state_.high_watermark();
  if (offset < 0 || offset > state_.high_watermark()) return done(OutOfRange(offset));
  if (offset <= state_.log_start_offset()) return done(state_.log_start_offset());
  ProposeTrim(offset, std::move(done));
}

/// Where transactions wrote, the trim says where the last committed record ends that it deletes:
/// once they are gone, markers and aborted records cannot be told from records that were missed.
void Partition::ProposeTrim(int64_t offset, Callback<Result<int64_t>> done) {
  auto propose = [this, offset, done = std::move(done)](int64_t records_end) mutable {
    TrimCommand trim{offset};
    if (records_end < offset) trim.records_end = records_end;
    replica_.Append(
        raft::EntryType::kCommand, EncodeCommand(trim), 0,
        IfAlive([this, done = std::move(done)](const Result<Proposed>& proposed) mutable {
          if (!proposed.ok()) return done(proposed.error());
          done(state_.log_start_offset());
        }));
  };
  // The records of an open transaction may yet be committed.
  if (!state_.has_transactions() || state_.last_stable_offset() < offset ||
      options_.feature_level() < kDeletedRecordsEndFeatureLevel) {
    return propose(offset);
  }
  if (state_.records_end_offset() <= offset) return propose(state_.records_end_offset());
  FindRecordsEnd(
      [this](FetchRequest request, FetchDone read) { Read(std::move(request), std::move(read)); },
      state_.log_start_offset(), offset, IfAlive(std::move(propose)));
}

void Partition::ArmRetention() {
  const auto phase = static_cast<int64_t>(options_.replica.group.value() % kRetentionPhases);
  const int64_t shift_us =
      options_.retention_check_us * phase / static_cast<int64_t>(kRetentionPhases);
  const int64_t now_us = context_.executor.NowUs();
  const int64_t period_us = options_.retention_check_us;
  const int64_t delay_us = period_us - (now_us + period_us - shift_us) % period_us;
  context_.executor.Cancel(retention_timer_);
  retention_timer_ = context_.executor.After(delay_us, [this] {
    retention_timer_ = 0;
    CheckRetention();
    ArmRetention();
  });
}

/// Asks the store only when the answer may differ from the last one.
void Partition::CheckRetention() {
  if (retention_under_way_ || !replica_.IsReadyLeader()) return;
  if (state_.log_start_offset() == state_.high_watermark()) return;
  const int64_t now_ms = context_.executor.WallNowMs();
  // A clock that was ahead has put the next look far off.
  if (now_ms < std::exchange(retention_looked_ms_, now_ms)) retention_due_ms_ = 0;
  const bool by_time =
      config_.retention_ms >= 0 && context_.MayDeleteByAge() && now_ms >= retention_due_ms_;
  const bool by_size = config_.retention_bytes >= 0 && appended_since_check_;
  if (!by_time && !by_size) return;
  retention_under_way_ = true;
  appended_since_check_ = false;
  // What others synced may be committed before it is synced here, and is in no row until then: all
  // that there are may have expired, and the newest record not.
  replica_.WhenSynced(
      replica_.applied(),
      IfAlive([this, high_watermark = state_.high_watermark()](const Status& synced) {
        retention_under_way_ = false;
        if (synced.ok() && replica_.IsReadyLeader()) ReadRetentionRows(high_watermark);
      }));
}

void Partition::ReadRetentionRows(int64_t high_watermark) {
  retention_under_way_ = true;
  context_.store.ReadSparse(
      options_.replica.group, context_.executor,
      IfAlive([this, high_watermark](const Result<std::vector<storage::SparseRow>>& rows) {
        retention_under_way_ = false;
        if (rows.ok() && replica_.IsReadyLeader()) OnRetentionRows(*rows, high_watermark);
      }));
}

void Partition::OnRetentionRows(const std::vector<storage::SparseRow>& rows,
                                int64_t high_watermark) {
  const int64_t now_ms = context_.executor.WallNowMs();
  const bool by_time = config_.retention_ms >= 0 && context_.MayDeleteByAge();
  const RetentionRange range{.log_start_offset = state_.log_start_offset(),
                             .high_watermark = high_watermark};
  oversized_to_ =
      RetentionOffset(rows, {.retention_bytes = config_.retention_bytes}, range, now_ms);
  const int64_t offset = std::max(
      oversized_to_,
      RetentionOffset(rows, {.retention_ms = by_time ? config_.retention_ms : -1}, range, now_ms));
  // The row that the log starts in is the next to go, when the newest record up to its end is old
  // enough.
  int64_t due_ms = by_time ? now_ms : retention_due_ms_;  // a wrong clock knows nothing of that
  for (const storage::SparseRow& row : rows) {
    if (row.base_offset > offset) break;
    if (by_time && !IsBelieved(row.max_timestamp_ms, now_ms, config_.timestamp_after_max_ms)) {
      return JudgeRecords({.next = std::max(offset, undated_to_),
                           .keep_from = offset,
                           .end = high_watermark,
                           .bytes_left = kMostJudgedBytes,
                           .retention_ms = config_.retention_ms});
    }
    if (by_time) {
      due_ms = std::max(now_ms, RetentionDueMs(row.max_timestamp_ms, config_.retention_ms));
    }
  }
  EndJudgement(offset, due_ms);
}

/// A record stamped far ahead makes all rows behind it look as young as itself: there the records
/// tell. Those that say nothing of their age go with the next one that does.
void Partition::JudgeRecords(AgeScan scan) {
  if (scan.next >= scan.end || scan.bytes_left <= 0) {
    return EndJudgement(scan.keep_from, context_.executor.WallNowMs());
  }
  retention_under_way_ = true;
  replica_.ReadOffset(
      scan.next, kJudgedAtOnce,
      IfAlive([this, scan](const Result<std::vector<raft::Entry>>& read) mutable {
        retention_under_way_ = false;
        if (!replica_.IsReadyLeader()) return;
        if (scan.retention_ms != config_.retention_ms)
          return;  // set anew: the next look judges anew
        if (!read.ok() || read->empty() || !context_.MayDeleteByAge()) {
          return EndJudgement(scan.keep_from, retention_due_ms_);
        }
        const int64_t now_ms = context_.executor.WallNowMs();
        for (const raft::Entry& entry : *read) {
          const int64_t time_ms = storage::MaxTimestampMs(entry);
          const bool dated =
              time_ms >= 0 && IsBelieved(time_ms, now_ms, config_.timestamp_after_max_ms);
          const int64_t due_ms = RetentionDueMs(time_ms, config_.retention_ms);
          if (dated && due_ms >= now_ms) return EndJudgement(scan.keep_from, due_ms);
          undated_to_ = scan.next = std::min(entry.base_offset + entry.record_count, scan.end);
          if (dated) scan.keep_from = scan.next;
          scan.bytes_left -= static_cast<int64_t>(entry.size());
        }
        JudgeRecords(scan);
      }));
}

/// The headers say that what lies below `offset` may go. For one retention period after the upgrade
/// to level 11 the records must confirm that.
void Partition::EndJudgement(int64_t offset, int64_t due_ms) {
  const int64_t from = std::max(state_.log_start_offset(), oversized_to_);
  if (from >= offset || config_.retention_ms < 0 ||
      !HeadersMayUnderstate(config_.retention_ms, context_.executor.WallNowMs(),
                            options_.headers_true_from_ms())) {
    return EndRetention(offset, due_ms);
  }
  VerifyAges({.next = from,
              .keep_from = from,
              .end = offset,
              .bytes_left = kMostJudgedBytes,
              .retention_ms = config_.retention_ms},
             due_ms);
}

void Partition::VerifyAges(AgeScan scan, int64_t due_ms) {
  if (scan.next >= scan.end) return EndRetention(scan.end, due_ms);
  if (scan.bytes_left <= 0) return EndRetention(scan.next, context_.executor.WallNowMs());
  retention_under_way_ = true;
  replica_.ReadOffset(
      scan.next, kJudgedAtOnce,
      IfAlive([this, scan, due_ms](const Result<std::vector<raft::Entry>>& read) mutable {
        retention_under_way_ = false;
        if (!replica_.IsReadyLeader() || scan.retention_ms != config_.retention_ms) return;
        const int64_t now_ms = context_.executor.WallNowMs();
        if (!read.ok() || read->empty() || !context_.MayDeleteByAge()) {
          return EndRetention(scan.next, now_ms);
        }
        for (const raft::Entry& entry : *read) {
          if (entry.base_offset >= scan.end) return EndRetention(scan.end, due_ms);
          const int64_t time_ms = storage::NewestRecordMs(entry);
          const int64_t ages_at_ms = RetentionDueMs(time_ms, config_.retention_ms);
          if (time_ms >= 0 && ages_at_ms >= now_ms &&
              IsBelieved(time_ms, now_ms, config_.timestamp_after_max_ms)) {
            return EndRetention(scan.next, ages_at_ms);
          }
          scan.next = entry.base_offset + entry.record_count;
          scan.bytes_left -= static_cast<int64_t>(entry.size());
        }
        VerifyAges(scan, due_ms);
      }));
}

/// `offset`: where the log shall start. `due_ms`: when age may remove more.
void Partition::EndRetention(int64_t offset, int64_t due_ms) {
  if (offset > state_.log_start_offset()) {
    log::Info("retention removes records group={} topic={} partition={} from={} to={}",
              options_.replica.group.value(), where_.topic, where_.partition,
              state_.log_start_offset(), offset);
    retention_under_way_ = true;
    return ProposeTrim(offset, [this](const Result<int64_t>& trimmed) {
      retention_under_way_ = false;
      if (!trimmed.ok()) undated_to_ = 0;  // what is old is still there
    });
  }
  retention_due_ms_ = due_ms;
}

// ---- producers ----

void Partition::ArmExpiry() {
  context_.executor.Cancel(expiry_timer_);
  expiry_timer_ = context_.executor.After(options_.producer_expiry_check_us, [this] {
    expiry_timer_ = 0;
    CheckProducers();
    ArmExpiry();
  });
}

void Partition::CheckProducers() {
  if (!replica_.IsReadyLeader() || state_.producers().all().empty()) return;
  const int64_t expiration_us =
      std::min(config_.producer_id_expiration_ms, INT64_MAX / 1000) * 1000;
  ExpireProducersCommand command{
      idle_producers_.Check(state_.producers(), context_.executor.NowUs(), expiration_us)};
  if (command.idle.empty()) return;
  if (command.idle.size() > kExpireAtOnce) command.idle.resize(kExpireAtOnce);
  log::Info("producers expire group={} count={}", options_.replica.group.value(),
            command.idle.size());
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                  [](const Result<Proposed>&) {});  // what fails is found again at the next look
}

}  // namespace jangada::server
