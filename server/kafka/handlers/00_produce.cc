// Produce, key 0, v3 to v13 (0 to 2 are told and refused: see apis.cc). One batch for each
// partition, handed to the log as it came. acks=1 and all mean the same: a majority has synced it;
// acks=0 is not answered, and an error closes the connection, as with Kafka. From v10 on
// NOT_LEADER names the leader. A batch whose predecessor is still to come is refused that way, too
// (sequence_gaps.h), and with a batch that will come again those behind it (produce_order.h).
// In v12 (transactions v2) a batch adds its partition to its transaction; before, key 24 must have.
// From v13 on topics are named by id.
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/throttling.h"
#include "server/kafka/handlers/transaction_codes.h"
#include "server/partition/sequence_errors.h"
#include "server/transactions/requests.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kNoAck = 0;
constexpr int16_t kLeaderAck = 1;
constexpr int16_t kAllAcks = -1;
constexpr int16_t kFirstWithZstd = 7;
constexpr int16_t kFirstWithLeaderHints = 10;
constexpr int16_t kFirstThatAdds = 12;

struct Refusal {
  Code code = Code::kNone;
  std::string message;
};

/// What can be said before the batch reaches its partition, which checks the rest.
std::optional<Refusal> CheckBatch(const std::optional<Records>& records, int16_t version) {
  if (!records || records->size() < storage::kBatchHeaderSize) {
    return Refusal{Code::kInvalidRecord, "a partition's records must be one whole record batch"};
  }
  const std::string_view bytes = records->parts.front().view();
  const storage::BatchHeader header = storage::ReadBatchHeader(bytes).value();
  if (header.magic != 2) {
    return Refusal{Code::kInvalidRecord,
                   "the records have format " + std::to_string(header.magic) +
                       "; only record batches of format 2 (Kafka 0.11 and later) are taken"};
  }
  if (header.batch_length >= 0 && header.size() < bytes.size()) {
    return Refusal{Code::kInvalidRecord, "a partition's records must be exactly one batch"};
  }
  if (header.compression() == storage::Compression::kZstd && version < kFirstWithZstd) {
    return Refusal{Code::kUnsupportedCompressionType,
                   "zstd needs Produce in version 7 or later; use a newer client"};
  }
  return std::nullopt;
}

/// The cache keeps a batch for long, and with a slice all of its request: that of a quiet partition
/// would keep those of busy ones.
Bytes ToKeep(Bytes batch, size_t frame_bytes) {
  return batch.size() >= frame_bytes / 2 ? std::move(batch) : Bytes::Copy(batch.view());
}

/// Whether clients send a batch again that is refused so.
bool ComesAgain(ErrorCode code) {
  switch (code) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kUnavailable:
    case ErrorCode::kThrottled:
    case ErrorCode::kDiskFull:
    case ErrorCode::kIoError:
    case ErrorCode::kDataCorrupt:
    case ErrorCode::kCorruptRecord:
    case ErrorCode::kNotFound:
    case ErrorCode::kUnknownTopic:
    case ErrorCode::kShuttingDown:
    case ErrorCode::kTimeout: return true;
    default: return false;
  }
}

class ProduceWork : public std::enable_shared_from_this<ProduceWork> {
 public:
  explicit ProduceWork(Call<ProduceRequest> call) : call_(std::move(call)) {}

  void Start() {
    const ProduceRequest& request = call_.request;
    response_.topics.resize(request.topics.size());
    size_t partitions = 0;
    for (size_t t = 0; t < request.topics.size(); ++t) {
      response_.topics[t].name = request.topics[t].name;
      response_.topics[t].id = request.topics[t].id;
      response_.topics[t].partitions.resize(request.topics[t].partitions.size());
      partitions += request.topics[t].partitions.size();
    }
    parts_.resize(partitions);
    left_ = static_cast<int>(partitions) + 1;  // nothing is answered before all were handed over
    Part* part = parts_.data();
    for (size_t t = 0; t < request.topics.size(); ++t) {
      for (size_t p = 0; p < request.topics[t].partitions.size(); ++p, ++part) {
        part->asked = &call_.request.topics[t].partitions[p];
        part->answer = &response_.topics[t].partitions[p];
        part->where = {request.topics[t].name, part->asked->index};
        ProduceOne(*part);
      }
    }
    DoneOne();
  }

