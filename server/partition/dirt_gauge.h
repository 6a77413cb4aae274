// DirtGauge: measures the part of a leader's log that lies beyond the clean point: how large and
// how old it is, and how much of it may be cleaned. It reads sparse rows and a few batches. On the
// partition's shard; one measurement at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "server/cluster/topic_config.h"
#include "server/partition/append_times.h"
#include "server/replication/replica.h"

namespace jangada::server {

struct Dirt {
  int64_t dirty_bytes = 0;
  int64_t clean_bytes = 0;
  /// Up to this border of a batch the records are old enough for min.compaction.lag.ms.
  int64_t cleanable_to = 0;
  int64_t cleanable_bytes = 0;  // a part of dirty_bytes, exact to a sparse row
  int64_t first_timestamp_ms = -1;
};

class DirtGauge {
 public:
  /// All outlive the gauge.
  DirtGauge(const ReplicaContext& context, GroupId group, Replica* replica,
            const TopicConfig& config, const AppendTimes& times,
            const std::function<int64_t()>& headers_true_from_ms)
      : context_(context),
        group_(group),
        replica_(replica),
        config_(config),
        times_(times),
        headers_true_from_ms_(headers_true_from_ms) {}

  /// Of the records from `from` on, of which those below `limit` may be cleaned if they are old
  /// enough. Damage counts as young. `done` is dropped if the gauge goes, or Forget is called.
  void Measure(int64_t from, int64_t limit, Callback<Dirt> done);
  /// Whether the last measurement stopped at a record that is old enough by now.
  bool HasAged() const;
  /// The topic's settings have changed.
  void Forget();

 private:
  struct Measurement {
    int64_t from = 0;
    int64_t limit = 0;
    Callback<Dirt> done;
    std::vector<storage::SparseRow> rows = {};
    Dirt dirt = {};
    int64_t judged_bytes = 0;
  };

  void OnRows(const Result<std::vector<storage::SparseRow>>& rows);
  void OnFirstEntries(const Result<std::vector<raft::Entry>>& read);
  void JudgeAges();
  bool TrustsHeaders() const;
  bool IsOldEnough(const raft::Entry& entry);
  void Finish(int64_t cleanable_to);
  /// Of the rows that begin at or after `offset`.
  int64_t BytesOfRowsFrom(int64_t offset) const;

  template <class F>
  auto IfCurrent(F function) {
    return [current = std::weak_ptr<Measurement>(now_), function](const auto& result) {
      if (!current.expired()) function(result);
    };
  }

  const ReplicaContext& context_;
  const GroupId group_;
  Replica* const replica_;
  const TopicConfig& config_;
  const AppendTimes& times_;
  const std::function<int64_t()>& headers_true_from_ms_;

  std::shared_ptr<Measurement> now_;  // null: none is under way
  int64_t aged_to_ = 0;               // all below it is old enough
  int64_t ages_at_ms_ = -1;           // by the wall clock, the record there; -1: none waits
};

}  // namespace jangada::server
