// Compactor: the decisions of a compacted partition's leader. It raises the clean point when enough
// is dirty, "cleaned everywhere" when all members say so, and the delete horizon
// delete.retention.ms after that. Each replica then cleans its own copy
// (server/replication/log_cleaning.h). On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/lifetime.h"
#include "server/cluster/partition_view.h"
#include "server/cluster/topic_config.h"
#include "server/partition/append_times.h"
#include "server/partition/cleaning_survey.h"
#include "server/partition/dirt_gauge.h"
#include "server/partition/partition_state.h"
#include "server/replication/replica.h"

namespace jangada::server {

class Uploader;

class Compactor {
 public:
  struct Context {  // all outlive the compactor
    const ReplicaContext& shard;
    const ReplicaOptions& options;
    Replica* replica;
    const PartitionState& state;
    const TopicConfig& config;
    int64_t check_us;
    int64_t min_dirty_bytes;
    const std::function<int64_t()>& headers_true_from_ms;  // see PartitionOptions
    Uploader* uploader = nullptr;                          // null: the node has no bucket
  };

  /// It exists while its replica is the ready leader of a compacted topic.
  explicit Compactor(const Context& context);
  ~Compactor();
  Compactor(const Compactor&) = delete;
  Compactor& operator=(const Compactor&) = delete;

  /// See Partition::Compact.
  void CompactNow(Callback<Result<int64_t>> done);
  void OnConfigChanged();

  CompactionView View() const;
  int64_t dirty_bytes() const;

 private:
  /// What a measurement depends on.
  struct Extent {
    int64_t from = -1;
    int64_t limit = 0;
    int64_t end = 0;
    int64_t cleaned = 0;
    friend bool operator==(const Extent&, const Extent&) = default;
  };

  CleanPoints points() const { return context_.state.compaction().points(); }
  int64_t NowUs() const { return context_.shard.executor.NowUs(); }

  void ArmTimer(int64_t delay_us);
  void Check();
  bool IsHeldByBucket();
  void RaiseHorizon();
  void RaiseMisdatedHorizon();
  void AskMembers();
  void Measure();
  Extent ExtentNow(bool at_once) const;
  void OnMeasured(const Dirt& dirt);
  bool IsWorthCleaning() const;
  int64_t DirtAgeMs() const;
  void Propose(const CompactCommand& command, std::vector<Callback<Result<int64_t>>> waiting = {});
  void Append(const CompactCommand& command, std::vector<Callback<Result<int64_t>>> waiting);

  const Context context_;
  AppendTimes times_;
  DirtGauge gauge_;
  CleaningSurvey survey_;

  Extent measured_;
  Dirt dirt_;
  bool measuring_ = false;
  // Operators who wait for the measurement under way, and for the next.
  std::vector<Callback<Result<int64_t>>> served_;
  std::vector<Callback<Result<int64_t>>> ordered_;
  int proposals_ = 0;            // under way
  int64_t misdated_offset_ = 0;  // was cleaned everywhere at misdated_since_us_, or before
  int64_t misdated_since_us_ = 0;

  int64_t delay_us_ = 0;  // of the timer; short after an operator's order, and then growing
  Executor::TimerId timer_ = 0;
  Lifetime lifetime_;
};

}  // namespace jangada::server