 private:
  /// What one partition is asked, and what becomes of it.
  struct Part {
    ProduceRequest::Partition* asked = nullptr;
    ProduceResponse::Partition* answer = nullptr;
    TopicPartition where;
    SequenceGaps::Batch batch;
    bool transactional = false;
    ProduceOrder::Place place;
    std::vector<int32_t> mistimed;      // the records that are refused for their timestamps
    std::vector<int32_t> keyless;       // those that a compacted topic refuses
    std::vector<int32_t> due_too_late;  // the jobs that retention would delete before they are due
  };

  void ProduceOne(Part& part) {
    part.answer->index = part.asked->index;
    const int16_t acks = call_.request.acks;
    if (acks != kNoAck && acks != kLeaderAck && acks != kAllAcks) {
      return Refuse(part, {Code::kInvalidRequiredAcks, "acks must be 0, 1 or -1 (all)"});
    }
    if (const auto refusal = CheckBatch(part.asked->records, call_.version())) {
      return Refuse(part, *refusal);
    }
    // Each partition takes a copy of the id.
    if (const auto& id = call_.request.transactional_id;
        id && id->size() > kMaxTransactionalIdBytes) {
      return Refuse(part,
                    {Code::kInvalidRequest, "the transactional id is longer than 1,024 bytes"});
    }
    Bytes& bytes = part.asked->records->parts.front();
    const auto header = storage::ReadBatchHeader(bytes.view()).value();
    part.batch = {header.producer_id, header.producer_epoch, header.base_sequence};
    part.transactional = header.transactional();
    // Nothing comes again of what is not answered: to refuse more than one would only lose more.
    if (acks != kNoAck && call_.order() != nullptr) part.place = call_.order()->Enter(part.where);
    const auto self = shared_from_this();
    call_.broker().Produce(
        {.where = part.where,
         .batch = ToKeep(std::move(bytes), call_.frame_bytes()),
         .timeout_us = TimeoutUs(call_.request.timeout_ms),
         .abandoned = part.place.abandoned(),
         .mistimed = std::shared_ptr<std::vector<int32_t>>(self, &part.mistimed),
         .transaction = TransactionOf(part),
         .keyless = std::shared_ptr<std::vector<int32_t>>(self, &part.keyless),
         .caller = caller_,
         .due_too_late = std::shared_ptr<std::vector<int32_t>>(self, &part.due_too_late)},
        [self, &part](const Result<ProduceResult>& result) { self->OnProduced(part, result); });
  }

  /// The guard has authorized the id unless it is empty.
  std::optional<InTransaction> TransactionOf(const Part& part) const {
    const std::optional<std::string>& id = call_.request.transactional_id;
    if (!part.transactional || !id || id->empty()) return std::nullopt;
    return InTransaction{.transactional_id = *id, .adds = call_.version() >= kFirstThatAdds};
  }

  Code CodeFor(const Part& part, const Result<ProduceResult>& result) const {
    if (result.ok()) return Code::kNone;
    if (result.error().code == ErrorCode::kFailedPrecondition) return Code::kPolicyViolation;
    return part.transactional ? ReportTransactionError(call_, result.error())
                              : CodeOf(result.error().code);
  }

  void OnProduced(Part& part, const Result<ProduceResult>& result) {
    HandlerContext& shared = call_.shared();
    // After UNKNOWN_PRODUCER_ID clients take a new epoch, in a transaction after its abort.
    // librdkafka takes OUT_OF_ORDER_SEQUENCE_NUMBER for fatal.
    if (!result.ok() && result.error().code == kSequenceReused) {
      return RefuseUnknownProducer(part, result.error().message);
    }
    // Kafka's answer. It is no gap, so it must not be hidden behind a "not written".
    if (!result.ok() && result.error().code == kSequenceUnverifiable) {
      return RefuseWithLogStart(part, {Code::kOutOfOrderSequence, result.error().message});
    }
    if (!result.ok() && ComesAgain(result.error().code)) part.place.Refuse();
    const Code code = shared.sequence_gaps.CodeFor(
        part.where.topic, part.where.partition, part.batch, CodeFor(part, result), shared.NowUs());
    if (code == Code::kUnknownProducerId)
      return RefuseUnknownProducer(part, result.error().message);
    if (!part.mistimed.empty()) return RefuseMistimed(part, result.error().message);
    if (!part.keyless.empty()) {
      return RefuseInvalid(part, part.keyless, "it has no key, which a compacted topic needs",
                           result.error().message);
    }
    if (!part.due_too_late.empty()) {
      return RefuseInvalid(part, part.due_too_late,
                           "its jangada-deliver-at is too late for the topic's retention.ms",
                           result.error().message);
    }
    if (code == Code::kOutOfOrderSequence || code == Code::kInvalidProducerEpoch ||
        code == Code::kInvalidRecord) {
      return RefuseWithLogStart(part, {code, result.error().message});
    }
    if (!result.ok()) return Refuse(part, {code, result.error().message});
    // The log knows the batches of an idempotent producer when they come again.
    if (part.place.IsOvertaken() && part.batch.producer_id < 0) {
      return Refuse(part, {Code::kRequestTimedOut,
                           "the batch before this one was not acknowledged in time: send both "
                           "again, in order"});
    }
    part.answer->base_offset = result->base_offset;
    part.answer->log_append_time_ms = result->log_append_time_ms;
    part.answer->log_start_offset = result->log_start_offset;
    DoneOne();
  }

