#include "tests/sim/committed_reader.h"

#include <algorithm>
#include <string>
#include <utility>

namespace jangada::sim {
namespace {

using history::Offset;
using server::ListedOffset;

constexpr int64_t kReaderRetryUs = 100'000;
constexpr int64_t kCommittedPollUs = 300'000;
constexpr uint64_t kShortJump = 30;

}  // namespace

CommittedReader::CommittedReader(ClientContext& context, TransactionWatch& watch, Random random)
    : context_(context), random_(random), reads_(context, watch, Random(random_.Next())) {
  for (const server::TopicPartition& where : context.swarm.transactions.Partitions()) {
    places_.push_back({where});
  }
}

void CommittedReader::Think() {
  const auto most_us = static_cast<uint64_t>(2 * context_.swarm.transactions.think_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this] {
    if (finishing_) return;
    Place& place = places_[random_.Below(places_.size())];
    const uint64_t deed = random_.Below(16);
    if (deed == 0) return reads_.ListEnd(place.where, [this](const auto&) { Think(); });
    if (deed == 1 && context_.swarm.transactions.processors > 0) {
      return reads_.FetchGroupOffset(place.where, 0, [this](const auto&) { Think(); });
    }
    Poll(place);
  });
}

void CommittedReader::Poll(Place& place) {
  if (random_.Chance(1, 3)) {
    const auto furthest = static_cast<uint64_t>(place.furthest);
    const uint64_t most = random_.Chance(1, 2) ? furthest : std::min(furthest, kShortJump);
    place.position = place.furthest - static_cast<Offset>(random_.Below(most + 1));
  }
  server::FetchRequest request{.where = place.where, .offset = place.position};
  const uint64_t size = random_.Below(3);
  if (size < 2) request.max_bytes = size == 0 ? 1 : 1 + random_.Below(4'000);
  if (random_.Chance(1, 3)) {
    request.min_bytes = 1;
    request.max_wait_us = kCommittedPollUs;
  }
  reads_.Fetch(request, [this, &place](const Result<Offset>& next) {
    if (!next.ok()) return RetryLater([this] { Think(); });
    place.position = *next;
    place.furthest = std::max(place.furthest, *next);
    Think();
  });
}

void CommittedReader::RetryLater(std::function<void()> task) {
  context_.world.After(static_cast<int64_t>(random_.Below(kReaderRetryUs)), std::move(task));
}

// ---- at the end ----

void CommittedReader::ReadToTheEnd(std::function<void()> done) {
  at_the_end_ = std::move(done);
  ReadFrom(0);
}

void CommittedReader::ReadFrom(size_t at) {
  if (at == places_.size()) return at_the_end_();
  reads_.ListEnd(places_[at].where, [this, at](const Result<ListedOffset>& end) {
    if (!end.ok()) return RetryLater([this, at] { ReadFrom(at); });
    if (end->last_stable_offset == end->offset) return ReadUpTo(at, end->offset);
    context_.judge.Fail("hanging-transaction", "a partition of " + places_[at].where.topic +
                                                   " ends at " + std::to_string(end->offset) +
                                                   " and is stable up to " +
                                                   std::to_string(end->last_stable_offset));
  });
}

void CommittedReader::ReadUpTo(size_t at, Offset end) {
  Place& place = places_[at];
  reads_.Fetch({.where = place.where, .offset = place.position},
               [this, &place, at, end](const Result<Offset>& next) {
                 if (next.ok() && *next == end && place.position == end) return AskGroupOffset(at);
                 if (!next.ok() || *next == place.position) {
                   return RetryLater([this, at, end] { ReadUpTo(at, end); });
                 }
                 place.position = *next;
                 ReadUpTo(at, end);
               });
}

void CommittedReader::AskGroupOffset(size_t at) {
  if (context_.swarm.transactions.processors == 0) return ReadFrom(at + 1);
  reads_.FetchGroupOffset(places_[at].where, 0, [this, at](const Result<Offset>& offset) {
    if (offset.ok()) return ReadFrom(at + 1);
    if (offset.error().code == ErrorCode::kThrottled) {
      return context_.judge.Fail("unstable-offset", "no transaction is open, and an offset waits");
    }
    RetryLater([this, at] { AskGroupOffset(at); });
  });
}

}  // namespace jangada::sim
