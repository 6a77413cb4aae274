// QuietStream: says when a stream has been quiet for so long that it should send a sign of life.
// Proxies commonly end a stream after a minute of silence. Any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

class QuietStream {
 public:
  static constexpr int64_t kSignOfLifeUs = 10'000'000;

  void OnResponse() { due_ = AfterNow(kSignOfLifeUs); }
  /// True for one caller, who then owes the response.
  bool TakeTurn() {
    TimePoint due = due_;
    return Now() >= due && due_.compare_exchange_strong(due, AfterNow(kSignOfLifeUs));
  }

 private:
  std::atomic<TimePoint> due_ = AfterNow(kSignOfLifeUs);
};

}  // namespace jangada::server::grpc_api
