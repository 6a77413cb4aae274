// BucketProbe: tests whether the store does all that a backup and its restore rely on. Uploads use
// only a part of that, so a backup that was moved to another store could run for years and then
// not be restored. Each node of the owner therefore probes after its start, and repeats a probe
// that has failed. On the controller's executor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/backup/context.h"

namespace jangada::server::backup {

class BucketProbe {
 public:
  explicit BucketProbe(const Context& context) : context_(context) {}

  /// In each round.
  void Poll();
  /// Writes and deletes one object in the backup's folder, or joins the probe that is under way.
  /// The errors are those of ObjectStore::Probe.
  void Run(const Uuid& backup, Callback<Status> done);

  /// The id of the backup that this node knows its cluster to own. Only an owner writes unasked.
  [[nodiscard]] std::optional<Uuid> OwnedBackup() const;
  /// Why the store failed the last probe that it answered. Empty unless the cluster is the owner.
  [[nodiscard]] std::string Failure() const { return OwnedBackup() ? failure_ : ""; }

 private:
  void OnProbed(const Status& outcome);

  const Context& context_;
  std::vector<Callback<Status>> waiting_;  // for the probe under way
  bool has_passed_ = false;
  std::string failure_;
  int64_t repeat_at_us_ = 0;
};

}  // namespace jangada::server::backup
