// Due dates of jobs, and the rule that retention must not delete a job before it is due. Producers
// and workers that ask for such a date are refused. Plain functions and values; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/cluster/topic_config.h"

namespace jangada::storage {
struct RecordView;
}

namespace jangada::server::queues {

/// From the header jangada-deliver-at; 0: now. The last such header counts, and a malformed value
/// means now.
int64_t DueDateOf(const storage::RecordView& record);

/// Judges due dates by one topic's retention.
class DueDateLimit {
 public:
  DueDateLimit(const TopicConfig& topic, int64_t now_ms)
      : retention_ms_(topic.retention_ms), now_ms_(now_ms) {}

  /// `timestamp_ms`: of the job's record; negative if it has none. A job that is due already is
  /// always allowed, like any other record.
  bool Allows(int64_t timestamp_ms, int64_t due_ms) const;
  /// Why it is not allowed, as the predicate of a sentence about the job.
  std::string Explain(int64_t timestamp_ms, int64_t due_ms) const;

 private:
  int64_t AgeWhenDueMs(int64_t timestamp_ms, int64_t due_ms) const;

  int64_t retention_ms_;
  int64_t now_ms_;
};

/// Finds the records of one batch that are due later than the topic keeps them.
class DueDateCheck {
 public:
  DueDateCheck(const TopicConfig& topic, int64_t now_ms)
      : limit_(topic, now_ms),
        stamps_on_append_(topic.timestamp_type == TimestampType::kLogAppendTime) {}

  void Add(const storage::RecordView& record, int64_t timestamp_ms);

  int32_t refused() const { return refused_; }
  /// In the batch, of the first refused records.
  const std::vector<int32_t>& places() const { return places_; }
  /// kInvalidArgument. REQUIRES: refused() > 0.
  Error Refusal() const;

 private:
  DueDateLimit limit_;
  bool stamps_on_append_;
  int32_t refused_ = 0;
  std::vector<int32_t> places_;
  std::string first_explanation_;
};

}  // namespace jangada::server::queues
