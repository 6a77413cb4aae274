// PartitionCopy: decides what is fetched and imported next for one partition. At its start and
// after every failure it takes the copy's end from the target, and compares the copy's last record
// with the source before it goes on. A source that has diverged stops it for good once its leader
// is confirmed, and one that may have lost its records does not trim it. Pure: time and answers
// come as arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "client/mirror/target.h"
#include "jangada/record.h"

namespace jangada::client::mirror {

/// What holds for all partitions of a topic.
struct FollowedTopic {
  std::string mirror_id;
  Uuid source_id = {};
  bool is_compacted = false;
  int64_t retention_ms = -1;
  bool was_demoted = false;  // this process has just given it a source
  uint64_t generation = 0;   // of the mirror
};

/// What others may know of a partition.
struct CopyProgress {
  int64_t start_offset = 0;  // of the source
  int64_t end_offset = -1;   // the copy has all below it, and was compared; -1: not known yet
  int64_t source_end = -1;
  int64_t missed_offsets = 0;  // that the source deleted before they were copied
  int64_t kept_end = 0;        // see MirrorPartition in mirror.proto
  int64_t late_start = 0;      // where the copy begins, if the source has earlier records
  bool needs_verify = false;
  std::string stop_reason = {};
  std::string failure = {};  // the last one; empty: an import has succeeded since
  std::optional<v1::ImportRequest::Divergence> divergence = {};  // for the target to store
};

class PartitionCopy {
 public:
  static constexpr int64_t kReportEveryUs = 5'000'000;

  /// `from`: the copy begins at this offset, even if the source has earlier ones.
  PartitionCopy(TopicPartition where, FollowedTopic topic, int64_t from)
      : where_(std::move(where)), topic_(std::move(topic)), from_(from) {}

  const TopicPartition& where() const { return where_; }
  const FollowedTopic& topic() const { return topic_; }
  /// `offsets_us`: the date of the groups' offsets here, which it reports with the next import.
  void Update(const FollowedTopic& topic, std::optional<int64_t> offsets_us);
  const CopyProgress& progress() const { return progress_; }

  bool IsDue(int64_t now_us) const {
    return progress_.stop_reason.empty() && now_us >= retry_at_us_;
  }
  bool MustResume() const { return position_ < 0; }
  /// The offset of the next fetch. REQUIRES: !MustResume().
  int64_t position() const { return position_; }

  struct Ends {
    v1::MirrorPartition copy;
    std::optional<Record> last_record;  // at `copy.records_end_offset` - 1, if it is still there
    int64_t source_start = 0;
    int64_t source_end = 0;  // read after `copy`, since another process may be copying too
    int64_t date_ms = 0;
  };
  void Resume(const Ends& ends);
  /// Returns the import that the fetch from position() calls for. `asked_us`: when it was sent.
  std::optional<ImportPart> OnFetched(const CommittedPiece& piece, int64_t asked_us,
                                      int64_t now_us);
  void OnImported(const v1::ImportResponse::Partition& answer, int64_t now_us);
  void Fail(const Error& error, int64_t now_us);
  /// The log may have changed, so it is compared again.
  void OnLeaderChanged();

  /// It has found a divergence, which a leader that was replaced would also show.
  bool MustConfirmLeader() const { return must_confirm_leader_; }
  /// If that has failed, the comparison is repeated.
  void OnLeaderConfirmed(const Status& confirmed, int64_t now_us);

 private:
  struct LastRecord {
    int64_t offset = 0;
    size_t digest = 0;
  };
  struct SourceEnd {
    int64_t offset = 0;
    int64_t seen_us = 0;
  };

  bool MayHaveLostRecords(const Ends& ends) const;
  /// For a batch that begins below the copy's end.
  Status Compare(const Bytes& batch);
  void Diverge(int64_t offset, const std::string& how);
  void AddReport(const CommittedPiece& piece, int64_t asked_us, int64_t now_us, ImportPart& part);

  const TopicPartition where_;
  FollowedTopic topic_;
  const int64_t from_;
  CopyProgress progress_;
  bool has_new_source_ = topic_.was_demoted;  // until the first import
  bool must_confirm_leader_ = false;

  // Below end_ while the two are compared, and beyond it where the source begins later.
  int64_t position_ = -1;
  int64_t start_ = 0;  // these two are the copy's
  int64_t end_ = 0;
  int64_t sent_end_ = 0;                 // of the last import
  std::optional<LastRecord> unmatched_;  // the copy's last record, until the source has shown it
  std::optional<SourceEnd> goal_;        // once the copy reaches it, it is complete as of then
  std::optional<int64_t> offsets_us_;
  int64_t report_at_us_ = 0;
  int64_t retry_at_us_ = 0;
  Backoff backoff_{50'000, 2'000'000};
};

}  // namespace jangada::client::mirror
