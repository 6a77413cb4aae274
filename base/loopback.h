// The one rule for whether a host is this machine's loopback interface. Guards of plaintext rely on
// it, so no name is looked up, and a spelling that some resolver would send to DNS does not count.
// tests/base/loopback_hosts.txt has examples, which the Python package follows too. Pure.
#pragma once

#include <string_view>

namespace jangada {

/// True for `localhost` in any case, an address of 127.0.0.0/8 in four decimal parts, `::1`, and
/// an IPv4-mapped loopback address. An IPv6 address may have its brackets. `host` has no port.
bool IsLoopbackHost(std::string_view host);

/// The same for a host in a node's configuration. A node binds to what getaddrinfo answers, which
/// also reads short forms such as 127.1 as addresses.
bool IsLoopbackListenHost(std::string_view host);

}  // namespace jangada
