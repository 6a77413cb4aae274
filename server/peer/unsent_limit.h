// Keeps a connection's queue in its Outbox, where small appends overtake large ones, and out of the
// kernel, which would take megabytes and send them in order. What is in flight is not limited, so
// long, fast lines stay full. Any thread.
#pragma once

#include <grpcpp/support/channel_arguments.h>

namespace jangada::server {

inline constexpr int kMaxUnsentBytes = 128 << 10;

/// The channel's sockets take no more while kMaxUnsentBytes wait in them (TCP_NOTSENT_LOWAT). Only
/// with gRPC 1.51; with later versions net.ipv4.tcp_notsent_lowat applies.
void LimitUnsentBytes(grpc::ChannelArguments* arguments);

}  // namespace jangada::server
