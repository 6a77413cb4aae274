#include "server/kafka/apis.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "server/kafka/access/audit.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/access/guards.h"
#include "server/kafka/api_access.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/name_topics.h"
#include "server/kafka/request_cost.h"
#include "server/security/security.h"

namespace jangada::server::kafka {
namespace {

/// Applies the request's row of api_access.h. False: the call has ended.
template <class Request>
bool ControlAccess(Call<Request>& call, const security::Security& security) {
  if (kNeeds<Request>.checked != Checked::kNever && security.enforces_acls()) {
    // Clients give up after an authorization error, but reconnect after this.
    if (const Status loaded = security.CheckLoaded(); !loaded.ok()) {
      call.Close(loaded.error().message);
      return false;
    }
    if constexpr (kNeeds<Request>.checked == Checked::kByGuard) {
      if (Gate gate(call); !Guard(call, gate)) return false;
    }
  }
  if constexpr (kNeeds<Request>.audited) {
    call.BeforeAnswer([gate = Gate(call)](const Request& request, const auto& response) {
      AuditChanges(gate, request, response);
    });
  }
  return true;
}

/// `request` was read from the body of `incoming`.
template <class Request, void (*kHandle)(Call<Request>)>
void ServeRead(Incoming incoming, Request request) {
  if (!incoming.body.ok()) {
    HandlerContext& shared = incoming.shared;
    shared.meter.Ended(incoming.place, shared.NowUs() - incoming.began_us, /*in_error=*/true);
    incoming.done(Reply{.close = "a request could not be read: " + incoming.body.Why()});
    return;
  }
  Call<Request> call(std::move(incoming), std::move(request));
  if constexpr (requires { Request::kTopicIdsSince; }) NameTopics(call);
  const security::Security* security = call.shared().options.security;
  if (security == nullptr || ControlAccess(call, *security)) kHandle(std::move(call));
}

template <class Request, void (*kHandle)(Call<Request>)>
void ReadAndServe(Incoming incoming) {
  Request request;
  incoming.body.ReadMessage(request);
  ServeRead<Request, kHandle>(std::move(incoming), std::move(request));
}

void ServeOnWorkers(Incoming incoming, void (*serve)(Incoming)) {
  Connection& connection = *incoming.connection;
  incoming.turn = connection.turn();
  connection.HandToWorkers([incoming = std::move(incoming), serve]() mutable {
    // A producer without acknowledgements may close its connection behind its last request.
    const bool is_awaited = incoming.header.key == ProduceRequest::kKey ||
                            incoming.gone == nullptr || !incoming.gone->cancelled();
    if (is_awaited) return serve(std::move(incoming));
    incoming.done(Reply{.close = "its client has gone"});
  });
}

/// The shard reads a request only as far as that is cheap.
template <class Request, void (*kHandle)(Call<Request>)>
void Serve(Incoming incoming) {
  const HandlerContext& shared = incoming.shared;
  if (kStaysOnShard<Request> || shared.options.workers == nullptr) {
    return ReadAndServe<Request, kHandle>(std::move(incoming));
  }
  if (incoming.frame_bytes <= CheapFrameBytes<Request>(shared.broker)) {
    Reader attempt = incoming.body;
    attempt.LimitElements(kCheapElements);
    Request request;
    attempt.ReadMessage(request);
    if (attempt.ok()) return ServeRead<Request, kHandle>(std::move(incoming), std::move(request));
  }
  ServeOnWorkers(std::move(incoming), &ReadAndServe<Request, kHandle>);
}

struct Versions {
  int16_t min = 0;
  int16_t max = 0;
  int16_t advertised_min = kNoVersion;  // unless it is min
  bool parks = false;
};

template <class Request, void (*kHandle)(Call<Request>)>
Api Row(const char* name, Versions versions, Ordering ordering = Ordering::kExclusive) {
  return {.key = Request::kKey,
          .name = name,
          .min_version = versions.min,
          .max_version = versions.max,
          .advertised_min = std::min(versions.min, versions.advertised_min),
          .flexible_since = Request::kFlexibleSince,
          .parks = versions.parks,
          .ordering = ordering,
          .serve = &Serve<Request, kHandle>};
}

/// Keys below 29.
std::vector<Api> LowerRows() {
  using enum Ordering;
  return {
      // librdkafka before 2.11 turns compression off where Produce does not begin at 0.
      Row<ProduceRequest, HandleProduce>("Produce", {.min = 3, .max = 13, .advertised_min = 0},
                                         kProduce),
      Row<FetchRequest, HandleFetch>("Fetch", {.min = 4, .max = 18}, kPoll),
      Row<ListOffsetsRequest, HandleListOffsets>("ListOffsets", {.min = 1, .max = 11}, kRead),
      Row<MetadataRequest, HandleMetadata>("Metadata", {.min = 0, .max = 13}, kLookup),
      Row<OffsetCommitRequest, HandleOffsetCommit>("OffsetCommit", {.min = 1, .max = 10}, kCommit),
      Row<OffsetFetchRequest, HandleOffsetFetch>("OffsetFetch", {.min = 1, .max = 10}, kRead),
      Row<FindCoordinatorRequest, HandleFindCoordinator>("FindCoordinator", {.min = 0, .max = 6},
                                                         kLookup),
      Row<JoinGroupRequest, HandleJoinGroup>("JoinGroup", {.min = 0, .max = 9, .parks = true},
                                             kJoin),
      Row<HeartbeatRequest, HandleHeartbeat>("Heartbeat", {.min = 0, .max = 4}),
      Row<LeaveGroupRequest, HandleLeaveGroup>("LeaveGroup", {.min = 0, .max = 5}),
      Row<SyncGroupRequest, HandleSyncGroup>("SyncGroup", {.min = 0, .max = 5, .parks = true},
                                             kJoin),
      Row<DescribeGroupsRequest, HandleDescribeGroups>("DescribeGroups", {.min = 0, .max = 6}),
      Row<ListGroupsRequest, HandleListGroups>("ListGroups", {.min = 0, .max = 5}),
      Row<SaslHandshakeRequest, HandleSaslHandshake>("SaslHandshake", {.min = 0, .max = 1}),
      Row<ApiVersionsRequest, HandleApiVersions>("ApiVersions", {.min = 0, .max = 5}, kRead),
      Row<CreateTopicsRequest, HandleCreateTopics>("CreateTopics", {.min = 0, .max = 7}),
      Row<DeleteTopicsRequest, HandleDeleteTopics>("DeleteTopics", {.min = 0, .max = 6}),
      Row<DeleteRecordsRequest, HandleDeleteRecords>("DeleteRecords", {.min = 0, .max = 2}),
      Row<InitProducerIdRequest, HandleInitProducerId>("InitProducerId", {.min = 0, .max = 5}),
      Row<OffsetForLeaderEpochRequest, HandleOffsetForLeaderEpoch>("OffsetForLeaderEpoch",
                                                                   {.min = 2, .max = 4}, kRead),
      Row<AddPartitionsToTxnRequest, HandleAddPartitionsToTxn>("AddPartitionsToTxn",
                                                               {.min = 0, .max = 3}),
      Row<AddOffsetsToTxnRequest, HandleAddOffsetsToTxn>("AddOffsetsToTxn", {.min = 0, .max = 4}),
      Row<EndTxnRequest, HandleEndTxn>("EndTxn", {.min = 0, .max = 5}),
      Row<WriteTxnMarkersRequest, HandleWriteTxnMarkers>("WriteTxnMarkers", {.min = 1, .max = 2}),
      Row<TxnOffsetCommitRequest, HandleTxnOffsetCommit>("TxnOffsetCommit", {.min = 0, .max = 6}),
  };
}

std::vector<Api> UpperRows() {
  return {
      Row<DescribeAclsRequest, HandleDescribeAcls>("DescribeAcls", {.min = 0, .max = 3}),
      Row<CreateAclsRequest, HandleCreateAcls>("CreateAcls", {.min = 0, .max = 3}),
      Row<DeleteAclsRequest, HandleDeleteAcls>("DeleteAcls", {.min = 0, .max = 3}),
      Row<DescribeConfigsRequest, HandleDescribeConfigs>("DescribeConfigs", {.min = 0, .max = 4}),
      Row<AlterConfigsRequest, HandleAlterConfigs>("AlterConfigs", {.min = 0, .max = 2}),
      Row<AlterReplicaLogDirsRequest, HandleAlterReplicaLogDirs>("AlterReplicaLogDirs",
                                                                 {.min = 0, .max = 2}),
      Row<DescribeLogDirsRequest, HandleDescribeLogDirs>("DescribeLogDirs", {.min = 0, .max = 5}),
      Row<SaslAuthenticateRequest, HandleSaslAuthenticate>("SaslAuthenticate",
                                                           {.min = 0, .max = 2}),
      Row<CreatePartitionsRequest, HandleCreatePartitions>("CreatePartitions",
                                                           {.min = 0, .max = 3}),
      Row<DeleteGroupsRequest, HandleDeleteGroups>("DeleteGroups", {.min = 0, .max = 3}),
      Row<ElectLeadersRequest, HandleElectLeaders>("ElectLeaders", {.min = 0, .max = 2}),
      Row<IncrementalAlterConfigsRequest, HandleIncrementalAlterConfigs>("IncrementalAlterConfigs",
                                                                         {.min = 0, .max = 1}),
      Row<AlterPartitionReassignmentsRequest, HandleAlterPartitionReassignments>(
          "AlterPartitionReassignments", {.min = 0, .max = 1}),
      Row<ListPartitionReassignmentsRequest, HandleListPartitionReassignments>(
          "ListPartitionReassignments", {.min = 0, .max = 0}),
      Row<OffsetDeleteRequest, HandleOffsetDelete>("OffsetDelete", {.min = 0, .max = 0}),
      Row<DescribeClientQuotasRequest, HandleDescribeClientQuotas>("DescribeClientQuotas",
                                                                   {.min = 0, .max = 1}),
      Row<AlterClientQuotasRequest, HandleAlterClientQuotas>("AlterClientQuotas",
                                                             {.min = 0, .max = 1}),
      Row<DescribeUserScramCredentialsRequest, HandleDescribeUserScramCredentials>(
          "DescribeUserScramCredentials", {.min = 0, .max = 0}),
      Row<AlterUserScramCredentialsRequest, HandleAlterUserScramCredentials>(
          "AlterUserScramCredentials", {.min = 0, .max = 0}),
      Row<DescribeQuorumRequest, HandleDescribeQuorum>("DescribeQuorum", {.min = 0, .max = 2}),
      Row<DescribeClusterRequest, HandleDescribeCluster>("DescribeCluster", {.min = 0, .max = 2}),
      Row<DescribeProducersRequest, HandleDescribeProducers>("DescribeProducers",
                                                             {.min = 0, .max = 0}),
      Row<DescribeTransactionsRequest, HandleDescribeTransactions>("DescribeTransactions",
                                                                   {.min = 0, .max = 0}),
      Row<ListTransactionsRequest, HandleListTransactions>("ListTransactions",
                                                           {.min = 0, .max = 2}),
      Row<ConsumerGroupHeartbeatRequest, HandleConsumerGroupHeartbeat>("ConsumerGroupHeartbeat",
                                                                       {.min = 0, .max = 1}),
      Row<ConsumerGroupDescribeRequest, HandleConsumerGroupDescribe>("ConsumerGroupDescribe",
                                                                     {.min = 0, .max = 1}),
      Row<ListConfigResourcesRequest, HandleListConfigResources>("ListConfigResources",
                                                                 {.min = 0, .max = 1}),
      Row<DescribeTopicPartitionsRequest, HandleDescribeTopicPartitions>("DescribeTopicPartitions",
                                                                         {.min = 0, .max = 0}),
  };
}

std::vector<Api> ShareGroupRows() {
  return {
      Row<ShareGroupHeartbeatRequest, HandleShareGroupHeartbeat>("ShareGroupHeartbeat",
                                                                 {.min = 1, .max = 1}),
      Row<ShareGroupDescribeRequest, HandleShareGroupDescribe>("ShareGroupDescribe",
                                                               {.min = 1, .max = 1}),
      Row<ShareFetchRequest, HandleShareFetch>("ShareFetch", {.min = 1, .max = 2}, Ordering::kPoll),
      Row<ShareAcknowledgeRequest, HandleShareAcknowledge>("ShareAcknowledge", {.min = 1, .max = 2},
                                                           Ordering::kRead),
      Row<DescribeShareGroupOffsetsRequest, HandleDescribeShareGroupOffsets>(
          "DescribeShareGroupOffsets", {.min = 0, .max = 1}),
      Row<AlterShareGroupOffsetsRequest, HandleAlterShareGroupOffsets>("AlterShareGroupOffsets",
                                                                       {.min = 0, .max = 0}),
      Row<DeleteShareGroupOffsetsRequest, HandleDeleteShareGroupOffsets>("DeleteShareGroupOffsets",
                                                                         {.min = 0, .max = 0}),
  };
}

}  // namespace

const std::vector<Api>& Apis() {
  static const std::vector<Api> table = [] {
    std::vector<Api> rows = LowerRows();
    for (const Api& row : UpperRows()) rows.push_back(row);
    for (const Api& row : ShareGroupRows()) rows.push_back(row);
    return rows;
  }();
  return table;
}

const Api* FindApi(int16_t key) {
  const std::vector<Api>& table = Apis();
  const auto found = std::lower_bound(table.begin(), table.end(), key,
                                      [](const Api& api, int16_t k) { return api.key < k; });
  return found == table.end() || found->key != key ? nullptr : &*found;
}

Ordering OrderingOf(std::string_view frame) {
  const Api* api =
      frame.size() < sizeof(int16_t) ? nullptr : FindApi(LoadBig<int16_t>(frame.data()));
  return api == nullptr ? Ordering::kExclusive : api->ordering;
}

ApiVersionsResponse AdvertisedVersions() {
  ApiVersionsResponse response;
  for (const Api& api : Apis()) {
    response.api_keys.push_back({api.key, api.advertised_min, api.max_version});
  }
  return response;
}

}  // namespace jangada::server::kafka
