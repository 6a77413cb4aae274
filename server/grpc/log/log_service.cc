// The service Log: each call is checked and handed to the forwarding broker. The streams have files
// of their own.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "base/latch.h"
#include "jangada/v1/log.grpc.pb.h"
#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/served_records.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/log/consume_call.h"
#include "server/grpc/log/produce_admission.h"
#include "server/grpc/log/produce_stream.h"
#include "server/grpc/log/quota_pacer.h"
#include "server/grpc/services.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::grpc_api {
namespace {

/// The records of a response; its other fields go into `response`. Plain records end at about
/// kPlainResponseBytes, batches where the fetch ended; next_offset says where.
Result<ServedRecords::Fields> FillFetch(const v1::FetchRequest& request, const FetchResult& result,
                                        v1::FetchResponse* response) {
  const bool as_batches = request.format() == v1::RECORD_FORMAT_BATCHES;
  ServedRecords records(
      as_batches ? v1::FetchResponse::kBatchesFieldNumber : v1::FetchResponse::kRecordsFieldNumber,
      StoredBytes(result));
  int64_t next = request.offset();
  size_t plain_bytes = 0;
  bool is_whole = true;
  for (const FetchedBatch& batch : result.batches) {
    is_whole = plain_bytes < kPlainResponseBytes;
    if (!is_whole) break;
    TRY_ASSIGN(const int64_t end, EndOffsetOf(batch));
    if (end <= request.offset()) continue;
    if (as_batches) {
      records.AddBatch(batch);
      next = end;
      continue;
    }
    TRY_ASSIGN(const Appended appended,
               records.AddPlain(batch, request.offset(), end, kPlainResponseBytes - plain_bytes,
                                RecordLimitOf(request.max_record_bytes())));
    plain_bytes += appended.bytes;
    next = appended.next_offset;
    is_whole = next == end;
    if (!is_whole) break;
  }
  response->set_next_offset(is_whole ? std::max(next, result.next_offset) : next);
  response->set_last_stable_offset(result.last_stable_offset);
  response->set_high_watermark(result.high_watermark);
  response->set_log_start_offset(result.log_start_offset);
  if (!result.topic_id.IsZero()) response->set_topic_id(result.topic_id.ToString());
  return std::move(records).Finish(*FetchBytesOf("max_bytes", request.max_bytes()));
}

/// Takes room for the batches. Where there is little, all but the first may have to go. False:
/// there is none.
bool CutToRoom(AnswerBudget::Share& share, FetchResult* result) {
  if (result->batches.empty()) return true;
  size_t bytes = StoredBytes(*result);
  share.Reserve(bytes, result->batches.front().bytes.size());
  if (share.bytes() == 0) return false;
  if (bytes > share.bytes()) result->next_offset = -1;
  for (; bytes > share.bytes(); result->batches.pop_back()) {
    bytes -= result->batches.back().bytes.size();
  }
  share.ShrinkTo(bytes);
  return true;
}

/// One Fetch call, which outlives the copies of this. While its address has no room for an answer
/// it holds no records, and waits.
struct FetchCall {
  UnaryCall* call;
  const v1::FetchRequest* request;
  v1::FetchResponse* response;
  int64_t paused_us = 0;  // for its quota, before it read

  TopicPartition where() const { return {request->topic(), request->partition()}; }
  AnswerBudget::Share NewShare() const {
    return call->shared().consume_bytes.ShareOf(call->client());
  }

  QuotaPacer Pacer() const {
    return {call->shared(), call->admission(), call->scope(), quotas::Direction::kFetch};
  }

  /// As much of the debt as the call's deadline allows.
  int64_t PauseUsFor(int64_t debt_us) const {
    return std::min(debt_us, std::clamp<int64_t>(call->scope().MicrosLeft() / 4 * 3, 0,
                                                 quotas::kMaxFetchPauseUs));
  }

  /// The call waits for the debt of those before it while it holds no records yet. A higher debt
  /// lets only a small answer pass, so that is tried at once.
  void ReadWithinQuota(int64_t wait_us) {
    const QuotaPacer pacer = Pacer();
    const int64_t debt_us = pacer.DebtUs();
    if (debt_us <= quotas::kMaxFetchDebtUs) paused_us = PauseUsFor(debt_us);
    pacer.Await(pacer.PauseFor(paused_us),
                [*this, wait_us] { Read(std::max<int64_t>(wait_us - paused_us, 0)); });
  }

  void Read(int64_t wait_us) const {
    server::FetchRequest fetch{.where = where(),
                               .offset = request->offset(),
                               .max_bytes = *FetchBytesOf("max_bytes", request->max_bytes()),
                               .min_bytes = static_cast<size_t>(request->min_bytes()),
                               .max_wait_us = wait_us,
                               .topic_id = *TopicIdFrom(request->topic_id()),
                               .downloads = Pacer().GateOfDownloads()};
    fetch.max_bytes = Pacer().LimitFetch(fetch.max_bytes);
    fetch.min_bytes = std::min(fetch.min_bytes, fetch.max_bytes);
    call->forwarding().Fetch(
        std::move(fetch), request->isolation(), call->scope(), [*this](Result<FetchResult> result) {
          // After the read, since a node that has just started does not know its cluster.
          const Status same = CheckNotRestoredSince(request->cluster_id(), call->broker());
          if (!same.ok()) return call->Fail(same.error(), where());
          if (!result.ok()) return call->Fail(result.error(), where());
          // Again, so that no record leaves that was written after a right was taken away.
          if (call->IsStillAllowed(where())) OnRead(*result);
        });
  }

