// Producer ids. The controller's log gives each node blocks of serial numbers, but a restore or a
// recovery takes that log back, and producers outlive both. So an id also holds the time at which
// its node got the block: the lowest 30 bits of the milliseconds above the lowest 22 bits of the
// serial number. Two ids are equal only if both parts are. A wrong clock therefore does no harm
// unless it shows the very millisecond, modulo 12 days, in which the same number was given before.
//
// Ids lie from 2^52 to below 2^53, so a JavaScript number holds them exactly. Earlier releases gave
// ids on both sides of that range: plain serial numbers, and ids whose date put them above 2^53.
// Pure; any thread.
#pragma once

#include <cstdint>

namespace jangada::server {

/// `block_ms`: milliseconds since 1970; any value will do.
constexpr int64_t MakeProducerId(int64_t block_ms, int64_t serial_number) {
  constexpr uint64_t kSerialNumbers = uint64_t{1} << 22U;
  constexpr uint64_t kTimes = uint64_t{1} << 30U;
  constexpr uint64_t kFirstId = kTimes * kSerialNumbers;
  const uint64_t time = static_cast<uint64_t>(block_ms) % kTimes;
  return static_cast<int64_t>(kFirstId + (time * kSerialNumbers) +
                              (static_cast<uint64_t>(serial_number) % kSerialNumbers));
}

static_assert(MakeProducerId(0, 0) == int64_t{1} << 52U, "the least id");
static_assert(MakeProducerId(-1, -1) == (int64_t{1} << 53U) - 1, "the greatest id");

}  // namespace jangada::server
