// What the listeners ask of the system: sockets on all addresses of a name, and who is at the other
// end of a connection.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"

namespace jangada::server {

/// The address as text, an IPv4 address that came in on an IPv6 socket like any other, and the
/// port.
using FarEnd = std::pair<std::string, uint16_t>;

/// nullopt: the connection is gone.
std::optional<FarEnd> FarEndOf(int fd);

/// What gRPC calls a peer: "ipv4:10.0.0.3:4711" or "ipv6:%5B::1%5D:4711", in older ones with plain
/// brackets.
std::optional<FarEnd> ParseFarEnd(const std::string& peer);

struct Listening {
  std::vector<int> sockets;  // do not block; the caller closes them
  uint16_t port = 0;         // the same of all of them
};

/// On every address of the host's name that this machine has (port 0: any free one). The error is
/// the reason alone: the machine has none of them, or one can't be had ("port 7092 is in use by
/// another process").
Result<Listening> ListenOn(const std::string& host, uint16_t port, int backlog = 1024);

/// The message for a failure of ListenOn, with what to do about it. `option` sets the address.
std::string CannotListen(const std::string& for_whom, const std::string& address,
                         const Error& reason, const std::string& option);

bool IsIpv6Socket(int fd);

/// Tells a socket from a later file with its descriptor; 0: the descriptor is no socket.
ino_t SocketOf(int fd);

void SetOption(int fd, int level, int name, int value);

/// Sends TCP's acknowledgement of what was read. Linux would hold it back for up to 40 ms, in the
/// hope of a reply that can carry it.
void AcknowledgeNow(int fd);
/// The most bytes that the far end may send in one TCP segment.
size_t LargestSegmentOf(int fd);

/// A far end that has vanished (its machine lost power, or the network between) and what the system
/// holds for it are given up after so long, and not after a quarter of an hour.
inline constexpr int kVanishedMs = 20'000;

/// The system asks who says nothing whether it is still there, and ends the connection of one that
/// has vanished.
void AskWhoIsSilent(int fd);
/// Also where it was sent something. Linux then ends the connection of one, too, that lives and
/// takes nothing for as long: only for clients that always read.
void DropVanished(int fd);

}  // namespace jangada::server
