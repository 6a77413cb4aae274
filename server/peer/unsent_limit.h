// Keeps a connection's queue in its Outbox, where small appends overtake large ones, and out of the
// kernel, which would take megabytes and send them in order. What is in flight is not limited, so
// long, fast lines stay full. Any thread.
#pragma once

#include <string>

namespace jangada::server {

inline constexpr int kMaxUnsentBytes = 128 << 10;

/// This process's sockets to `peer` take no more while kMaxUnsentBytes wait in them
/// (TCP_NOTSENT_LOWAT). `peer`: as gRPC names the far end of a call. Costs one system call for each
/// open descriptor.
void LimitUnsentBytes(const std::string& peer);

}  // namespace jangada::server
