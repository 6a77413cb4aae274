#include "client/wire/wire.h"

#include <utility>

#include "client/rpc/channels.h"
#include "client/wire/conversions.h"

namespace jangada::client {

void Wire::UseAsGateway(const std::string& node) { channels_.AddGateway(node); }

void Wire::InitProducer(const std::string& node, int64_t timeout_ms, Done<ProducerIdentity> done) {
  const auto convert = [](const v1::InitProducerResponse& response) {
    return ProducerIdentity{response.producer_id(),
                            static_cast<int16_t>(response.producer_epoch())};
  };
  channels_.Start<v1::InitProducerResponse>({node, timeout_ms}, v1::InitProducerRequest(), convert,
                                            std::move(done));
}

void Wire::Fetch(const std::string& node, const FetchQuery& query, int64_t timeout_ms,
                 Done<Fetched> done) {
  v1::FetchRequest request;
  request.set_topic(query.where.topic);
  request.set_partition(query.where.partition);
  request.set_topic_id(query.topic_id);
  request.set_cluster_id(query.cluster_id);
  request.set_offset(query.offset);
  request.set_max_bytes(query.max_bytes);
  request.set_min_bytes(query.max_wait_ms > 0 ? 1 : 0);
  request.set_max_wait_ms(static_cast<int32_t>(query.max_wait_ms));
  request.set_isolation(ToProto(query.isolation));
  request.set_format(v1::RECORD_FORMAT_BATCHES);
  const CallTarget target{.node = node,
                          .timeout_ms = timeout_ms,
                          .may_forward = channels_.IsGateway(node),
                          .cancellation = query.cancellation};
  channels_.Start<v1::FetchResponse>(target, std::move(request), ToFetched, std::move(done));
}

void Wire::ListOffset(const std::string& node, const OffsetQuery& query, Isolation isolation,
                      int64_t timeout_ms, Done<OffsetAnswer> done) {
  const auto convert = [](const v1::ListOffsetsResponse& response) -> Reply<OffsetAnswer> {
    const auto answers = ToOffsets(response, 1);
    if (!answers.ok()) return answers.failure();
    return answers.value().front();
  };
  channels_.Start<v1::ListOffsetsResponse>({node, timeout_ms}, ToRequest({query}, isolation),
                                           convert, std::move(done));
}

void Wire::FetchOffsets(const std::string& node, const std::string& group,
                        const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
                        Done<std::vector<GroupOffset>> done) {
  v1::FetchOffsetsRequest request;
  request.set_group(group);
  for (const TopicPartition& where : partitions) {
    v1::PartitionId& asked = *request.add_partitions();
    asked.set_topic(where.topic);
    asked.set_partition(where.partition);
  }
  const auto convert = [](const v1::FetchOffsetsResponse& response) {
    std::vector<GroupOffset> offsets;
    for (const v1::GroupOffset& one : response.offsets()) offsets.push_back(FromProto(one));
    return offsets;
  };
  channels_.Start<v1::FetchOffsetsResponse>({node, timeout_ms}, std::move(request), convert,
                                            std::move(done));
}

void Wire::DescribeTopic(const std::string& node, const std::string& name, int64_t timeout_ms,
                         Done<TopicsView> done) {
  v1::DescribeTopicsRequest request;
  request.add_names(name);
  const auto convert = [](const v1::DescribeTopicsResponse& response) { return ToView(response); };
  channels_.Start<v1::DescribeTopicsResponse>({node, timeout_ms}, std::move(request), convert,
                                              std::move(done));
}

}  // namespace jangada::client
