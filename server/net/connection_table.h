// ConnectionTable: the clients' connections of all ports of a node, bounded together by its open
// files and its memory. Until the bound is reached nobody is turned away. Then a newcomer takes the
// place of a connection that has made no request under an accepted name yet, or else of one of the
// address that holds the most; where there is neither, it is refused. The last places are for the
// gRPC port, which administrators use.
//
// gRPC does not report the end of a connection, so nobody does: the table asks the system which of
// its sockets are still open when it seems to be full. Any thread.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "server/net/sockets.h"

namespace jangada::server {

class ConnectionTable {
 public:
  enum class Port : uint8_t { kKafka, kGrpc };

  /// A connection has this long for its first request, unless its address has so many like it.
  static constexpr int64_t kGraceUs = 1'000'000;
  static constexpr size_t kManyUnproved = 32;

  /// `capacity` is asked for each new connection.
  explicit ConnectionTable(std::function<size_t()> capacity) : capacity_(std::move(capacity)) {}

  /// False: there is no room, and the caller closes `fd`.
  [[nodiscard]] bool Admit(int fd, Port port, const FarEnd& far_end);
  /// A request of the connection was let in.
  void Prove(Port port, const FarEnd& far_end);
  bool has_unproved() const { return unproved_count_ > 0; }

 private:
  using Descriptors = std::list<int>;  // the oldest first
  struct Address {
    Descriptors unproved;
    Descriptors proved;
    size_t size() const { return unproved.size() + proved.size(); }
  };
  struct Connection {
    ino_t socket = 0;  // tells it from a later file with its descriptor
    Port port = Port::kKafka;
    FarEnd far_end;
    int64_t since_us = 0;
    bool is_proved = false;
    Descriptors::iterator place;
  };

  // REQUIRES: mutex_ is held.
  bool MakeRoom(size_t capacity, const std::string& newcomer, int64_t now_us);
  void ForgetClosed(int64_t now_us);
  /// -1: every connection has a better right than the newcomer.
  int ChooseVictim(const std::string& newcomer, int64_t now_us) const;
  /// False: it takes a descriptor, and there is none.
  bool Cut(int fd);
  void Forget(int fd);

  const std::function<size_t()> capacity_;

  std::mutex mutex_;
  std::map<int, Connection> connections_;  // by descriptor; some may have been closed
  std::map<std::string, Address> addresses_;
  std::map<std::pair<Port, FarEnd>, int> unproved_;
  std::atomic<size_t> unproved_count_ = 0;
  int64_t next_sweep_us_ = 0;
};

}  // namespace jangada::server
