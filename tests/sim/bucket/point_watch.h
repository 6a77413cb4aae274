// PointWatch: judges each tail as it reaches the bucket, and the restore points that the product's
// PointBuilder makes of the bucket's objects:
//
//   object-overwritten  a key gets other contents
//   point-damaged       a moment within delete_delay_ms needs an object that the bucket lacks
//   point-incomplete    it lacks a record that was acknowledged before its complete_ms
//   position-ahead      a group's offset or a queue's state was never committed, or only after
//                       complete_ms, so that the work done for it may be lost
//
// Its records are judged as compacted_log.h says, so no deleted key returns. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/backup/restore_point.h"
#include "tests/sim/bucket/backup_model.h"

namespace jangada::sim {

class PointWatch {
 public:
  using Point = server::backup::RestorePoint;

  PointWatch(ClientContext& context, BackupModel& model);

  /// Before the object reaches the bucket. `former`: what the key holds; null: nothing.
  void OnPut(const std::string& key, const Bytes& contents, const Bytes* former);

  /// As a restore would load it. nullopt: the backup had no image by then.
  std::optional<Point> Load(const Objects& objects, int64_t until_ms,
                            std::optional<int64_t> positions_ms = {}) const;
  void Judge(const Objects& objects, const Point& point);
  /// By so much the nodes' dates may differ from the true one.
  int64_t clock_error_ms() const { return clock_error_ms_; }

  static std::map<BackupModel::Position, int64_t> PositionsIn(
      const server::backup::ConsumerGroups& groups);

 private:
  struct Tail {
    server::backup::TailDirectory directory;
    std::map<GroupId, std::vector<storage::Record>> records;  // only of a compacted topic
  };

  void AddTails(const Objects& objects, Point* point) const;
  void Fail(const char* rule, const Point& point, GroupId group, const std::string& what);
  void JudgeRecords(const Objects& objects, const Point& point, GroupId group);
  /// Returns the offset up to which they continue `held`, and adds their records to it.
  int64_t FollowPieces(const Point& point, GroupId group, Excerpt* held) const;
  void JudgePosition(const Point& point, GroupId group, std::optional<int64_t> committed_ms,
                     const std::string& what);

  ClientContext& context_;
  BackupModel& model_;
  int64_t clock_error_ms_ = 0;
  std::map<std::string, Tail> tails_;
  /// By generation and group, the date of the first tail that named it.
  std::map<std::pair<std::string, GroupId>, int64_t> first_claims_;
};

}  // namespace jangada::sim