  /// Java's client takes a new epoch only if it is told where the log begins; else it repeats the
  /// batch as it was until its time is up.
  void RefuseUnknownProducer(Part& part, std::string message) {
    call_.broker().ListOffset(part.where, kEarliestOffset,
                              [self = shared_from_this(), &part, message = std::move(message)](
                                  const Result<ListedOffset>& start) mutable {
                                if (start.ok()) part.answer->log_start_offset = start->offset;
                                self->Refuse(part, {Code::kUnknownProducerId, std::move(message)});
                              });
  }

  void RefuseMistimed(Part& part, std::string message) {
    for (const int32_t place : part.mistimed) {
      part.answer->record_errors.push_back(
          {.batch_index = place,
           .message = "its timestamp is too far from the leader's clock for this topic"});
    }
    RefuseWithLogStart(part, {Code::kInvalidTimestamp, std::move(message)});
  }

  void RefuseInvalid(Part& part, const std::vector<int32_t>& places, const char* fault,
                     std::string message) {
    for (const int32_t place : places) {
      part.answer->record_errors.push_back({.batch_index = place, .message = fault});
    }
    RefuseWithLogStart(part, {Code::kInvalidRecord, std::move(message)});
  }

  /// By the log's start franz-go tells whether its earlier records were deleted or lost.
  void RefuseWithLogStart(Part& part, Refusal refusal) {
    call_.broker().DescribePartition(
        part.where, [self = shared_from_this(), &part,
                     refusal = std::move(refusal)](const Result<PartitionView>& view) mutable {
          if (view.ok() && view->from_leader)
            part.answer->log_start_offset = view->log_start_offset;
          self->Refuse(part, std::move(refusal));
        });
  }

  void Refuse(Part& part, Refusal refusal) {
    part.answer->error_code = refusal.code;
    part.answer->error_message = std::move(refusal.message);
    failed_ = true;
    DoneOne();
  }

  void DoneOne() {
    if (left_.fetch_sub(1) == 1) call_.Continue([self = shared_from_this()] { self->End(); });
  }

  void End() {
    if (call_.request.acks == kNoAck) {
      if (!failed_) return call_.AnswerNothing();
      return call_.Close(
          "a produce with acks=0 failed, and only closing the connection can report it");
    }
    if (call_.version() >= kFirstWithLeaderHints) NameLeaders();
    std::vector<ProduceOrder::Place> places;
    places.reserve(parts_.size());
    for (Part& part : parts_) places.push_back(std::move(part.place));
    call_.Answer(response_, std::move(places));
  }

  void NameLeaders() {
    for (ProduceResponse::Topic& topic : response_.topics) {
      for (ProduceResponse::Partition& partition : topic.partitions) {
        if (partition.error_code != Code::kNotLeaderOrFollower) continue;
        const auto hint =
            HintFor(call_.broker(), call_.connection(), {topic.name, partition.index});
        if (!hint) continue;
        partition.current_leader = hint->leader;
        AddEndpoint(hint->endpoint, &response_.node_endpoints);
      }
    }
  }

  Call<ProduceRequest> call_;
  const CallerKey caller_ = call_.connection().turn();
  ProduceResponse response_;  // each partition's part is written by its own completion
  std::vector<Part> parts_;   // likewise
  std::atomic<bool> failed_ = false;
  std::atomic<int> left_ = 0;
};

}  // namespace

void HandleProduce(Call<ProduceRequest> call) {
  ApplyQuota(call);
  std::make_shared<ProduceWork>(std::move(call))->Start();
}

}  // namespace jangada::server::kafka
