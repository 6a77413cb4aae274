#include "tests/sim/committed_reads.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/group_broker.h"
#include "server/kafka/protocol/messages/01_fetch.h"
#include "server/partition/visible_batches.h"
#include "tests/sim/kafka_call.h"

namespace jangada::sim {
namespace {

using history::CommittedRead;
using history::Offset;
using history::TransactionChecker;
using server::Broker;
using server::FetchedBatch;
using server::FetchResult;
using server::ListedOffset;
using server::kafka::Code;
using server::kafka::FetchResponse;

/// From the first that tells the log's start to the last that names topics.
constexpr uint64_t kLowestFetch = 5;
constexpr uint64_t kHighestFetch = 12;

void TakeRecords(const FetchedBatch& batch, CommittedRead* read) {
  const std::vector<storage::Record> records =
      storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
  for (const storage::Record& record : records) {
    if (record.offset >= read->from) read->records.push_back({record.offset, ValueOf(record)});
  }
}

void ReadAsKafkaClient(const FetchResult& fetched, CommittedRead* read) {
  for (const FetchedBatch& batch : ShownByKafkaClient(fetched)) TakeRecords(batch, read);
  if (fetched.batches.empty()) return;
  const FetchedBatch& last = fetched.batches.back();
  read->next =
      last.base_offset + storage::ReadBatchHeader(last.bytes.view()).value().last_offset_delta + 1;
}

Result<FetchResult> ResultOf(const Result<FetchResponse>& response) {
  if (!response.ok()) return response.error();
  const FetchResponse::Partition& answer = response->topics.at(0).partitions.at(0);
  if (answer.error_code != Code::kNone) {
    const bool out_of_range = answer.error_code == Code::kOffsetOutOfRange;
    return Error{out_of_range ? ErrorCode::kOffsetOutOfRange : ErrorCode::kUnavailable, "refused"};
  }
  FetchResult fetched;
  fetched.log_start_offset = answer.log_start_offset;
  fetched.last_stable_offset = answer.last_stable_offset;
  if (answer.aborted_transactions) {
    for (const auto& abort : *answer.aborted_transactions) {
      fetched.aborted.push_back({abort.producer_id, abort.first_offset});
    }
  }
  std::string bytes;
  if (answer.records) {
    for (const Bytes& part : answer.records->parts) bytes += part.view();
  }
  const std::vector<Bytes> batches = storage::SplitBatches(Bytes(std::move(bytes))).value();
  for (const Bytes& batch : batches) {
    const int64_t base_offset = storage::ReadBatchHeader(batch.view()).value().base_offset;
    fetched.batches.push_back({.base_offset = base_offset, .bytes = batch});
  }
  return fetched;
}

}  // namespace

/// A producer counts as aborted from the batch that reaches the first offset of one of its aborts
/// up to its next abort marker.
std::vector<FetchedBatch> ShownByKafkaClient(const FetchResult& fetched) {
  std::vector<FetchedBatch> shown;
  std::vector<server::AbortedRecords> aborts = fetched.aborted;
  std::ranges::sort(aborts, {}, &server::AbortedRecords::first_offset);
  auto abort = aborts.begin();
  std::set<int64_t> aborted;
  for (const FetchedBatch& batch : fetched.batches) {
    const storage::BatchHeader header = storage::ReadBatchHeader(batch.bytes.view()).value();
    const Offset last = batch.base_offset + header.last_offset_delta;
    for (; abort != aborts.end() && abort->first_offset <= last; ++abort) {
      aborted.insert(abort->producer_id);
    }
    if (header.control()) {
      if (IsAbortMarker(storage::DecodeRecords(batch.bytes.view(), 0).value().front())) {
        aborted.erase(header.producer_id);
      }
    } else if (!header.transactional() || !aborted.contains(header.producer_id)) {
      shown.push_back(batch);
    }
  }
  return shown;
}

void CommittedReads::Fetch(server::FetchRequest request, Done<Offset> done) {
  request.read_committed = true;
  FollowerReads& followers =
      followers_.try_emplace(request.where, context_.swarm.machines(), Random(random_.Next()))
          .first->second;
  const std::optional<NodeId> follower = followers.Route(&request);
  Done<FetchResult> take = [this, &followers, request, done](const Result<FetchResult>& fetched) {
    followers.OnAnswer(fetched, context_.reached);
    if (fetched.ok()) return done(Judge(request, *fetched));
    if (fetched.error().code != ErrorCode::kOffsetOutOfRange) return done(fetched.error());
    List(request.where, server::kEarliestOffset,
         [offset = request.offset, done](const Result<ListedOffset>& start) {
           if (!start.ok()) return done(start.error());
           done(std::max(offset, start->offset));
         });
  };
  if (follower) {
    return context_.client_network.Ask<FetchResult>(
        *follower, context_.swarm.transactions.call_timeout_us + request.max_wait_us,
        [this, request](Broker& broker, Callback<Result<FetchResult>> reply) {
          FollowerReads::FetchAt(broker, request, context_.reached, context_.judge,
                                 std::move(reply));
        },
        std::move(take));
  }
  const Target leader = Target::Leader(request.where);
  if (random_.Chance(1, 3)) {
    return routes_.Call<FetchResult>(
        leader,
        [this, request](NodeId to, Done<FetchResult> reply) {
          FetchByKafka(to, request, std::move(reply));
        },
        std::move(take));
  }
  routes_.Ask<FetchResult>(
      leader,
      [request](Broker& broker, Callback<Result<FetchResult>> reply) {
        broker.Fetch(request, std::move(reply));
      },
      std::move(take), request.max_wait_us);
}

void CommittedReads::FetchByKafka(NodeId to, const server::FetchRequest& request,
                                  Done<FetchResult> done) {
  server::kafka::FetchRequest frame;
  frame.isolation_level = server::kafka::kReadCommitted;
  frame.min_bytes = static_cast<int32_t>(request.min_bytes);
  frame.max_wait_ms = static_cast<int32_t>(request.max_wait_us / 1000);
  const server::kafka::FetchRequest::Partition partition{
      .index = request.where.partition,
      .fetch_offset = request.offset,
      .max_bytes = static_cast<int32_t>(request.max_bytes)};
  frame.topics = {{.name = request.where.topic, .id = {}, .partitions = {partition}}};
  AskKafka<server::kafka::FetchRequest>(
      context_.client_network, to,
      context_.swarm.transactions.call_timeout_us + request.max_wait_us, "reader",
      static_cast<int16_t>(random_.Between(kLowestFetch, kHighestFetch)), frame,
      [this, done = std::move(done)](const Result<FetchResponse>& response) {
        if (!response.ok() && response.error().code == ErrorCode::kDataCorrupt) {
          context_.judge.Fail("kafka-frames", response.error().message);
        }
        done(ResultOf(response));
      });
}

Offset CommittedReads::Judge(const server::FetchRequest& request, const FetchResult& fetched) {
  CommittedRead read{.key = watch_.KeyOf(request.where),
                     .from = request.offset,
                     .next = request.offset,
                     .log_start = fetched.log_start_offset,
                     .stable_offset = fetched.last_stable_offset};
  CommittedRead by_grpc = read;
  for (const server::AbortedRecords& abort : fetched.aborted) {
    read.aborts.push_back({abort.producer_id, abort.first_offset});
  }
  if (!read.aborts.empty()) context_.reached.Count(Rare::kAbortedRecordsFetched);
  ReadAsKafkaClient(fetched, &read);
  watch_.Tell(&TransactionChecker::OnRead, read);

  const FetchResult visible = server::WithoutHiddenBatches(fetched, request.offset);
  by_grpc.next = visible.next_offset;
  for (const FetchedBatch& batch : visible.batches) TakeRecords(batch, &by_grpc);
  watch_.Tell(&TransactionChecker::OnRead, by_grpc);
  if (by_grpc.next != read.next) {
    context_.judge.Fail("next-offset", "after a fetch that ends at " + std::to_string(read.next) +
                                           " a reader is sent to " + std::to_string(by_grpc.next));
  }
  return read.next;
}

void CommittedReads::List(const server::TopicPartition& where, int64_t which,
                          Done<ListedOffset> done) {
  routes_.Ask<ListedOffset>(
      Target::Leader(where),
      [where, which](Broker& broker, Callback<Result<ListedOffset>> reply) {
        broker.ListOffset(where, which, std::move(reply));
      },
      std::move(done));
}

void CommittedReads::ListEnd(const server::TopicPartition& where, Done<ListedOffset> done) {
  const Offset least = watch_.checker().StableOffset(watch_.KeyOf(where));
  List(where, server::kLatestOffset,
       [this, where, least, done = std::move(done)](const Result<ListedOffset>& listed) {
         if (listed.ok()) {
           watch_.Tell(&TransactionChecker::OnListed, watch_.KeyOf(where), least,
                       listed->last_stable_offset, watch_.LogStartOf(where));
         }
         done(listed);
       });
}

void CommittedReads::FetchGroupOffset(const server::TopicPartition& where, int64_t wait_us,
                                      Done<Offset> done) {
  using server::CommittedOffset;
  const Offset least = watch_.checker().GroupOffset(watch_.KeyOf(where));
  const server::FetchOffsets request{kPipelineGroup, std::vector{where}, wait_us};
  routes_.Ask<CommittedOffset>(
      Target::OfGroup(request.group),
      [request](Broker& broker, Callback<Result<CommittedOffset>> reply) {
        broker.groups().Fetch(
            request, [reply = std::move(reply)](const server::FetchedOffsets& fetched) mutable {
              if (const Status status = StatusOf(fetched.error); !status.ok()) {
                return reply(status.error());
              }
              reply(fetched.offsets.at(0));
            });
      },
      [this, where, least, done = std::move(done)](const Result<CommittedOffset>& told) {
        if (!told.ok()) return done(told.error());
        if (told->unstable) {
          context_.reached.Count(Rare::kUnstableOffsetTold);
          return done(Error{ErrorCode::kThrottled, "the offset is unstable"});
        }
        history::TransactionNumber staged_by = 0;
        const std::string& note = told->metadata;
        std::from_chars(note.data(), note.data() + note.size(), staged_by);
        const Offset offset = std::max<Offset>(0, told->offset);
        watch_.Tell(&TransactionChecker::OnGroupOffset, watch_.KeyOf(where), least, offset,
                    staged_by);
        done(offset);
      },
      wait_us);
}

}  // namespace jangada::sim
