// Batched heartbeats as they travel between nodes. Pure.
#pragma once

#include <optional>

#include "jangada/v1/peer.pb.h"
#include "server/replication/transport.h"

namespace jangada::server::wire {

void EncodeHeartbeatBatch(const HeartbeatBatch& heartbeats, v1::PeerHeartbeatBatch* out);
/// nullopt: the lengths of its lists do not agree.
std::optional<HeartbeatBatch> DecodeHeartbeatBatch(const v1::PeerHeartbeatBatch& heartbeats);

}  // namespace jangada::server::wire
