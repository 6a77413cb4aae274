// BackupDiscovery: a cluster that has no backup yet lists those in its bucket. So wrong options
// show before there is anything to upload, and an empty cluster learns that it may be about to be
// restored.
#pragma once

#include <optional>
#include <string>

#include "base/busy_mark.h"
#include "base/timer.h"
#include "server/backup/context.h"

namespace jangada::server::backup {

class BackupDiscovery {
 public:
  explicit BackupDiscovery(const Context& context);

  /// Now and then, and when the metadata has changed.
  void Poll();

  const std::string& problem() const { return problem_; }

 private:
  /// Tells the broker and status what the node holds back.
  void Publish();

  const Context& context_;
  BusyMark listing_;
  bool has_asked_ = false;         // and got an answer or an error
  std::optional<bool> has_found_;  // another cluster's backup
  std::string problem_;
  Timer patience_{context_.executor};  // runs from the first listing that fails
  bool is_patient_ = true;
};

}  // namespace jangada::server::backup
