// IdleProducers: which of a partition's producers were idle for too long, by the leader's own
// clock. At each check it notes how far the producers' batches reach, so it needs no memory for
// each of them. A change of leader starts the wait again, and a jump of the wall clock changes
// nothing. Pure: time is an argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "server/partition/producers.h"

namespace jangada::server {

class IdleProducers {
 public:
  /// A producer may be forgotten after `idle_us`, unless it is among the `kept` that appended last.
  struct Rule {
    int64_t idle_us = 0;
    size_t kept = 0;
  };

  /// Those that any of the rules lets go, the longest idle first.
  std::vector<Producers::Idle> Check(const Producers& producers, int64_t now_us,
                                     std::span<const Rule> rules);
  void Clear() { marks_ = {}; }

 private:
  /// The batches up to `offset` were appended at `time_us` or earlier.
  struct Mark {
    int64_t offset = 0;
    int64_t time_us = 0;
  };
  // Ascending. After a check, each is the last offset of a producer.
  std::vector<Mark> marks_;
};

}  // namespace jangada::server
