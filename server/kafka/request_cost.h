// Which requests the connection's shard serves itself. These are the frequent ones of ordinary
// size, for which a hand-over would cost more than the work. The workers serve all others. Pure;
// any thread.
#pragma once

#include <cstddef>

#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

/// Of all arrays in a request together: about half a millisecond of work.
inline constexpr size_t kCheapElements = 1'000;
/// A cluster with more makes every Metadata request costly: it may ask for all of them.
inline constexpr size_t kCheapClusterPartitions = 2'000;

/// The largest frame that a shard serves; 0 where a short request can have a long answer.
template <class Request>
size_t CheapFrameBytes(const Broker& broker) {
  constexpr size_t kCheapBytes = 256 << 10;
  switch (Request::kKey) {
    case ProduceRequest::kKey: return 16 << 20;  // its records are sliced here, not read
    case MetadataRequest::kKey:
      return broker.metadata()->partitions.live <= kCheapClusterPartitions ? kCheapBytes : 0;
    case FetchRequest::kKey:
    case ListOffsetsRequest::kKey:
    case OffsetCommitRequest::kKey:
    case FindCoordinatorRequest::kKey:
    case JoinGroupRequest::kKey:
    case HeartbeatRequest::kKey:
    case LeaveGroupRequest::kKey:
    case SyncGroupRequest::kKey:
    case ApiVersionsRequest::kKey:
    case InitProducerIdRequest::kKey:
    case OffsetForLeaderEpochRequest::kKey:
    case AddPartitionsToTxnRequest::kKey:
    case AddOffsetsToTxnRequest::kKey:
    case EndTxnRequest::kKey:
    case TxnOffsetCommitRequest::kKey:
    case ShareGroupHeartbeatRequest::kKey:
    case ShareFetchRequest::kKey:
    case ShareAcknowledgeRequest::kKey:
    case ConsumerGroupHeartbeatRequest::kKey: return kCheapBytes;
    default: return 0;
  }
}

/// These change the connection, which only its own thread may do.
template <class Request>
inline constexpr bool kStaysOnShard =
    Request::kKey == SaslHandshakeRequest::kKey || Request::kKey == SaslAuthenticateRequest::kKey;

}  // namespace jangada::server::kafka
