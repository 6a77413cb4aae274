#include "tests/sim/keyed_reader.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "server/partition/visible_batches.h"
#include "tests/sim/committed_reads.h"

namespace jangada::sim {
namespace {

using server::Broker;
using server::FetchedBatch;
using server::FetchResult;
using server::ListedOffset;

constexpr uint64_t kKeyedReaderRetryUs = 100'000;
constexpr int64_t kKeyedPollUs = 300'000;
/// One fetch may be overtaken by the records that it tells the end of.
constexpr int kMostFruitless = 4;

std::set<int64_t> OffsetsIn(const std::vector<FetchedBatch>& batches) {
  std::set<int64_t> offsets;
  for (const FetchedBatch& batch : batches) {
    const std::vector<storage::Record> records =
        storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
    for (const storage::Record& record : records) offsets.insert(record.offset);
  }
  return offsets;
}

}  // namespace

KeyedReader::KeyedReader(ClientContext& context, CompactionWatch& watch, Random random)
    : context_(context), watch_(watch), random_(random), routes_(context, Random(random_.Next())) {
  for (const server::TopicPartition& where : context.swarm.compaction.Partitions()) {
    places_.push_back({where});
  }
}

void KeyedReader::Later(std::function<void()> task) {
  context_.world.After(static_cast<int64_t>(random_.Below(kKeyedReaderRetryUs)), std::move(task));
}

void KeyedReader::Think() {
  Later([this] {
    if (finishing_) return;
    Place& place = places_[random_.Below(places_.size())];
    if (random_.Chance(1, 16)) return Search(place);
    if (place.fruitless == 0 && random_.Chance(1, 3)) {
      place.position =
          static_cast<int64_t>(random_.Below(static_cast<uint64_t>(place.furthest) + 1));
    }
    server::FetchRequest request{.where = place.where, .offset = place.position};
    const uint64_t size = random_.Below(3);
    if (size < 2) request.max_bytes = size == 0 ? 1 : 1 + random_.Below(4'000);
    if (random_.Chance(1, 4)) {
      request.min_bytes = 1;
      request.max_wait_us = kKeyedPollUs;
    }
    request.read_committed = random_.Chance(3, 4);
    request.follower_may_serve = random_.Chance(1, 4);
    Fetch(place, request, [this] { Think(); });
  });
}

void KeyedReader::Search(const Place& place) {
  const auto age_us = random_.Below(static_cast<uint64_t>(context_.world.now_us()));
  const int64_t timestamp_ms = context_.NowMs() - static_cast<int64_t>(age_us) / 1000;
  routes_.Ask<ListedOffset>(
      Target::Leader(place.where),
      [where = place.where, timestamp_ms](Broker& broker, Callback<Result<ListedOffset>> reply) {
        broker.ListOffset(where, timestamp_ms, std::move(reply));
      },
      [this, where = place.where, timestamp_ms](const Result<ListedOffset>& found) {
        if (found.ok()) {
          watch_.Report("a search", where,
                        watch_.Of(where).JudgeSearch(timestamp_ms, found->offset));
        }
        Think();
      });
}

void KeyedReader::Fetch(Place& place, const server::FetchRequest& request,
                        std::function<void()> then) {
  const auto ask = [request](Broker& broker, Callback<Result<FetchResult>> reply) {
    broker.Fetch(request, std::move(reply));
  };
  const auto take = [this, &place, request,
                     then = std::move(then)](const Result<FetchResult>& fetched) {
    if (fetched.ok()) {
      OnFetched(place, request, *fetched);
    } else if (fetched.error().code == ErrorCode::kOffsetOutOfRange) {
      const int64_t start = watch_.Of(place.where).points().log_start;
      if (place.position >= start) {
        context_.judge.Fail("out-of-range", "a reader of a compacted topic is refused at offset " +
                                                std::to_string(place.position));
      }
      place.position = start;
      place.fruitless = 0;
    }
    then();
  };
  if (!request.follower_may_serve) {
    return routes_.Ask<FetchResult>(Target::Leader(place.where), ask, take, request.max_wait_us);
  }
  const auto any = 1 + random_.Below(static_cast<uint64_t>(context_.swarm.machines()));
  context_.client_network.Ask<FetchResult>(
      NodeId(static_cast<int32_t>(any)),
      context_.swarm.transactions.call_timeout_us + request.max_wait_us, ask, take);
}

void KeyedReader::OnFetched(Place& place, const server::FetchRequest& request,
                            const FetchResult& fetched) {
  const CompactedLog& log = watch_.Of(place.where);
  Excerpt read{.from = request.offset, .to = request.offset};
  CompactedLog::Verdict verdict;
  for (const FetchedBatch& batch : fetched.batches) {
    if (!verdict) verdict = CompactedLog::Unpack(batch.bytes.view(), batch.base_offset, &read);
  }
  if (!read.records.empty()) read.to = read.records.back().offset + 1;
  if (!verdict) verdict = log.Judge(read);
  if (!verdict && request.read_committed) {
    verdict = log.JudgeShown(read, OffsetsIn(ShownByKafkaClient(fetched)));
    const FetchResult by_grpc = server::WithoutHiddenBatches(fetched, request.offset);
    if (!verdict) verdict = log.JudgeShown(read, OffsetsIn(by_grpc.batches));
  }
  const int64_t end = request.read_committed ? fetched.last_stable_offset : fetched.high_watermark;
  place.fruitless = read.records.empty() && read.to < end ? place.fruitless + 1 : 0;
  if (place.fruitless > kMostFruitless) {
    verdict = {"reader-stalls", "nothing comes at offset " + std::to_string(read.to) +
                                    ", and the end is " + std::to_string(end)};
  }
  watch_.Report("a reader", place.where, verdict);
  if (std::cmp_less(read.records.size(), read.to - read.from)) {
    context_.reached.Count(Rare::kReadAcrossHoles);
  }
  place.position = read.to;
  place.furthest = std::max(place.furthest, read.to);
}

void KeyedReader::ReadOn(size_t at, std::function<void()> done) {
  if (at == places_.size()) return done();
  Place& place = places_[at];
  if (place.position >= watch_.Of(place.where).end()) return ReadOn(at + 1, std::move(done));
  server::FetchRequest request{.where = place.where, .offset = place.position};
  request.read_committed = true;
  Fetch(place, request,
        [this, at, done = std::move(done)] { Later([this, at, done] { ReadOn(at, done); }); });
}

}  // namespace jangada::sim
