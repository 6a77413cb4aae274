// One attempt of each partition call at another node, through its public gRPC API: Broker's values
// become requests, and responses become Broker's values. `done` runs on a thread of gRPC.
#pragma once

#include <memory>
#include <vector>

#include "base/result.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/peers.h"
#include "server/partition/requests.h"

namespace jangada::server::grpc_api::remote {

/// Inside a batch or a stream of answers, an error travels as a detail.
Error ErrorFromDetail(const v1::ErrorDetail& detail);
v1::ProduceRequest ToForward(const ProduceRequest& request, int64_t timeout_us);

void Produce(const std::shared_ptr<Peer>& leader, const ProduceRequest& request,
             const CallScope& scope, Callback<Result<ProduceResult>> done);
void Fetch(const std::shared_ptr<Peer>& leader, const FetchRequest& request,
           v1::Isolation isolation, const CallScope& scope, Callback<Result<FetchResult>> done);
void ListOffset(const std::shared_ptr<Peer>& leader, const TopicPartition& where,
                int64_t timestamp_ms, v1::Isolation isolation, const CallScope& scope,
                Callback<Result<ListedOffset>> done);
/// Answers the earliest and the latest offset of each partition in turn.
void ListEnds(const std::shared_ptr<Peer>& leader, const std::vector<TopicPartition>& partitions,
              const CallScope& scope, Callback<std::vector<Result<ListedOffset>>> done);
void DeleteRecords(const std::shared_ptr<Peer>& leader, const TopicPartition& where, int64_t offset,
                   const CallScope& scope, Callback<Result<int64_t>> done);
void Compact(const std::shared_ptr<Peer>& leader, const TopicPartition& where,
             const CallScope& scope, Callback<Result<int64_t>> done);
void TransferLeadership(const std::shared_ptr<Peer>& leader, const TopicPartition& where, NodeId to,
                        const CallScope& scope, Callback<Status> done);

}  // namespace jangada::server::grpc_api::remote
