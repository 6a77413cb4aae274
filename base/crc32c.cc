#include "base/crc32c.h"

#include <algorithm>
#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define JANGADA_CRC_TARGET "sse4.2"
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define JANGADA_CRC_TARGET "+crc"
#endif

namespace jangada {
namespace {

constexpr uint32_t kPolynomial = 0x82f63b78;  // reflected

constexpr std::array<uint32_t, 256> MakeTable() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
    table[i] = crc;
  }
  return table;
}

constexpr auto kTable = MakeTable();

uint32_t ExtendByTable(uint32_t crc, std::string_view data) {
  for (const char c : data) crc = kTable[(crc ^ static_cast<uint8_t>(c)) & 0xff] ^ (crc >> 8);
  return crc;
}

#if defined(__x86_64__)
bool HasInstruction() { return __builtin_cpu_supports("sse4.2"); }

[[gnu::target(JANGADA_CRC_TARGET)]] uint64_t AddWord(uint64_t crc, uint64_t word) {
  return _mm_crc32_u64(crc, word);
}

[[gnu::target(JANGADA_CRC_TARGET)]] uint32_t AddByte(uint32_t crc, uint8_t byte) {
  return _mm_crc32_u8(crc, byte);
}
#elif defined(__aarch64__)
bool HasInstruction() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }

[[gnu::target(JANGADA_CRC_TARGET)]] uint64_t AddWord(uint64_t crc, uint64_t word) {
  return __crc32cd(static_cast<uint32_t>(crc), word);
}

[[gnu::target(JANGADA_CRC_TARGET)]] uint32_t AddByte(uint32_t crc, uint8_t byte) {
  return __crc32cb(crc, byte);
}
#endif

#if defined(JANGADA_CRC_TARGET)
// The instruction takes up to three cycles but a new one can start in each: three lanes of the
// input run side by side, and their CRCs are joined by the linear map "as many zero bytes follow".
constexpr size_t kLane = 1024;
constexpr size_t kCacheLine = 64;

/// The map for kLane zero bytes, as a table for each byte of the register.
using ZeroMap = std::array<std::array<uint32_t, 256>, 4>;

ZeroMap MakeZeroMap() {
  std::array<uint32_t, 32> of_bit;
  for (uint32_t bit = 0; bit < 32; ++bit) {
    uint32_t crc = uint32_t{1} << bit;
    for (size_t i = 0; i < kLane; ++i) crc = kTable[crc & 0xff] ^ (crc >> 8);
    of_bit[bit] = crc;
  }
  ZeroMap map{};
  for (uint32_t byte = 0; byte < 4; ++byte) {
    for (uint32_t value = 0; value < 256; ++value) {
      for (uint32_t bit = 0; bit < 8; ++bit) {
        if ((value >> bit & 1) != 0) map[byte][value] ^= of_bit[8 * byte + bit];
      }
    }
  }
  return map;
}

uint32_t AfterLaneOfZeros(const ZeroMap& map, uint64_t crc) {
  return map[0][crc & 0xff] ^ map[1][crc >> 8 & 0xff] ^ map[2][crc >> 16 & 0xff] ^
         map[3][crc >> 24 & 0xff];
}

uint64_t LoadWord(const char* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof word);
  return word;
}

[[gnu::target(JANGADA_CRC_TARGET)]] uint32_t ExtendByInstruction(uint32_t crc,
                                                                 std::string_view data) {
  static const ZeroMap zeros = MakeZeroMap();
  const char* at = data.data();
  size_t left = data.size();
  uint64_t wide = crc;
  for (; left >= 3 * kLane; at += 3 * kLane, left -= 3 * kLane) {
    uint64_t second = 0;
    uint64_t third = 0;
    // The processor does not see three short lanes as one stream, so the next three are asked for.
    const char* const next = at + std::min(3 * kLane, left - 3 * kLane);
    for (size_t line = 0; line < kLane; line += kCacheLine) {
#pragma GCC unroll 3
      for (size_t i = 0; i < 3; ++i) __builtin_prefetch(next + 3 * line + i * kCacheLine);
#pragma GCC unroll 8
      for (size_t word = 0; word < kCacheLine; word += 8) {
        wide = AddWord(wide, LoadWord(at + line + word));
        second = AddWord(second, LoadWord(at + kLane + line + word));
        third = AddWord(third, LoadWord(at + 2 * kLane + line + word));
      }
    }
    wide = AfterLaneOfZeros(zeros, wide) ^ second;
    wide = AfterLaneOfZeros(zeros, wide) ^ third;
  }
  for (; left >= 8; at += 8, left -= 8) wide = AddWord(wide, LoadWord(at));
  auto narrow = static_cast<uint32_t>(wide);
  for (; left > 0; ++at, --left) narrow = AddByte(narrow, static_cast<uint8_t>(*at));
  return narrow;
}
#endif

/// The product of two polynomials modulo kPolynomial. The highest bit is the coefficient of x^0.
constexpr uint32_t Multiply(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    product ^= (a >> 31) * b;
    b = (b >> 1) ^ (b & 1) * kPolynomial;
  }
  return product;
}

/// [i] is what 2^i more bytes multiply a CRC by.
constexpr auto kShifts = [] {
  std::array<uint32_t, 64> shifts{uint32_t{1} << (31 - 8)};  // x^8
  for (size_t i = 1; i < shifts.size(); ++i) shifts[i] = Multiply(shifts[i - 1], shifts[i - 1]);
  return shifts;
}();

using Extend = uint32_t (*)(uint32_t, std::string_view);

Extend Choose() {
#if defined(JANGADA_CRC_TARGET)
  if (HasInstruction()) return ExtendByInstruction;
#endif
  return ExtendByTable;
}

}  // namespace

uint32_t ExtendCrc32c(uint32_t crc, std::string_view data) {
  static const Extend extend = Choose();
  return ~extend(~crc, data);
}

uint32_t CombineCrc32c(uint32_t first, uint32_t second, size_t second_bytes) {
  for (size_t i = 0; second_bytes != 0; ++i, second_bytes >>= 1) {
    if ((second_bytes & 1) != 0) first = Multiply(kShifts[i], first);
  }
  return first ^ second;
}

}  // namespace jangada
