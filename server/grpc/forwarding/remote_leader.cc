#include "server/grpc/forwarding/remote_leader.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/forward.h"

namespace jangada::server::grpc_api::remote {
namespace {

Result<FetchResult> FetchResultFrom(v1::FetchResponse response) {
  FetchResult result{.batches = {},
                     .high_watermark = response.high_watermark(),
                     .log_start_offset = response.log_start_offset(),
                     .last_stable_offset = response.last_stable_offset(),
                     .next_offset = response.next_offset(),
                     .topic_id = Uuid::Parse(response.topic_id()).value_or(Uuid())};
  for (auto& bytes : *response.mutable_batches()) {
    TRY_ASSIGN(FetchedBatch batch, FetchedFrom(std::move(bytes)));
    result.batches.push_back(std::move(batch));
  }
  return result;
}

void AppendAt(const std::shared_ptr<Peer>& leader, v1::ProduceRequest produce,
              int64_t expected_offset, const CallScope& scope,
              Callback<Result<ProduceResult>> done) {
  v1::AppendAtRequest forwarded;
  *forwarded.mutable_produce() = std::move(produce);
  forwarded.set_expected_offset(expected_offset);
  Forward<LogAsync, v1::AppendAtRequest, v1::AppendAtResponse>(
      leader, leader->log.async(), &LogAsync::AppendAt, std::move(forwarded), scope,
      [done = std::move(done)](const Result<v1::AppendAtResponse>& response) mutable {
        if (!response.ok()) return done(response.error());
        if (response->appended()) return done(FromProto(response->ack()));
        done(ProduceResult{.other_end = response->end_offset()});
      });
}

Result<ListedOffset> ListedFrom(const Result<v1::ListOffsetsResponse>& response, int queries,
                                int index) {
  if (!response.ok()) return response.error();
  if (response->answers_size() != queries) {
    return Error{ErrorCode::kInternal,
                 "The partition's leader returned the wrong number of offsets."};
  }
  const auto& answer = response->answers(index);
  if (answer.has_error()) return ErrorFromDetail(answer.error());
  return ListedOffset{.offset = answer.offset(),
                      .timestamp_ms = answer.timestamp_ms(),
                      .leader_epoch = answer.leader_epoch(),
                      .last_stable_offset = answer.last_stable_offset(),
                      .records_end_offset = answer.records_end_offset(),
                      .deleted_records_end_offset = answer.deleted_records_end_offset()};
}

}  // namespace

Error ErrorFromDetail(const v1::ErrorDetail& detail) {
  v1::RpcStatus rich;
  CHECK(rich.add_details()->PackFrom(detail));
  return ErrorFrom(
      grpc::Status(grpc::StatusCode::UNKNOWN, detail.message(), rich.SerializeAsString()));
}

v1::ProduceRequest ToForward(const ProduceRequest& request, int64_t timeout_us) {
  v1::ProduceRequest forwarded;
  forwarded.set_topic(request.where.topic);
  forwarded.set_partition(request.where.partition);
  forwarded.set_batch(request.batch.data(), request.batch.size());
  if (request.transaction) forwarded.set_transactional_id(request.transaction->transactional_id);
  forwarded.set_timeout_ms(static_cast<int32_t>(std::max<int64_t>(1, timeout_us / 1000)));
  return forwarded;
}

void Produce(const std::shared_ptr<Peer>& leader, const ProduceRequest& request,
             const CallScope& scope, Callback<Result<ProduceResult>> done) {
  v1::ProduceRequest forwarded = ToForward(request, scope.MicrosLeft());
  if (request.expected_offset) {
    return AppendAt(leader, std::move(forwarded), *request.expected_offset, scope, std::move(done));
  }
  Forward<LogAsync, v1::ProduceRequest, v1::ProduceResponse>(
      leader, leader->log.async(), &LogAsync::Produce, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::ProduceResponse> response) mutable {
        if (!response.ok()) return done(response.error());
        done(FromProto(*response));
      });
}

void Fetch(const std::shared_ptr<Peer>& leader, const FetchRequest& request,
           v1::Isolation isolation, const CallScope& scope, Callback<Result<FetchResult>> done) {
  v1::FetchRequest forwarded;
  forwarded.set_topic(request.where.topic);
  forwarded.set_partition(request.where.partition);
  if (!request.topic_id.IsZero()) forwarded.set_topic_id(request.topic_id.ToString());
  forwarded.set_offset(request.offset);
  forwarded.set_max_bytes(static_cast<int32_t>(request.max_bytes));
  forwarded.set_min_bytes(static_cast<int32_t>(request.min_bytes));
  forwarded.set_max_wait_ms(static_cast<int32_t>(request.max_wait_us / 1000));
  forwarded.set_format(v1::RECORD_FORMAT_BATCHES);
  forwarded.set_isolation(isolation);
  Forward<LogAsync, v1::FetchRequest, v1::FetchResponse>(
      leader, leader->log.async(), &LogAsync::Fetch, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::FetchResponse> response) mutable {
        if (!response.ok()) return done(response.error());
        done(FetchResultFrom(*std::move(response)));
      });
}