  void OnRead(FetchResult& result) const {
    AnswerBudget::Share share = NewShare();
    if (!CutToRoom(share, &result)) return AwaitRoom();
    // Decoding and copying megabytes is not for the thread that answers for a shard.
    const bool is_costly = IsCostlyToServe(result.batches, request->format());
    Callback<> answer = [*this, result = std::move(result), share = std::move(share)]() mutable {
      Answer(result, std::move(share));
    };
    Workers* const workers = call->options().workers;
    if (is_costly && workers != nullptr)
      return workers->Submit(call->scope().turn, std::move(answer));
    RunAfter(0, std::move(answer));
  }

  void Answer(const FetchResult& result, AnswerBudget::Share share) const {
    Result<ServedRecords::Fields> records = FillFetch(*request, result, response);
    if (!records.ok()) return call->Fail(records.error(), where());
    response->set_cluster_id(call->broker().metadata()->cluster_id.ToString());
    // Plain records may be many times what is stored.
    const size_t bytes = records->held_bytes;
    if (bytes > 2 * share.bytes() + kMinFetchBytes && !share.TryResize(bytes)) {
      *response = v1::FetchResponse();
      return AwaitRoom();
    }
    share.GrowTo(bytes);
    AnswerWithinQuota(*std::move(records), std::move(share));
  }

  void AnswerWithinQuota(ServedRecords::Fields records, AnswerBudget::Share share) const {
    const size_t bytes = records.wire_bytes + response->ByteSizeLong();
    const QuotaPacer pacer = Pacer();
    const quotas::Receipt receipt = pacer.Charge(bytes, quotas::kMaxFetchDebtUs);
    int64_t pause_us = 0;
    if (receipt.charged) {
      call->Hold(std::move(share));
      call->Prepend(std::move(records.slices));
    } else {
      response->set_next_offset(request->offset());
      pause_us = PauseUsFor(receipt.earlier_debt_us);
    }
    response->set_throttle_time_ms(quotas::ToMillis(paused_us + pause_us));
    pacer.Await(pacer.PauseFor(pause_us), [call = call] { call->Answer(); });
  }

  void AwaitRoom() const {
    const CallScope& scope = call->scope();
    if (MicrosUntil(scope.deadline) <= 2 * kMaxBackoffUs || scope.cancellation->cancelled()) {
      return call->Fail({ErrorCode::kThrottled,
                         "The clients of this address have not read what they fetched before: "
                         "read it or end those calls, then try again."},
                        where());
    }
    RunAfter(kMaxBackoffUs, [*this] {
      const bool has_room = NewShare().TryResize(1);
      has_room ? Read(0) : AwaitRoom();
    });
  }
};

int64_t TimestampOf(const v1::ListOffsetsRequest::Query& query) {
  if (query.has_timestamp_ms()) return query.timestamp_ms();
  switch (query.at()) {
    case v1::OFFSET_AT_EARLIEST: return kEarliestOffset;
    case v1::OFFSET_AT_MAX_TIMESTAMP: return kMaxTimestampOffset;
    default: return kLatestOffset;
  }
}

void FillAnswer(const ServiceContext& shared, const TopicPartition& where,
                const Result<ListedOffset>& listed, v1::ListOffsetsResponse::Answer* answer) {
  answer->set_topic(where.topic);
  answer->set_partition(where.partition);
  if (!listed.ok()) {
    *answer->mutable_error() = DetailOf(listed.error(), &where, shared.broker);
    return;
  }
  answer->set_offset(listed->offset);
  answer->set_timestamp_ms(listed->timestamp_ms);
  answer->set_leader_epoch(listed->leader_epoch);
  answer->set_last_stable_offset(listed->last_stable_offset);
  answer->set_records_end_offset(listed->records_end_offset);
  answer->set_deleted_records_end_offset(listed->deleted_records_end_offset);
}

/// One Produce or AppendAt, which outlives the copies of this.
struct UnaryProduce {
  UnaryCall* call;
  const v1::ProduceRequest* request;
  v1::ProduceResponse* ack;
  const v1::AppendAtRequest* conditional = nullptr;  // these two for AppendAt
  v1::AppendAtResponse* outcome = nullptr;
  size_t bytes = request->ByteSizeLong();

  void Begin() const {
    const auto limit_us = WaitOf("timeout_ms", request->timeout_ms(), kDefaultCallUs, kMaxCallUs);
    call->SetTimeLimit(limit_us.ok() ? *limit_us : 0);
    if (!call->Passes(CheckProduce(*request))) return;
    AdmitProduce(call, bytes, [*this](int32_t throttled_ms) {
      ack->set_throttle_time_ms(throttled_ms);
      ChoosePartition();
    });
  }

