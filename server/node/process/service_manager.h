// ServiceManager: what a node tells systemd (sd_notify(3)): that it has started, how it is, that
// its threads still answer (the watchdog), and that it stops. Made only where systemd listens.
// The thread that starts and stops the node owns it; the checks run on a thread of its own.
#pragma once

#include <cstdint>
#include <memory>

#include "base/thread_executor.h"
#include "server/node/node.h"

namespace jangada::server {

/// A service manager started this process and waits for its notifications.
bool HasServiceManager();

/// Standard error is systemd's journal, which reads "<3>" before a line as its priority.
bool StderrIsJournal();

class ServiceManager {
 public:
  /// Says that the node has started. That does not wait for its cluster: the first node of three
  /// would hold up the boot of its machine. REQUIRES: `node` runs until this object is destroyed.
  explicit ServiceManager(Node& node);
  /// Says that the node stops.
  ~ServiceManager();

 private:
  void Check();
  void Report(const Node::Health& health);

  Node& node_;
  const int64_t interval_us_;
  /// Shared with a check under way, whose answer may come after this object is gone.
  const std::shared_ptr<ThreadExecutor> thread_ = std::make_shared<ThreadExecutor>("watchdog");
};

}  // namespace jangada::server
