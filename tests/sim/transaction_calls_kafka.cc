// The calls of a transactional producer in frames of Kafka's protocol, each in one of the versions
// that mean what the request says.
#include <string>
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "tests/sim/kafka_call.h"
#include "tests/sim/transaction_calls.h"

namespace jangada::sim {
namespace {

namespace kafka = server::kafka;
using kafka::Code;
using server::ProduceResult;
using server::ProducerIdentity;

struct Versions {
  uint64_t lowest = 0;
  uint64_t highest = 0;
  /// A node that stands still may serve the request when nobody waits for it any more. The older
  /// protocol cannot tell such a request from one of the next transaction.
  bool may_be_late = false;
};

constexpr Versions kInit{3, 5};  // those that can name the producer's identity
constexpr Versions kAddPartitions{0, 3};
constexpr Versions kAddOffsets{0, 4};
constexpr Versions kOlderProduce{3, 11};
constexpr Versions kProduceV2{12, 12, true};
constexpr Versions kOlderOffsets{3, 4};  // those that name the member
constexpr Versions kOffsetsV2{5, 5, true};
constexpr Versions kOlderEnd{0, 4};
constexpr Versions kEndV2{5, 5, true};
constexpr int16_t kAcksOfAll = -1;

/// What a client takes the code for: whether the request surely was not carried out, above all.
ErrorCode ErrorCodeOf(Code code) {
  switch (code) {
    case Code::kNotLeaderOrFollower:
    case Code::kNotCoordinator: return ErrorCode::kNotLeader;
    case Code::kNotEnoughReplicas:
    case Code::kCoordinatorLoadInProgress:
    case Code::kConcurrentTransactions: return ErrorCode::kThrottled;
    case Code::kKafkaStorageError: return ErrorCode::kDiskFull;
    case Code::kUnknownTopicOrPartition: return ErrorCode::kUnknownTopic;
    case Code::kCoordinatorNotAvailable:
    case Code::kRequestTimedOut: return ErrorCode::kTimeout;
    case Code::kOutOfOrderSequence: return ErrorCode::kOutOfOrderSequence;
    case Code::kInvalidProducerIdMapping: return ErrorCode::kUnknownProducer;
    case Code::kInvalidProducerEpoch:
    case Code::kProducerFenced: return ErrorCode::kProducerFenced;
    case Code::kInvalidTxnState:
    case Code::kTransactionAbortable: return ErrorCode::kInvalidTransactionState;
    case Code::kIllegalGeneration:
    case Code::kUnknownMemberId: return ErrorCode::kFailedPrecondition;
    default: return ErrorCode::kInternal;
  }
}

template <class T>
Result<T> ResultOf(Code code, T value) {
  if (code == Code::kNone) return value;
  return Error{ErrorCodeOf(code), "Kafka's code " + std::to_string(static_cast<int>(code))};
}

Result<Unit> OfFirstPartition(const auto& topics) {
  return ResultOf(topics.at(0).partitions.at(0).error_code, Unit());
}

class KafkaCalls final : public TransactionCalls {
 public:
  KafkaCalls(ClientContext& context, Random random) : context_(context), random_(random) {}

  void Send(NodeId to, const server::InitTransactions& request,
            Done<ProducerIdentity> done) override {
    const ProducerIdentity current = request.current.value_or(ProducerIdentity{-1, -1});
    const kafka::InitProducerIdRequest frame{
        .transactional_id = request.transactional_id,
        .transaction_timeout_ms = static_cast<int32_t>(request.timeout_ms),
        .producer_id = current.producer_id,
        .producer_epoch = current.epoch};
    Ask(to, kInit, frame, std::move(done), [](const kafka::InitProducerIdResponse& answer) {
      return ResultOf(answer.error_code,
                      ProducerIdentity{answer.producer_id, answer.producer_epoch});
    });
  }

