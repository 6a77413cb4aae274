#include "server/partition/trimmer.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/bucket/bucket.h"
#include "server/cluster/mirror_steps.h"
#include "server/partition/bucket/chunk_retention.h"
#include "server/partition/retention.h"
#include "storage/timestamps.h"

namespace jangada::server {
namespace {

constexpr uint64_t kRetentionPhases = 64;  // the partitions of a node look at different moments
// Where only the records tell their age, so much is read at one look, and at once.
constexpr int64_t kMostJudgedBytes = 256 << 20;
constexpr size_t kJudgedAtOnce = 1 << 20;
constexpr int64_t kPollBackupUs = 100'000;

/// The rows as if no queue had written to the log: acknowledgements must not make retention.bytes
/// delete records earlier. Where their bytes are not known exactly, more is kept.
std::vector<storage::SparseRow> WithoutQueueCommands(std::vector<storage::SparseRow> rows,
                                                     const queues::CommandBytes& commands) {
  if (commands.empty()) return rows;
  const int64_t end = rows.empty() ? 0 : rows.back().bytes_before;
  for (storage::SparseRow& row : rows) {
    row.bytes_before = std::min(end, row.bytes_before + commands.From(row.base_offset));
  }
  for (size_t i = 1; i < rows.size(); ++i) {
    rows[i].bytes_before = std::max(rows[i].bytes_before, rows[i - 1].bytes_before);
  }
  return rows;
}

}  // namespace

Trimmer::~Trimmer() { core_.executor().Cancel(retention_timer_); }

void Trimmer::OnConfigChanged() {
  retention_due_ms_ = 0;
  appended_since_check_ = true;
}

void Trimmer::OnLeaderReady() {
  appended_since_check_ = true;
  retention_due_ms_ = undated_to_ = 0;
  ArmRetention();
}

void Trimmer::OnLeadershipLost() { core_.executor().Cancel(std::exchange(retention_timer_, 0)); }

// ---- trims ----

void Trimmer::DeleteRecords(int64_t offset, int64_t backup_wait_us,
                            Callback<Result<int64_t>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (core_.is_mirror()) {
    const bool is_kept = offset > 0 && offset <= state_.mirror().kept_end;
    return is_kept ? ProposeTrim(std::min(offset, state_.high_watermark()), std::move(done))
                   : done(MirrorRefuses(core_.where().topic));
  }
  if (core_.config().compacts && !core_.config().deletes_old) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      "the topic is compacted, and its first records may be the last values of "
                      "their keys; write tombstones, or set cleanup.policy=compact,delete"});
  }
  if (offset == kLatestOffset) offset = state_.high_watermark();
  if (offset < 0 || offset > state_.high_watermark()) return done(core_.OutOfRange(offset));
  if (offset <= state_.log_start_offset()) return done(state_.log_start_offset());
  AwaitBackup(offset, /*date_ms=*/0, core_.executor().NowUs() + backup_wait_us, std::move(done));
}

/// A restore aborts a transaction that is not whole in the bucket, and its program then reads its
/// input again. Whether one from before that date has read this partition is not known here.
bool Trimmer::MayHoldInputOfPendingCommits(int64_t date_ms) const {
  const bucket::Bucket* const bucket = core_.options().bucket;
  return bucket != nullptr && bucket->ownership() != bucket::Ownership::kReader &&
         core_.config().uploads && state_.has_transactions() &&
         (date_ms == 0 ||
          bucket->commits_whole_before_ms() < date_ms + bucket->tuning().positions_margin_ms);
}

/// `date_ms`: not before the request; 0 until most nodes agree on the date. This node's own clock
/// may be slow, and the backup would then seem to have passed the request long ago.
void Trimmer::AwaitBackup(int64_t offset, int64_t date_ms, int64_t deadline_us,
                          Callback<Result<int64_t>> done) {
  const ClusterClock* const clock = core_.context().date;
  if (date_ms == 0) {
    date_ms = clock == nullptr ? core_.executor().WallNowMs()
                               : clock->AgreedNowMs(core_.executor()).value_or(0);
  }
  if (core_.executor().NowUs() >= deadline_us || !MayHoldInputOfPendingCommits(date_ms)) {
    return ProposeTrim(offset, std::move(done));
  }
  core_.executor().After(kPollBackupUs, [=, this, lifetime = core_.lifetime().watch(),
                                         done = std::move(done)]() mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
    AwaitBackup(offset, date_ms, deadline_us, std::move(done));
  });
}

/// Where transactions wrote, the trim says where the last committed record ends that it deletes:
/// once they are gone, markers and aborted records cannot be told from records that were missed.
void Trimmer::ProposeTrim(int64_t offset, Callback<Result<int64_t>> done) {
  auto propose = [this, offset, done = std::move(done)](int64_t records_end) mutable {
    TrimCommand trim{offset};
    if (records_end < offset) trim.records_end = records_end;
    replica_.Append(raft::EntryType::kCommand, EncodeCommand(trim), 0,
                    core_.lifetime().Guard(
                        [this, done = std::move(done)](const Result<Proposed>& proposed) mutable {
                          if (!proposed.ok()) return done(proposed.error());
                          done(state_.log_start_offset());
                        }));
  };
  // The records of an open transaction may yet be committed.
  if (!state_.has_transactions() || state_.last_stable_offset() < offset) {
    return propose(offset);
  }
  if (state_.records_end_offset() <= offset) return propose(state_.records_end_offset());
  if (state_.IsRemote(offset - 1)) return propose(offset);  // a trim never waits for the bucket
  FindRecordsEnd(read_, state_.log_start_offset(), offset,
                 core_.lifetime().Guard(std::move(propose)));
}

