// AddressRange: the IP addresses that begin with the same bits, as "10.0.0.0/8" or "2001:db8::/32"
// names them (RFC 4632). A plain value; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace jangada::server::security {

class AddressRange {
 public:
  /// As in Kafka, the address may have bits set beyond the prefix. nullopt: `text` is no range.
  static std::optional<AddressRange> Parse(const std::string& text);

  /// `host`: as CanonicalHost spells it. No IPv6 range holds an IPv4 client, except those within
  /// ::ffff:0:0/96, which are another spelling of IPv4 ranges.
  bool Contains(const std::string& host) const;

 private:
  std::array<uint8_t, 16> bytes_ = {};
  int family_ = 0;
  size_t bits_ = 0;
};

}  // namespace jangada::server::security
