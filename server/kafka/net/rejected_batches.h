// RejectedBatches: what a connection remembers of batches whose refusal has left. Its client sends
// them again as soon as it hears; but what it had sent before then is still to come, from the
// kernel's buffers or from the way, and must be refused as well. So the places of refused batches
// are kept until all that had arrived is handed on, and a moment longer. On the connection's
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "server/kafka/produce_order.h"

namespace jangada::server::kafka {

class RejectedBatches {
 public:
  /// Longer than most ways, and shorter than clients wait before they send again (100 ms).
  static constexpr int64_t kOnTheWayUs = 50'000;

  /// An answer has left. `arrived`: bytes of the connection, by then.
  void Keep(std::vector<ProduceOrder::Place> places, uint64_t arrived, int64_t now_us) {
    std::erase_if(places, [](const ProduceOrder::Place& place) { return !place.ComesAgain(); });
    if (!places.empty()) told_.push_back({now_us, arrived, std::move(places)});
  }
  /// The next request begins behind `handed_on` bytes.
  void Forget(uint64_t handed_on, int64_t now_us) {
    while (!told_.empty() && told_.front().arrived <= handed_on &&
           now_us - told_.front().at_us >= kOnTheWayUs) {
      told_.pop_front();
    }
  }

 private:
  struct Told {
    int64_t at_us = 0;
    uint64_t arrived = 0;
    std::vector<ProduceOrder::Place> places;
  };
  std::deque<Told> told_;
};

}  // namespace jangada::server::kafka