// ---- retention ----

void Trimmer::ArmRetention() {
  const auto phase = static_cast<int64_t>(core_.group().value() % kRetentionPhases);
  const int64_t shift_us =
      core_.options().retention_check_us * phase / static_cast<int64_t>(kRetentionPhases);
  const int64_t now_us = core_.executor().NowUs();
  const int64_t period_us = core_.options().retention_check_us;
  const int64_t delay_us = period_us - (now_us + period_us - shift_us) % period_us;
  core_.executor().Cancel(retention_timer_);
  retention_timer_ = core_.executor().After(delay_us, [this] {
    retention_timer_ = 0;
    CheckRetention();
    ArmRetention();
  });
}

/// Asks the store only when the answer may differ from the last one.
void Trimmer::CheckRetention() {
  if (retention_under_way_ || !replica_.IsReadyLeader()) return;
  // A mirror's start follows the source's. Only the records that it alone has expire here.
  if (core_.is_mirror() && state_.mirror().kept_end == 0) return;
  if (state_.log_start_offset() == state_.high_watermark()) return;
  const int64_t now_ms = core_.executor().WallNowMs();
  // A clock that was ahead has put the next look far off.
  if (now_ms < std::exchange(retention_looked_ms_, now_ms)) retention_due_ms_ = 0;
  const bool by_time = core_.config().retention_ms >= 0 && core_.context().MayDeleteByAge() &&
                       now_ms >= retention_due_ms_;
  const bool by_size = core_.config().retention_bytes >= 0 && appended_since_check_;
  if (!by_time && !by_size) return;
  retention_under_way_ = true;
  appended_since_check_ = false;
  // What others synced may be committed before it is synced here, and is in no row until then: all
  // that there are may have expired, and the newest record not.
  replica_.WhenSynced(replica_.applied(),
                      core_.lifetime().Guard(
                          [this, high_watermark = state_.high_watermark()](const Status& synced) {
                            retention_under_way_ = false;
                            if (synced.ok() && replica_.IsReadyLeader())
                              ReadRetentionRows(high_watermark);
                          }));
}

void Trimmer::ReadRetentionRows(int64_t high_watermark) {
  retention_under_way_ = true;
  core_.context().store.ReadSparse(
      core_.group(), core_.executor(),
      core_.lifetime().Guard([this,
                              high_watermark](const Result<std::vector<storage::SparseRow>>& rows) {
        retention_under_way_ = false;
        if (!rows.ok() || !replica_.IsReadyLeader()) return;
        state_.has_remote_records() ? JudgeChunks(*rows) : OnRetentionRows(*rows, high_watermark);
      }));
}

/// Records that only the bucket holds go by whole chunks. Then the local rows judge again.
void Trimmer::JudgeChunks(const std::vector<storage::SparseRow>& rows) {
  const TopicConfig& config = core_.config();
  const RetentionPolicy policy{
      .retention_ms = core_.context().MayDeleteByAge() ? config.retention_ms : -1,
      .retention_bytes = config.retention_bytes};
  retention_under_way_ = true;
  FindFirstKeptChunk(core_, policy, state_.log_start_offset(),
                     WithoutQueueCommands(rows, state_.queues().command_bytes()),
                     core_.lifetime().Guard([this, config, policy](const KeptChunk& kept) {
                       retention_under_way_ = false;
                       if (!replica_.IsReadyLeader() || config != core_.config()) return;
                       if (kept.offset > state_.log_start_offset()) appended_since_check_ = true;
                       const bool is_dated = policy.retention_ms >= 0 && kept.newest_ms >= 0;
                       EndRetention(
                           kept.offset,
                           is_dated ? RetentionDueMs(kept.newest_ms, policy.retention_ms) : 0);
                     }));
}

void Trimmer::OnRetentionRows(const std::vector<storage::SparseRow>& rows, int64_t high_watermark) {
  const int64_t now_ms = core_.executor().WallNowMs();
  const bool by_time = core_.config().retention_ms >= 0 && core_.context().MayDeleteByAge();
  const RetentionRange range{.log_start_offset = state_.log_start_offset(),
                             .high_watermark = high_watermark};
  oversized_to_ =
      RetentionOffset(WithoutQueueCommands(rows, state_.queues().command_bytes()),
                      {.retention_bytes = core_.config().retention_bytes}, range, now_ms);
  const int64_t offset =
      std::max(oversized_to_,
               RetentionOffset(rows, {.retention_ms = by_time ? core_.config().retention_ms : -1},
                               range, now_ms));
  // The row that the log starts in is the next to go, when the newest record up to its end is old
  // enough.
  int64_t due_ms = by_time ? now_ms : retention_due_ms_;  // a wrong clock knows nothing of that
  for (const storage::SparseRow& row : rows) {
    if (row.base_offset > offset) break;
    if (by_time &&
        !IsBelieved(row.max_timestamp_ms, now_ms, core_.config().timestamp_after_max_ms)) {
      return JudgeRecords({.next = std::max(offset, undated_to_),
                           .keep_from = offset,
                           .end = high_watermark,
                           .bytes_left = kMostJudgedBytes,
                           .retention_ms = core_.config().retention_ms});
    }
    if (by_time) {
      due_ms = std::max(now_ms, RetentionDueMs(row.max_timestamp_ms, core_.config().retention_ms));
    }
  }
  EndJudgement(offset, due_ms);
}

