#include "base/host_port.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>

#include "base/text.h"

namespace jangada {
namespace {

bool IsOf(std::string_view text, std::string_view letters) {
  return text.find_first_not_of(letters) == std::string_view::npos;
}

std::optional<uint16_t> ParsePort(std::string_view text) {
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error != std::errc() || end != text.data() + text.size() || port == 0) return std::nullopt;
  return port;
}

/// Numbers and dots that are no IPv4 address. Fewer than four are left to the resolver, which knows
/// 127.1.
bool IsWrongIpv4(std::string_view host) {
  if (!IsOf(host, "0123456789.")) return false;
  const std::vector<std::string_view> parts = SplitIntoViews(host, '.');
  const auto fits = [](std::string_view part) {
    return part.size() <= 3 && ParseInteger(part).value_or(256) <= 255;
  };
  return parts.size() > 4 || (parts.size() == 4 && !std::ranges::all_of(parts, fits));
}

bool IsName(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_';
  });
}

/// Enough to tell an address from a name with a second port, or from one that was cut off.
bool IsIpv6(std::string_view host) {
  const size_t percent = host.find('%');  // "fe80::1%eth0": the address holds behind that API only
  if (percent != std::string_view::npos && !IsName(host.substr(percent + 1))) return false;
  const std::string_view address = host.substr(0, percent);
  const bool is_cut = address.ends_with(':') && !address.ends_with("::");
  return std::count(address.begin(), address.end(), ':') >= 2 && !is_cut &&
         IsOf(address, "0123456789abcdefABCDEF:.");
}

bool IsHost(std::string_view host) {
  if (host.find(':') != std::string_view::npos) return IsIpv6(host);
  return IsName(host) && !IsWrongIpv4(host);
}

/// What to write in place of a text that is no address.
std::string Advice(std::string_view text) {
  const std::string usual = "write host:port with a port from 1 to 65535";
  if (text.empty()) return usual;
  if (Trimmed(text) != text) return "remove the blanks around it";
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    return "write host:port without " + std::string(text.substr(0, scheme + 3));
  }
  if (text.find_first_of(",;") != std::string_view::npos) return "write one host:port, not several";
  if (text.starts_with("*:")) return "write 0.0.0.0" + std::string(text.substr(1));
  const size_t colon = text.rfind(':');
  const bool has_port = colon != std::string_view::npos && ParsePort(text.substr(colon + 1));
  if (!has_port || colon == 0) return usual;
  return "write a host's name, of letters, digits, '.', '-' and '_', or its IP address before the "
         "port";
}

}  // namespace

Result<HostPort> ParseHostPort(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon != std::string_view::npos) {
    std::string_view host = text.substr(0, colon);
    const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
    if (bracketed) host = host.substr(1, host.size() - 2);
    const auto port = ParsePort(text.substr(colon + 1));
    if (port && IsHost(host)) return HostPort{.host = std::string(host), .port = *port};
  }
  return Error{ErrorCode::kInvalidArgument,
               "'" + std::string(text) + "' is not the address of a node; " + Advice(text)};
}

}  // namespace jangada
