// BackupRounds: a node's rounds. Each asks the bucket whether this cluster still owns the backup,
// lets the partitions that are led here upload and trim, and writes one tail. So a round costs two
// requests, however many partitions are quiet.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/busy_mark.h"
#include "base/demand_shares.h"
#include "server/backup/context.h"
#include "server/backup/tail_collector.h"

namespace jangada::server::backup {

class BackupRounds {
 public:
  explicit BackupRounds(const Context& context);

  /// Does nothing while a round is under way.
  void StartRound();
  /// A tail is missing or damaged, so the next one is to need no earlier one.
  void RepeatAllNotes() { repeats_all_ = true; }

  /// Of the last tail that was written: up to this date all those partitions are complete that ever
  /// were. The date says nothing of a partition that has come to this node since.
  int64_t complete_ms() const { return written_.complete_ms; }
  bool IsComplete(GroupId partition) const { return written_.complete.contains(partition); }
  /// A serialized CommitReport, as of that tail.
  const Bytes& commit_report() const { return written_.commit_report; }
  bool is_deposed() const { return is_deposed_; }
  /// Why the last round wrote no tail; empty: it did.
  const std::string& problem() const { return problem_; }

 private:
  struct Summary {
    int64_t complete_ms = 0;
    std::set<GroupId> complete = {};
    Bytes commit_report = {};
  };
  /// What a shard added to the last tail.
  struct Demand {
    size_t record_bytes = 0;
    size_t report_bytes = 0;
  };
  /// It is collected, and must be written before any other.
  struct Tail {
    uint32_t generation = 0;
    storage::PutObject object;
    Summary summary;
    bool has_more = false;
  };

  Status UpdateOwnership(const BackupState& backup, std::optional<uint32_t> last_generation);
  /// Of the next tail; nullopt: the nodes have not agreed on the date.
  std::optional<int64_t> NextDateMs(const BackupState& backup);
  /// Makes the next tail, unless this node leads nothing.
  void Collect(const BackupState& backup, int64_t date_ms, Callback<Status> done);
  void OnCollected(const TailRequest& request, std::vector<ShardTail> parts);
  void AddCommits(ShardCommits* commits, int64_t date_ms, TailDirectory* directory, Tail* tail);
  /// Whether the next round is to begin at once.
  bool OnWritten();

  const Context& context_;
  std::vector<std::unique_ptr<TailCollector>> collectors_;  // each belongs to its shard
  std::vector<Demand> demands_;
  DemandShares record_shares_;
  DemandShares report_shares_;

  BusyMark round_;
  bool is_deposed_ = false;
  std::optional<Tail> unwritten_;
  uint32_t last_generation_ = 0;
  int64_t last_date_ms_ = 0;
  int64_t collects_since_us_ = 0;
  int64_t previous_ms_ = 0;  // of the last tail
  bool repeats_all_ = true;
  CommitWatermark watermark_;  // it never falls from one tail to the next
  Summary written_;
  std::string problem_;
};

}  // namespace jangada::server::backup
