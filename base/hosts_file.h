// How long a gRPC channel waits for name servers. gRPC's resolver asks them for a host's IPv6
// address even if /etc/hosts has its IPv4 address, and the other way round, and it connects only
// when that question has ended. So a channel to a host of that file stops asking early, and goes on
// with what the file says. That is an option of the channel: it changes nothing for the rest of the
// process, and a resolver that the user chose with GRPC_DNS_RESOLVER stays. Any thread.
#pragma once

#include <string_view>

namespace jangada {

inline constexpr int kListedHostLookupMs = 100;
inline constexpr int kUsualLookupMs = 120'000;  // gRPC's default
/// GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS. gRPC's own 30 s would keep a channel for so long
/// at the old address of a container that has restarted.
inline constexpr int kLookupAgainMs = 500;

/// Whether this line of a hosts file gives `name` an address.
bool ListsHost(std::string_view line, std::string_view name);

/// GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS of a channel to "host:port". Reads /etc/hosts.
int LookupTimeoutMs(std::string_view address);

}  // namespace jangada