  void Send(NodeId to, const server::AddToTransaction& request, Done<Unit> done) override {
    const auto [producer_id, epoch] = request.producer;
    if (request.group) {
      const kafka::AddOffsetsToTxnRequest frame{request.transactional_id, producer_id, epoch,
                                                *request.group};
      return Ask(to, kAddOffsets, frame, std::move(done),
                 [](const auto& answer) { return ResultOf(answer.error_code, Unit()); });
    }
    kafka::AddPartitionsToTxnRequest frame{request.transactional_id, producer_id, epoch, {}};
    for (const server::TopicPartition& where : request.partitions) {
      if (frame.topics.empty() || frame.topics.back().name != where.topic) {
        frame.topics.push_back({where.topic, {}});
      }
      frame.topics.back().partitions.push_back(where.partition);
    }
    Ask(to, kAddPartitions, frame, std::move(done),
        [](const auto& answer) { return OfFirstPartition(answer.topics); });
  }

  void Send(NodeId to, const server::ProduceRequest& request, Done<ProduceResult> done) override {
    const server::InTransaction transaction = request.transaction.value_or(server::InTransaction());
    kafka::ProduceRequest frame;
    frame.transactional_id = transaction.transactional_id;
    frame.acks = kAcksOfAll;
    frame.timeout_ms = static_cast<int32_t>(request.timeout_us / 1000);
    kafka::ProduceRequest::Partition partition;
    partition.index = request.where.partition;
    partition.records = kafka::Records{{request.batch}};
    frame.topics = {{.name = request.where.topic, .partitions = {partition}}};
    Ask(to, transaction.adds ? kProduceV2 : kOlderProduce, frame, std::move(done),
        [](const kafka::ProduceResponse& response) {
          const auto& answer = response.topics.at(0).partitions.at(0);
          return ResultOf(answer.error_code, ProduceResult{.base_offset = answer.base_offset});
        });
  }

  void Send(NodeId to, const server::StageOffsets& request, Done<Unit> done) override {
    const server::OffsetToCommit& offset = request.commit.offsets.at(0);
    kafka::TxnOffsetCommitRequest frame;
    frame.transactional_id = request.transaction.transactional_id;
    frame.group_id = request.commit.member.group;
    frame.producer_id = request.producer.producer_id;
    frame.producer_epoch = request.producer.epoch;
    frame.generation_id = request.commit.member.generation;
    frame.member_id = request.commit.member.member_id;
    frame.topics = {{offset.where.topic,
                     {{.index = offset.where.partition,
                       .committed_offset = offset.offset,
                       .committed_metadata = offset.metadata}}}};
    Ask(to, request.transaction.adds ? kOffsetsV2 : kOlderOffsets, frame, std::move(done),
        [](const auto& answer) { return OfFirstPartition(answer.topics); });
  }

  void Send(NodeId to, const server::EndTransaction& request,
            Done<ProducerIdentity> done) override {
    const kafka::EndTxnRequest frame{request.transactional_id, request.producer.producer_id,
                                     request.producer.epoch, request.commit};
    Ask(to, request.raises_epoch ? kEndV2 : kOlderEnd, frame, std::move(done),
        [request](const kafka::EndTxnResponse& answer) {
          const ProducerIdentity next{answer.producer_id, answer.producer_epoch};
          return ResultOf(answer.error_code, request.raises_epoch ? next : request.producer);
        });
  }

 private:
  /// `read` makes the result of the response.
  template <class Request, class T, class Read>
  void Ask(NodeId to, const Versions& versions, const Request& frame, Done<T> done, Read read) {
    AskKafka<Request>(
        context_.client_network, to, context_.swarm.transactions.call_timeout_us, "transactor",
        static_cast<int16_t>(random_.Between(versions.lowest, versions.highest)), frame,
        [done = std::move(done), read](const Result<typename Request::Response>& response) {
          done(response.ok() ? read(*response) : Result<T>(response.error()));
        },
        versions.may_be_late);
  }

  ClientContext& context_;
  Random random_;
};

}  // namespace

std::unique_ptr<TransactionCalls> MakeKafkaCalls(ClientContext& context, Random random) {
  return std::make_unique<KafkaCalls>(context, random);
}

}  // namespace jangada::sim