  void ChoosePartition() const {
    call->forwarding().Resolve<int32_t>(
        call->scope(),
        [request = request, turn = call->shared().turn++](const ClusterMetadata& metadata) {
          return PartitionFor(*request, metadata, turn);
        },
        [*this](const Result<int32_t>& partition) {
          if (partition.ok()) return Append({request->topic(), *partition});
          Finish({request->topic(), request->partition()}, partition.error());
        });
  }

  void Append(const TopicPartition& where) const {
    Result<Bytes> batch = BatchFrom(*request, call->broker().DateMs());
    if (!batch.ok()) return Finish(where, batch.error());
    ProduceRequest produce{
        .where = where, .batch = *std::move(batch), .transaction = TransactionOf(*request)};
    if (conditional != nullptr) produce.expected_offset = conditional->expected_offset();
    call->forwarding().Produce(
        std::move(produce), call->scope(),
        [*this, where](const Result<ProduceResult>& result) { Finish(where, result); });
  }

  void Finish(const TopicPartition& where, const Result<ProduceResult>& result) const {
    call->shared().produce_bytes.Return(bytes);
    if (!result.ok()) return call->Fail(result.error(), where);
    if (result->other_end) {
      outcome->clear_ack();
      outcome->set_end_offset(*result->other_end);
      return call->Answer();
    }
    ToProto(*result, where.partition, ack);
    if (outcome != nullptr) {
      const auto header = storage::ReadBatchHeader(request->batch());
      outcome->set_appended(true);
      outcome->set_end_offset(result->base_offset +
                              (header.ok() ? header->record_count : request->records_size()));
    }
    call->Answer();
  }
};

Status CheckAppendAt(const v1::AppendAtRequest& request) {
  const v1::ProduceRequest& produce = request.produce();
  if (!request.has_expected_offset() || request.expected_offset() < 0) {
    return Invalid("expected_offset must be given, and be 0 or more.");
  }
  if (!produce.has_partition() || produce.partition() < 0) {
    return Invalid("partition is missing: an offset belongs to one partition.");
  }
  if (!produce.transactional_id().empty()) {
    return Invalid("AppendAt is not possible in a transaction, which could still be aborted.");
  }
  return {};
}

void ServeInitProducer(UnaryCall* call, const v1::InitProducerRequest*,
                       v1::InitProducerResponse* response) {
  call->forwarding().InitProducer(call->scope(),
                                  [call, response](Result<ProducerIdentity> identity) {
                                    if (!identity.ok()) return call->Fail(identity.error());
                                    response->set_producer_id(identity->producer_id);
                                    response->set_producer_epoch(identity->epoch);
                                    call->Answer();
                                  });
}

void ServeProduce(UnaryCall* call, const v1::ProduceRequest* request,
                  v1::ProduceResponse* response) {
  UnaryProduce{call, request, response}.Begin();
}

void ServeAppendAt(UnaryCall* call, const v1::AppendAtRequest* request,
                   v1::AppendAtResponse* response) {
  if (!call->Passes(CheckAppendAt(*request))) return;
  UnaryProduce{call, &request->produce(), response->mutable_ack(), request, response}.Begin();
}

void ServeFetch(UnaryCall* call, const v1::FetchRequest* request, v1::FetchResponse* response) {
  const int64_t wait_us = int64_t{std::max(request->max_wait_ms(), 0)} * 1000;
  call->SetTimeLimit(kDefaultCallUs + wait_us);
  if (!call->Passes(CheckFetch(*request))) return;
  FetchCall{call, request, response}.ReadWithinQuota(wait_us);
}

void ServeListOffsets(UnaryCall* call, const v1::ListOffsetsRequest* request,
                      v1::ListOffsetsResponse* response) {
  if (!call->Passes(CheckListOffsets(*request))) return;
  for (int i = 0; i < request->queries_size(); ++i) response->add_answers();
  auto latch = std::make_shared<Latch>(request->queries_size(), [call] { call->Answer(); });
  for (int i = 0; i < request->queries_size(); ++i) {
    const auto& query = request->queries(i);
    const TopicPartition where{query.topic(), query.partition()};
    call->forwarding().ListOffset(
        where, TimestampOf(query), request->isolation(), call->scope(),
        [call, where, latch, answer = response->mutable_answers(i)](Result<ListedOffset> listed) {
          FillAnswer(call->shared(), where, listed, answer);
          latch->Done();
        });
  }
}

}  // namespace

void AddLogService(Router& router) {
  router.AddService<v1::Log>();
  router.AddUnary(ServeInitProducer);
  router.AddUnary(ServeProduce);
  router.AddUnary(ServeAppendAt);
  router.AddUnary(ServeFetch);
  router.AddUnary(ServeListOffsets);
  router.AddStream<v1::ProduceStreamRequest>(
      std::bind_front(StartProduceStream, /*is_narrow=*/false),
      std::bind_front(StartProduceStream, /*is_narrow=*/true));
  router.AddStream<v1::ConsumeRequest>(StartConsume);
}

}  // namespace jangada::server::grpc_api