void ListOffset(const std::shared_ptr<Peer>& leader, const TopicPartition& where,
                int64_t timestamp_ms, v1::Isolation isolation, const CallScope& scope,
                Callback<Result<ListedOffset>> done) {
  v1::ListOffsetsRequest forwarded;
  forwarded.set_isolation(isolation);
  auto* query = forwarded.add_queries();
  query->set_topic(where.topic);
  query->set_partition(where.partition);
  switch (timestamp_ms) {
    case kEarliestOffset: query->set_at(v1::OFFSET_AT_EARLIEST); break;
    case kLatestOffset: query->set_at(v1::OFFSET_AT_LATEST); break;
    case kMaxTimestampOffset: query->set_at(v1::OFFSET_AT_MAX_TIMESTAMP); break;
    default: query->set_timestamp_ms(timestamp_ms);
  }
  Forward<LogAsync, v1::ListOffsetsRequest, v1::ListOffsetsResponse>(
      leader, leader->log.async(), &LogAsync::ListOffsets, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::ListOffsetsResponse> response) mutable {
        done(ListedFrom(response, /*queries=*/1, /*index=*/0));
      });
}

void ListEnds(const std::shared_ptr<Peer>& leader, const std::vector<TopicPartition>& partitions,
              const CallScope& scope, Callback<std::vector<Result<ListedOffset>>> done) {
  v1::ListOffsetsRequest forwarded;
  forwarded.set_isolation(v1::ISOLATION_READ_UNCOMMITTED);
  for (const TopicPartition& where : partitions) {
    for (const v1::OffsetAt at : {v1::OFFSET_AT_EARLIEST, v1::OFFSET_AT_LATEST}) {
      auto* query = forwarded.add_queries();
      query->set_topic(where.topic);
      query->set_partition(where.partition);
      query->set_at(at);
    }
  }
  const int queries = forwarded.queries_size();
  Forward<LogAsync, v1::ListOffsetsRequest, v1::ListOffsetsResponse>(
      leader, leader->log.async(), &LogAsync::ListOffsets, std::move(forwarded), scope,
      [queries, done = std::move(done)](const Result<v1::ListOffsetsResponse>& response) mutable {
        std::vector<Result<ListedOffset>> listed;
        for (int i = 0; i < queries; i += 2) {
          listed.push_back(ListedFrom(response, queries, i));
          listed.push_back(ListedFrom(response, queries, i + 1));
        }
        done(std::move(listed));
      });
}

void DeleteRecords(const std::shared_ptr<Peer>& leader, const TopicPartition& where, int64_t offset,
                   const CallScope& scope, Callback<Result<int64_t>> done) {
  v1::DeleteRecordsRequest forwarded;
  forwarded.set_topic(where.topic);
  forwarded.set_partition(where.partition);
  forwarded.set_before_offset(offset);
  Forward<AdminAsync, v1::DeleteRecordsRequest, v1::DeleteRecordsResponse>(
      leader, leader->admin.async(), &AdminAsync::DeleteRecords, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::DeleteRecordsResponse> response) mutable {
        if (!response.ok()) return done(response.error());
        done(response->log_start_offset());
      });
}

void Compact(const std::shared_ptr<Peer>& leader, const TopicPartition& where,
             const CallScope& scope, Callback<Result<int64_t>> done) {
  v1::CompactTopicRequest forwarded;
  forwarded.set_topic(where.topic);
  forwarded.add_partitions(where.partition);
  Forward<AdminAsync, v1::CompactTopicRequest, v1::CompactTopicResponse>(
      leader, leader->admin.async(), &AdminAsync::CompactTopic, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::CompactTopicResponse> response) mutable {
        if (!response.ok()) return done(response.error());
        if (response->partitions_size() == 1) return done(response->partitions(0).clean_point());
        done(Error{ErrorCode::kInternal, "The partition's leader returned no clean point."});
      });
}

void TransferLeadership(const std::shared_ptr<Peer>& leader, const TopicPartition& where, NodeId to,
                        const CallScope& scope, Callback<Status> done) {
  v1::TransferLeadershipRequest forwarded;
  forwarded.set_topic(where.topic);
  forwarded.set_partition(where.partition);
  forwarded.set_to_node_id(to.value());
  Forward<AdminAsync, v1::TransferLeadershipRequest, v1::TransferLeadershipResponse>(
      leader, leader->admin.async(), &AdminAsync::TransferLeadership, std::move(forwarded), scope,
      [done = std::move(done)](Result<v1::TransferLeadershipResponse> response) mutable {
        if (!response.ok()) return done(response.error());
        done(Status());
      });
}

}  // namespace jangada::server::grpc_api::remote
