// ObjectRepair: keeps what this node's last check of the bucket has found missing or damaged. While
// anything is, status warns, the nodes are asked to write it again, and the check is repeated less
// and less often. A restart forgets it; the next sweep finds missing objects again.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/backoff.h"
#include "base/busy_mark.h"
#include "jangada/v1/backup.pb.h"
#include "jangada/v1/backup_calls.pb.h"
#include "server/backup/context.h"

namespace jangada::server::backup {

inline constexpr const char* kRepairMethod = "backup.repair";

class ObjectRepair {
 public:
  explicit ObjectRepair(const Context& context);

  /// The keys that every check must read, so that its findings can replace the last ones.
  const std::set<std::string>& suspects() const { return suspects_; }
  /// A check of the cluster's backup has ended without an error.
  void OnChecked(const v1::Verification& check);
  /// In each round.
  void Poll();

 private:
  const Context& context_;

  std::set<std::string> suspects_;
  std::string finding_;  // of the last check, for the operator; empty: it found no fault
  BusyMark checking_;
  Backoff backoff_;
  int64_t check_at_us_ = 0;
};

/// Has the leaders on this node upload those chunks again, where their disks hold the records.
void RepairChunks(const Context& context, const v1::bucket::RepairRequest& request);

}  // namespace jangada::server::backup
