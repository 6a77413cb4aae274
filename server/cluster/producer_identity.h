// Who numbers a batch: a producer id that the controller gave, and its epoch. A plain value.
#pragma once

#include <compare>
#include <cstdint>

namespace jangada::server {

struct ProducerIdentity {
  int64_t producer_id = -1;
  int16_t epoch = 0;
  static void Fields(auto& m, auto& v) { v(m.producer_id), v(m.epoch); }
  friend auto operator<=>(const ProducerIdentity&, const ProducerIdentity&) = default;
};

}  // namespace jangada::server
