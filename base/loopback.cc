#include "base/loopback.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <strings.h>

#include <cstdint>
#include <string>

namespace jangada {
namespace {

constexpr uint8_t kLoopbackNetwork = 127;

bool IsLoopbackIpv4(const in_addr& address) {
  return ntohl(address.s_addr) >> 24 == kLoopbackNetwork;
}

bool IsLoopbackIpv6(const std::string& text) {
  constexpr size_t kFirstMappedByte = 12;
  in6_addr address{};
  if (inet_pton(AF_INET6, text.c_str(), &address) != 1) return false;
  return IN6_IS_ADDR_LOOPBACK(&address) ||
         (IN6_IS_ADDR_V4MAPPED(&address) && address.s6_addr[kFirstMappedByte] == kLoopbackNetwork);
}

}  // namespace

bool IsLoopbackHost(std::string_view host) {
  if (host.find('\0') != std::string_view::npos) return false;  // the C library would stop there
  const std::string text(host);
  if (text.starts_with('[') && text.ends_with(']')) {
    return IsLoopbackIpv6(text.substr(1, text.size() - 2));
  }
  if (in_addr address{}; inet_pton(AF_INET, text.c_str(), &address) == 1) {
    return IsLoopbackIpv4(address);
  }
  return IsLoopbackIpv6(text) || strcasecmp(text.c_str(), "localhost") == 0;
}

bool IsLoopbackListenHost(std::string_view host) {
  if (host.find_first_not_of("0123456789.") != std::string_view::npos) return IsLoopbackHost(host);
  in_addr address{};
  return inet_aton(std::string(host).c_str(), &address) != 0 && IsLoopbackIpv4(address);
}

}  // namespace jangada
