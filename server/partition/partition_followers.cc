// Reading at followers (KIP-392): the leader names a follower near the reader, and that follower
// serves what it has applied, by the same steps as a leader (partition_read.cc). A follower judges
// no offset: whatever it cannot serve, it leaves to the leader.
#include <algorithm>
#include <utility>

#include "server/partition/partition.h"

namespace jangada::server {
namespace {

/// A reader that comes from the leader may be a moment ahead of the follower.
constexpr int64_t kCatchUpUs = 500'000;
/// Nothing wakes a reader when its follower falls behind or is cut off, so it asks this often.
constexpr int64_t kLongestFollowerWaitUs = 1'000'000;

}  // namespace

Error Partition::AskTheLeader() {
  return {ErrorCode::kNotLeader, "this follower cannot serve these records now; ask the leader"};
}

/// True: `done` was called.
bool Partition::SendToFollower(const FetchRequest& request, FetchDone& done) {
  const bool in_range =
      request.offset >= state_.log_start_offset() && request.offset <= state_.high_watermark();
  if (in_trash_ || !in_range) return false;
  const std::optional<NodeId> follower = replica_.ChooseFollowerToRead(request.nearer);
  if (!follower) return false;
  done(FetchResult{.batches = {},
                   .high_watermark = state_.high_watermark(),
                   .log_start_offset = state_.log_start_offset(),
                   .last_stable_offset = state_.last_stable_offset(),
                   .read_from = follower});
  return true;
}

/// It is asked again after each read of the store, whose log may have been replaced meanwhile.
Status Partition::CheckServes(const Fetch& fetch) const {
  if (!fetch.follower_log) return replica_.CheckReadyLeader();
  const bool fit = replica_.IsReadyLeader() || replica_.IsFollowerInSync();
  if (fit && fetch.follower_log == replica_.log_generation()) return {};
  return AskTheLeader();
}

void Partition::AwaitOffset(Fetch fetch) {
  const int64_t now_us = context_.executor.NowUs();
  if (fetch.catch_up_until_us == 0) fetch.catch_up_until_us = now_us + kCatchUpUs;
  const int64_t until_us = fetch.catch_up_until_us;
  if (now_us >= until_us || waiters_.fetches.full()) return fetch.done(AskTheLeader());
  std::shared_ptr<const CancellationToken> abandoned = fetch.abandoned;
  waiters_.fetches.Add(1 + waiters_.untold_bytes, until_us, std::move(abandoned),
                       [this, fetch = std::move(fetch)](FetchWaiters::Wake) mutable {
                         if (fetch.IsAbandoned()) return AnswerNobody(std::move(fetch));
                         StartFetch(std::move(fetch));
                       });
}

void Partition::NoteFollowerRead(size_t bytes) {
  fetched_.follower_fetched_bytes += bytes;
  replica_.ExpectReaders();
}

int64_t Partition::DeadlineFor(const Fetch& fetch) const {
  if (replica_.IsReadyLeader()) return fetch.deadline_us;
  return std::min(fetch.deadline_us, context_.executor.NowUs() + kLongestFollowerWaitUs);
}

}  // namespace jangada::server
