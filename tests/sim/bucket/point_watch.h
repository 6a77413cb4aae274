// PointWatch: judges each tail as it reaches the bucket, and the restore points that the product's
// PointBuilder makes of the bucket's objects:
//
//   object-overwritten  a key gets other contents
//   point-damaged       a moment within delete_delay_ms needs an object that the bucket lacks
//   point-incomplete    it lacks a record that was acknowledged before its complete_ms
//   plan-incomplete     it lacks a record or a commit from before its plan's `complete until`
//   position-ahead      a group's offset or a queue's state was never committed, or only after
//                       complete_ms, so that the work done for it may be lost
//   cleaned-too-far     compaction has counted on a transaction that it drops
//   input-purged         a program must read records again that it had deleted after its commit
//
// Its records are judged as compacted_log.h says, so no deleted key returns. Its transactions are
// judged by their checkers, which excuse only what its plan names. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jangada/v1/backup.pb.h"
#include "server/backup/point/restore_point.h"
#include "tests/history/transactions.h"
#include "tests/sim/bucket/backup_model.h"
#include "tests/sim/bucket/lost_objects.h"

namespace jangada::sim {

class PointWatch {
 public:
  using Point = server::backup::RestorePoint;

  /// All that is referred to outlives it.
  PointWatch(ClientContext& context, BackupModel& model, const LostObjects& lost,
             std::vector<const history::TransactionChecker*> checkers);

  /// Before the object reaches the bucket. `former`: what the key holds; null: nothing.
  void OnPut(const std::string& key, const Bytes& contents, const Bytes* former);

  /// As a restore would load it. nullopt: the backup had no image by then.
  std::optional<Point> Load(const Objects& objects, int64_t until_ms,
                            std::optional<int64_t> positions_ms = {}) const;
  /// Whether it needs a chunk or may need a tail that the bucket has lost. Then it is not judged.
  bool NeedsLostObject(const Point& point);
  void Judge(const Objects& objects, const Point& point, const v1::RestorePlan& plan);
  /// By so much the nodes' dates may differ from the true one.
  int64_t clock_error_ms() const { return clock_error_ms_; }

  static std::map<BackupModel::Position, int64_t> PositionsIn(
      const server::backup::ConsumerGroups& groups);

 private:
  struct Tail {
    server::backup::TailDirectory directory;
    std::map<GroupId, std::vector<storage::Record>> records;  // only of a compacted topic
  };

  Point AddTails(const Objects& objects, Point point) const;
  void JudgeTransactions(const Point& point, const v1::RestorePlan& plan);
  void JudgeCompleteUntil(const Point& point, const v1::RestorePlan& plan);
  /// By so much a date up to which something is complete may be too late.
  int64_t ClaimErrorMs() const;
  void Fail(const char* rule, const Point& point, GroupId group, const std::string& what);
  void JudgeRecords(const Objects& objects, const Point& point, GroupId group);
  /// Returns the offset up to which they continue `held`, and adds their records to it.
  int64_t FollowPieces(const Point& point, GroupId group, Excerpt* held) const;
  void JudgePosition(const Point& point, GroupId group, std::optional<int64_t> committed_ms,
                     const std::string& what);

  ClientContext& context_;
  BackupModel& model_;
  const LostObjects& lost_;
  const std::vector<const history::TransactionChecker*> checkers_;
  int64_t clock_error_ms_ = 0;
  std::map<std::string, Tail> tails_;
  /// By generation and group, the date of the first tail that named it.
  std::map<std::pair<std::string, GroupId>, int64_t> first_claims_;
};

}  // namespace jangada::sim
