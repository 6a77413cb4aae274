// Sweeper: the garbage collector of the bucket. Some times within delete_delay_ms, and when an
// operator has asked for an erasure, it has BucketWalk delete the objects that no restore point
// needs any more. On the controller's leader.
#pragma once

#include <cstdint>
#include <string>

#include "base/backoff.h"
#include "base/busy_mark.h"
#include "base/steps.h"
#include "jangada/v1/backup.pb.h"
#include "server/backup/image_writer.h"
#include "server/backup/maintenance/object_repair.h"
#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

class Sweeper {
 public:
  Sweeper(const Context& context, ImageWriter& images, ObjectRepair& repair);

  void OnLeaderChanged();
  /// The clocks were corrected. The next sweep waits until every node has written a tail since.
  void AwaitNewTails();
  void ForgetLastSweep() { last_sweep_.Clear(); }
  /// Begins a sweep if one is due. REQUIRES: the cluster owns the backup.
  void Poll(const BackupState& backup);

  /// Why the last sweep failed; empty: it did not.
  const std::string& problem() const { return problem_; }
  const v1::Verification& last_sweep() const { return last_sweep_; }

 private:
  struct Sweep {
    BackupState backup;
    bool is_due = false;  // by the time; else it runs only if it can carry out an erasure
    PointPtr newest = {};
    PointPtr oldest_kept = {};
    uint32_t last_generation = 0;  // in the bucket
    bool erases = false;
    bool makes_room = false;  // for the uploads that an erasure waits for
    bool has_walked = false;
  };

  bool IsErasurePending(const BackupState& backup) const;
  bool MustMakeRoom(const BackupState& backup) const;
  void FindNewest(Sweep& sweep, const Next& next);
  void FindOldestKept(Sweep& sweep, const Next& next);
  void ConfirmGeneration(const Sweep& sweep, const Next& next);
  void Walk(Sweep& sweep, const Next& next);
  void RecordErasure(const Sweep& sweep, const Next& next);
  void ScheduleAfter(const Status& outcome);
  void PauseFor(int64_t longest_ms);

  const Context& context_;
  ImageWriter& images_;
  ObjectRepair& repair_;

  BusyMark sweeping_;
  int64_t sweep_at_us_ = 0;
  // An erasure may wait long for a partition, and each try reads the head of every tail.
  Backoff erasure_backoff_;
  int64_t erase_ms_ = 0;  // the request that is tried
  int64_t erase_at_us_ = 0;
  std::string problem_;
  v1::Verification last_sweep_;
};

}  // namespace jangada::server::backup
