// RequestOrder: makes the requests of one connection take effect in the order in which they came.
// Kafka gets that by serving one at a time. Here a request starts once those before it are
// answered, unless its Ordering says that it cannot overtake them, or that no client could tell. On
// the connection's thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace jangada::server::kafka {

enum class Ordering : uint8_t {
  kExclusive,  // runs alone
  // Each of these runs beside its own kind, and beside an earlier lookup.
  kProduce,  // ProduceOrder keeps each partition's batches in order
  kCommit,   // the commits of a group reach its coordinator in order
  kRead,
  /// Tells of nodes or topics. It starts once all before it are answered, or its answer
  /// would grow old behind theirs. Of later requests it holds back only those that change topics.
  kLookup,
  // These wait for other clients, so they hold back no later request but a lookup.
  kPoll,  // starts like a read
  kJoin,  // starts like an exclusive request
};

class RequestOrder {
 public:
  bool MayStart(Ordering next) const {
    if (UnderWay(Ordering::kExclusive) > 0) return false;
    if (next == Ordering::kLookup)
      return std::ranges::count(under_way_, 0U) == std::ssize(under_way_);
    const size_t pipelined =
        UnderWay(Ordering::kProduce) + UnderWay(Ordering::kCommit) + UnderWay(Ordering::kRead);
    if (next == Ordering::kExclusive || next == Ordering::kJoin) {
      return pipelined + UnderWay(Ordering::kLookup) == 0;
    }
    return pipelined == UnderWay(next == Ordering::kPoll ? Ordering::kRead : next);
  }
  void OnStarted(Ordering ordering) { ++under_way_[static_cast<size_t>(ordering)]; }
  void OnAnswered(Ordering ordering) { --under_way_[static_cast<size_t>(ordering)]; }

 private:
  size_t UnderWay(Ordering ordering) const { return under_way_[static_cast<size_t>(ordering)]; }

  std::array<size_t, static_cast<size_t>(Ordering::kJoin) + 1> under_way_ = {};
};

}  // namespace jangada::server::kafka
