#include "server/peer/unsent_limit.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <charconv>
#include <filesystem>
#include <optional>

#include "server/net/sockets.h"

namespace jangada::server {

// gRPC neither sets the option nor tells which socket a channel has, so the kernel is asked.
void LimitUnsentBytes(const std::string& peer) {
  std::optional<FarEnd> wanted = ParseFarEnd(peer);
  if (!wanted) return;
  wanted->first = wanted->first.substr(0, wanted->first.find('%'));  // without an IPv6 zone
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    if (FarEndOf(fd) == wanted) SetOption(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kMaxUnsentBytes);
  }
}

}  // namespace jangada::server
