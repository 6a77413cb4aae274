#include "jangada/conditional_writer.h"

#include <limits>
#include <string>

#include "base/invalid.h"
#include "client/routing/ask.h"
#include "jangada/v1/log.pb.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client {
namespace {

Result<std::string> ConditionalBatch(const std::vector<Record>& records, int64_t producer_id,
                                     int32_t sequence, int64_t now_ms) {
  storage::BatchBuilder builder;
  builder.SetProducer(producer_id, 0, sequence);
  for (Record record : records) {
    if (record.timestamp_ms == 0) record.timestamp_ms = now_ms;
    builder.Add(record);
  }
  return std::move(builder).Finish();
}

}  // namespace

Result<AppendOutcome> ConditionalWriter::AppendAt(int64_t expected_offset,
                                                  const std::vector<Record>& records,
                                                  int64_t timeout_ms) {
  if (records.empty()) return Invalid("there is no record to append");
  Core& core = client_.core();
  const TimeLeft left(core, timeout_ms);
  const auto count = static_cast<int32_t>(records.size());
  const bool is_new = producer_id_ < 0 || sequence_ > std::numeric_limits<int32_t>::max() - count;
  if (is_new) {
    TRY_ASSIGN(const auto identity, Ask<v1::InitProducerResponse>(core, CallKind::kSlow, left.ms(),
                                                                  v1::InitProducerRequest()));
    producer_id_ = identity.producer_id();
    sequence_ = 0;
  }
  v1::AppendAtRequest request;
  request.set_expected_offset(expected_offset);
  v1::ProduceRequest& produce = *request.mutable_produce();
  produce.set_topic(where_.topic);
  produce.set_partition(where_.partition);
  TRY_ASSIGN(*produce.mutable_batch(),
             ConditionalBatch(records, producer_id_, sequence_, core.loop.WallNowMs()));
  const auto reply = Ask<v1::AppendAtResponse>(core, CallKind::kChange, left.ms(), request);
  if (reply.ok()) {
    if (reply.value().appended()) sequence_ += count;
    return AppendOutcome{reply.value().appended(), reply.value().end_offset()};
  }
  producer_id_ = -1;  // its next sequence number is not known
  if (reply.failure().fate_unknown) return Error{ErrorCode::kTimeout, reply.error().message};
  const ErrorCode code = reply.error().code;
  // The partition has forgotten an idle producer, or was created again.
  const bool is_forgotten =
      code == ErrorCode::kUnknownProducer || code == ErrorCode::kOutOfOrderSequence;
  if (is_forgotten && !is_new) return AppendAt(expected_offset, records, left.ms());
  return reply.error();
}

}  // namespace jangada::client
