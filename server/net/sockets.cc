#include "server/net/sockets.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <memory>
#include <set>

#include "base/check.h"

namespace jangada::server {
namespace {

constexpr const char* kIsInUse = " is in use by another process";

/// A listening socket, or the errno that says why there is none, negated.
int ListenOn(const addrinfo& address, int backlog) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -errno;
  // Alone on its port (SO_REUSEPORT stays off); SO_REUSEADDR only forgives what a past process
  // left behind.
  SetOption(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  if (address.ai_family == AF_INET6) SetOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  const bool listening =
      bind(fd, address.ai_addr, address.ai_addrlen) == 0 && listen(fd, backlog) == 0;
  if (listening) return fd;
  const int error = errno;
  close(fd);
  return -error;
}

/// "localhost" has an IPv6 address in many a /etc/hosts of a machine that has no IPv6.
bool IsNotHere(int error) { return error == EAFNOSUPPORT || error == EADDRNOTAVAIL; }

uint16_t PortOf(int fd) {
  sockaddr_storage storage{};
  socklen_t length = sizeof storage;
  CHECK_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &length), 0);
  const bool v4 = storage.ss_family == AF_INET;
  return ntohs(v4 ? reinterpret_cast<const sockaddr_in*>(&storage)->sin_port
                  : reinterpret_cast<const sockaddr_in6*>(&storage)->sin6_port);
}

void SetPort(addrinfo* address, uint16_t port) {
  if (address->ai_family == AF_INET) {
    reinterpret_cast<sockaddr_in*>(address->ai_addr)->sin_port = htons(port);
  } else {
    reinterpret_cast<sockaddr_in6*>(address->ai_addr)->sin6_port = htons(port);
  }
}

/// Adds to `listening`; the errno of an address that is here and can't be had, or 0.
int ListenOnAll(addrinfo* addresses, int backlog, Listening* listening) {
  std::set<std::string> seen;  // /etc/hosts may list an address twice
  for (addrinfo* address = addresses; address != nullptr; address = address->ai_next) {
    if (!seen.emplace(reinterpret_cast<char*>(address->ai_addr), address->ai_addrlen).second) {
      continue;
    }
    // One port for all of the name's addresses.
    if (!listening->sockets.empty()) SetPort(address, listening->port);
    const int fd = ListenOn(*address, backlog);
    if (fd < 0 && !IsNotHere(-fd)) return -fd;
    if (fd < 0) continue;
    listening->sockets.push_back(fd);
    listening->port = PortOf(fd);
  }
  return 0;
}

}  // namespace

std::optional<FarEnd> FarEndOf(int fd) {
  sockaddr_storage storage{};
  socklen_t length = sizeof storage;
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&storage), &length) != 0) return std::nullopt;
  char text[INET6_ADDRSTRLEN] = {};
  if (storage.ss_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(&storage);
    inet_ntop(AF_INET, &v4->sin_addr, text, sizeof text);
    return FarEnd{text, ntohs(v4->sin_port)};
  }
  const auto* v6 = reinterpret_cast<const sockaddr_in6*>(&storage);
  if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
    inet_ntop(AF_INET, v6->sin6_addr.s6_addr + 12, text, sizeof text);
  } else {
    inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof text);
  }
  return FarEnd{text, ntohs(v6->sin6_port)};
}

std::optional<FarEnd> ParseFarEnd(const std::string& peer) {
  const size_t scheme = peer.find(':');
  const size_t colon = peer.rfind(':');
  if (scheme == std::string::npos || colon <= scheme) return std::nullopt;
  uint16_t port = 0;
  const char* last = peer.data() + peer.size();
  const auto parsed = std::from_chars(peer.data() + colon + 1, last, port);
  if (parsed.ec != std::errc() || parsed.ptr != last) return std::nullopt;
  std::string address = peer.substr(scheme + 1, colon - scheme - 1);
  for (const char* bracket : {"%5B", "%5D", "[", "]"}) {
    const size_t at = address.find(bracket);
    if (at != std::string::npos) address.erase(at, std::strlen(bracket));
  }
  return FarEnd{address, port};
}

Result<Listening> ListenOn(const std::string& host, uint16_t port, int backlog) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found)) {
    return Error{ErrorCode::kFailedPrecondition, gai_strerror(error)};
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, freeaddrinfo);
  Listening listening;
  const int error = ListenOnAll(found, backlog, &listening);
  if (error == 0 && listening.sockets.empty()) {
    // "::" means every address of both families, also where the kernel has no IPv6.
    if (host == "::") return ListenOn("0.0.0.0", port, backlog);
    return Error{ErrorCode::kFailedPrecondition, "this machine has no such address"};
  }
  if (error == 0) return listening;
  for (const int fd : listening.sockets) close(fd);
  return Error{ErrorCode::kFailedPrecondition, error == EADDRINUSE
                                                   ? "port " + std::to_string(port) + kIsInUse
                                                   : std::strerror(error)};
}

std::string CannotListen(const std::string& for_whom, const std::string& address,
                         const Error& reason, const std::string& option) {
  return "Cannot listen for " + for_whom + " at " + address + ": " + reason.message +
         (reason.message.ends_with(kIsInUse) ? "; stop that process or " : "; ") +
         "configure another address with " + option + ".";
}

bool IsIpv6Socket(int fd) {
  int family = 0;
  socklen_t length = sizeof family;
  return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &length) == 0 && family == AF_INET6;
}

ino_t SocketOf(int fd) {
  struct stat file{};
  return fstat(fd, &file) == 0 && S_ISSOCK(file.st_mode) ? file.st_ino : 0;
}

void SetOption(int fd, int level, int name, int value) {
  setsockopt(fd, level, name, &value, sizeof value);
}

void AcknowledgeNow(int fd) { SetOption(fd, IPPROTO_TCP, TCP_QUICKACK, 1); }

size_t LargestSegmentOf(int fd) {
  tcp_info info{};
  socklen_t length = sizeof info;
  return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) == 0 ? info.tcpi_advmss : UINT16_MAX;
}

void AskWhoIsSilent(int fd) {
  // Half of the time it may be silent; then several questions, for one may meet a short outage.
  constexpr int kQuestions = 5;
  constexpr int kIdleSeconds = kVanishedMs / 1000 / 2;
  constexpr int kEverySeconds = kIdleSeconds / kQuestions;
  SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, kIdleSeconds);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, kEverySeconds);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPCNT, kQuestions);
}

void DropVanished(int fd) {
  AskWhoIsSilent(fd);
  SetOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, kVanishedMs);
}

}  // namespace jangada::server
