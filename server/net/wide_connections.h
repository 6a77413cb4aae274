// WideConnections: the connections of each address whose streams get gRPC's own flow-control
// windows, which let a stream that is not read park 4 MiB in the node. gRPC does not report the end
// of a connection, so the system is asked which sockets are still open. One thread.
#pragma once

#include <sys/types.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/net/sockets.h"

namespace jangada::server {

class WideConnections {
 public:
  static constexpr size_t kOfAddress = 16;

  /// False: the address has enough of them.
  bool TryAdd(const std::string& address, int fd) {
    if (by_address_.size() >= sweep_at_) {
      for (auto one = by_address_.begin(); one != by_address_.end();) {
        one = ForgetClosed(one->second) == 0 ? by_address_.erase(one) : std::next(one);
      }
      sweep_at_ = std::max(kFirstSweepAt, 2 * by_address_.size());
    }
    Sockets& open = by_address_[address];
    if (ForgetClosed(open) >= kOfAddress) return false;
    open.emplace_back(fd, SocketOf(fd));
    return true;
  }

 private:
  using Sockets = std::vector<std::pair<int, ino_t>>;
  static constexpr size_t kFirstSweepAt = 256;

  /// Answers how many are left.
  static size_t ForgetClosed(Sockets& sockets) {
    std::erase_if(sockets, [](const auto& one) { return SocketOf(one.first) != one.second; });
    return sockets.size();
  }

  std::map<std::string, Sockets> by_address_;
  size_t sweep_at_ = kFirstSweepAt;
};

}  // namespace jangada::server
