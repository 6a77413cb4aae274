#include "server/security/address_range.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

namespace jangada::server::security {

std::optional<AddressRange> AddressRange::Parse(const std::string& text) {
  constexpr std::array<uint8_t, 12> kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  const size_t slash = text.find('/');
  if (slash == std::string::npos || text.find('\0') != std::string::npos) return std::nullopt;
  AddressRange range;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data() + slash + 1, end, range.bits_);
  const std::string address = text.substr(0, slash);
  range.family_ = address.find(':') == std::string::npos ? AF_INET : AF_INET6;
  if (error != std::errc() || rest != end ||
      range.bits_ > (range.family_ == AF_INET ? 32U : 128U) ||
      inet_pton(range.family_, address.c_str(), range.bytes_.data()) != 1) {
    return std::nullopt;
  }
  if (range.bits_ >= 8 * kMapped.size() &&
      std::equal(kMapped.begin(), kMapped.end(), range.bytes_.begin())) {
    std::copy_n(range.bytes_.begin() + kMapped.size(), 4, range.bytes_.begin());
    range.family_ = AF_INET;
    range.bits_ -= 8 * kMapped.size();
  }
  return range;
}

bool AddressRange::Contains(const std::string& host) const {
  std::array<uint8_t, 16> other = {};
  if (inet_pton(family_, host.c_str(), other.data()) != 1) return false;
  const size_t whole = bits_ / 8;
  if (!std::equal(bytes_.begin(), bytes_.begin() + whole, other.begin())) return false;
  return bits_ % 8 == 0 || (bytes_[whole] ^ other[whole]) >> (8 - bits_ % 8) == 0;
}

}  // namespace jangada::server::security
