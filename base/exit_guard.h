// ExitGuard: in a program that ends by exit(), as the tests do, the threads of gRPC and RocksDB
// outlive the logger. So they write their lines through this guard. Any thread.
#pragma once

#include <functional>
#include <mutex>

namespace jangada::log {

class ExitGuard {
 public:
  /// REQUIRES: the first call comes before the process exits.
  static ExitGuard& Get();

  /// Does nothing once the process has begun to exit; the exit waits for a call under way.
  void Run(const std::function<void()>& write);

 private:
  ExitGuard();

  std::mutex mutex_;
  bool is_exiting_ = false;  // guarded by mutex_
};

}  // namespace jangada::log