/// A record stamped far ahead makes all rows behind it look as young as itself: there the records
/// tell. Those that say nothing of their age go with the next one that does.
void Trimmer::JudgeRecords(AgeScan scan) {
  if (scan.next >= scan.end || scan.bytes_left <= 0) {
    return EndJudgement(scan.keep_from, core_.executor().WallNowMs());
  }
  retention_under_way_ = true;
  replica_.ReadOffset(
      scan.next, kJudgedAtOnce,
      core_.lifetime().Guard([this, scan](const Result<std::vector<raft::Entry>>& read) mutable {
        retention_under_way_ = false;
        if (!replica_.IsReadyLeader()) return;
        if (scan.retention_ms != core_.config().retention_ms)
          return;  // set anew: the next look judges anew
        if (!read.ok() || read->empty() || !core_.context().MayDeleteByAge()) {
          return EndJudgement(scan.keep_from, retention_due_ms_);
        }
        const int64_t now_ms = core_.executor().WallNowMs();
        for (const raft::Entry& entry : *read) {
          const int64_t time_ms = storage::MaxTimestampMs(entry);
          const bool dated =
              time_ms >= 0 && IsBelieved(time_ms, now_ms, core_.config().timestamp_after_max_ms);
          const int64_t due_ms = RetentionDueMs(time_ms, core_.config().retention_ms);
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
void Trimmer::EndJudgement(int64_t offset, int64_t due_ms) {
  const int64_t from = std::max(state_.log_start_offset(), oversized_to_);
  if (from >= offset || core_.config().retention_ms < 0 ||
      !HeadersMayUnderstate(core_.config().retention_ms, core_.executor().WallNowMs(),
                            core_.options().headers_true_from_ms())) {
    return EndRetention(offset, due_ms);
  }
  VerifyAges({.next = from,
              .keep_from = from,
              .end = offset,
              .bytes_left = kMostJudgedBytes,
              .retention_ms = core_.config().retention_ms},
             due_ms);
}

void Trimmer::VerifyAges(AgeScan scan, int64_t due_ms) {
  if (scan.next >= scan.end) return EndRetention(scan.end, due_ms);
  if (scan.bytes_left <= 0) return EndRetention(scan.next, core_.executor().WallNowMs());
  retention_under_way_ = true;
  replica_.ReadOffset(
      scan.next, kJudgedAtOnce,
      core_.lifetime().Guard(
          [this, scan, due_ms](const Result<std::vector<raft::Entry>>& read) mutable {
            retention_under_way_ = false;
            if (!replica_.IsReadyLeader() || scan.retention_ms != core_.config().retention_ms)
              return;
            const int64_t now_ms = core_.executor().WallNowMs();
            if (!read.ok() || read->empty() || !core_.context().MayDeleteByAge()) {
              return EndRetention(scan.next, now_ms);
            }
            for (const raft::Entry& entry : *read) {
              if (entry.base_offset >= scan.end) return EndRetention(scan.end, due_ms);
              const int64_t time_ms = storage::NewestRecordMs(entry);
              const int64_t ages_at_ms = RetentionDueMs(time_ms, core_.config().retention_ms);
              if (time_ms >= 0 && ages_at_ms >= now_ms &&
                  IsBelieved(time_ms, now_ms, core_.config().timestamp_after_max_ms)) {
                return EndRetention(scan.next, ages_at_ms);
              }
              scan.next = entry.base_offset + entry.record_count;
              scan.bytes_left -= static_cast<int64_t>(entry.size());
            }
            VerifyAges(scan, due_ms);
          }));
}

/// `offset`: where the log shall start. `due_ms`: when age may remove more.
void Trimmer::EndRetention(int64_t offset, int64_t due_ms) {
  if (core_.is_mirror()) offset = std::min(offset, state_.mirror().kept_end);
  if (offset > state_.log_start_offset()) {
    log::Info("retention removes records group={} topic={} partition={} from={} to={}",
              core_.group().value(), core_.where().topic, core_.where().partition,
              state_.log_start_offset(), offset);
    retention_under_way_ = true;
    return ProposeTrim(offset, [this](const Result<int64_t>& trimmed) {
      retention_under_way_ = false;
      if (!trimmed.ok()) undated_to_ = 0;  // what is old is still there
    });
  }
  retention_due_ms_ = due_ms;
}

}  // namespace jangada::server
