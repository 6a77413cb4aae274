// Producer ids. The controller's log gives each node blocks of serial numbers, but a restore or a
// recovery takes that log back, and producers outlive both. So an id also holds the time at which
// its node got the block: 41 bits of milliseconds above the lowest 22 bits of the serial number.
//
// Two ids are equal only if both parts are. A wrong clock therefore does no harm unless it shows
// the very millisecond in which the same number was given before. Pure; any thread.
#pragma once

#include <cstdint>

namespace jangada::server {

/// `block_ms`: milliseconds since 1970. The id is never negative, whatever the date.
constexpr int64_t MakeProducerId(int64_t block_ms, int64_t serial_number) {
  constexpr uint64_t kBeginOf2020Ms = 1'577'836'800'000;
  constexpr uint64_t kSerialNumbers = uint64_t{1} << 22U;
  constexpr uint64_t kTimes = uint64_t{1} << 41U;  // 69 years
  const uint64_t time = (static_cast<uint64_t>(block_ms) - kBeginOf2020Ms) % kTimes;
  return static_cast<int64_t>((time * kSerialNumbers) +
                              (static_cast<uint64_t>(serial_number) % kSerialNumbers));
}

}  // namespace jangada::server
