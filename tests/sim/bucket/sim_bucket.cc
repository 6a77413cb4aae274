#include "tests/sim/bucket/sim_bucket.h"

#include <algorithm>
#include <set>

namespace jangada::sim {

class SimBucket::Store final : public storage::ObjectStore {
 public:
  Store(SimBucket& bucket, int client) : bucket_(bucket), client_(client) {}

  void Put(storage::PutObject request, Executor& reply_to, Callback<Status> done) override {
    ++counters_.puts;
    for (const Bytes& part : request.parts) counters_.uploaded_bytes += part.size();
    Call<Status>(
        Effect::kWrites,
        [&bucket = bucket_, client = client_, request] { return bucket.Put(client, request); },
        reply_to, std::move(done));
  }

  void Get(storage::GetObject request, Executor& reply_to, Callback<Result<Bytes>> done) override {
    ++counters_.gets;
    Call<Result<Bytes>>(
        Effect::kReads, [&bucket = bucket_, request] { return bucket.Get(request); }, reply_to,
        [this, done = std::move(done)](Result<Bytes> got) mutable {
          if (got.ok()) counters_.downloaded_bytes += got->size();
          done(std::move(got));
        });
  }

  void List(storage::ListObjects request, Executor& reply_to,
            Callback<Result<storage::ObjectListing>> done) override {
    ++counters_.lists;
    Call<Result<storage::ObjectListing>>(
        Effect::kReads, [&bucket = bucket_, request] { return bucket.List(request); }, reply_to,
        std::move(done));
  }

  void Delete(std::string key, Executor& reply_to, Callback<Status> done) override {
    ++counters_.deletes;
    const auto erase = [&bucket = bucket_, client = client_, key] {
      bucket.Delete(client, key);
      return Status();
    };
    Call<Status>(Effect::kWrites, erase, reply_to, std::move(done));
  }

  void Probe(std::string key, Executor& reply_to, Callback<Status> done) override {
    Delete(std::move(key), reply_to, std::move(done));
  }

  storage::ObjectStoreCounters counters() const override { return counters_; }

 private:
  enum class Effect : uint8_t { kReads, kWrites };

  /// The world's tasks outlive the store, so they hold `done` only weakly.
  template <class Outcome>
  void Call(Effect effect, std::function<Outcome()> act, Executor& reply_to,
            Callback<Outcome> done) {
    constexpr uint64_t kLongestRetriesUs = 500'000;
    const auto held = std::make_shared<Callback<Outcome>>(std::move(done));
    under_way_.insert(held);
    const auto answer = [this, &reply_to, weak = std::weak_ptr(held)](const Outcome& outcome) {
      const std::shared_ptr<Callback<Outcome>> waiting = weak.lock();
      if (waiting == nullptr) return;
      under_way_.erase(waiting);
      reply_to.Post([waiting, outcome] { (*waiting)(outcome); });
    };
    World& world = bucket_.world_;
    Random& random = bucket_.random_;
    if (!bucket_.Fails(client_)) {
      const int64_t back_us = bucket_.Latency();
      return world.After(bucket_.Latency(), [&world, act, answer, back_us] {
        world.After(back_us, [answer, outcome = act()] { answer(outcome); });
      });
    }
    ++counters_.failures;
    world.After(static_cast<int64_t>(random.Below(kLongestRetriesUs)),
                [answer] { answer(Error{ErrorCode::kUnavailable, "the bucket does not answer"}); });
    if (effect == Effect::kReads || random.Chance(1, 2)) return;
    bucket_.reached_.Count(Rare::kFailedWriteLanded);
    const uint64_t late_us = random.Chance(1, 2) ? 0 : random.Below(kLatestLandingUs);
    world.After(static_cast<int64_t>(late_us), [act] { (void)act(); });
  }

  SimBucket& bucket_;
  const int client_;
  std::set<std::shared_ptr<void>> under_way_;
  storage::ObjectStoreCounters counters_;
};

std::unique_ptr<storage::ObjectStore> SimBucket::Open(int client) {
  return std::make_unique<Store>(*this, client);
}

// ---- faults ----

void SimBucket::SendAway(int client, int64_t for_us) {
  away_until_us_[client] = std::max(away_until_us_[client], world_.now_us() + for_us);
}

void SimBucket::SlowDown(int64_t latency_us, int64_t for_us) {
  slow_ = {latency_us, world_.now_us() + for_us};
}

void SimBucket::FailSome(uint64_t percent, int64_t for_us) {
  flaky_ = {static_cast<int64_t>(percent), world_.now_us() + for_us};
}

void SimBucket::Mend() {
  away_until_us_.clear();
  slow_ = flaky_ = {};
}

int64_t SimBucket::Latency() {
  const bool is_slow = world_.now_us() < slow_.until_us;
  const auto most_us = static_cast<uint64_t>(is_slow ? slow_.value : max_latency_us_);
  return static_cast<int64_t>(random_.Between(is_slow ? most_us / 2 : 0, most_us));
}

bool SimBucket::Fails(int client) {
  const int64_t now_us = world_.now_us();
  return now_us < std::max(away_until_us_[client], away_until_us_[kAllClients]) ||
         (now_us < flaky_.until_us && random_.Chance(static_cast<uint64_t>(flaky_.value), 100));
}

// ---- the objects ----

Status SimBucket::Put(int client, const storage::PutObject& request) {
  if (request.if_absent && objects_.contains(request.key)) {
    return Error{ErrorCode::kAlreadyExists, "the key is taken"};
  }
  std::string whole;
  for (const Bytes& part : request.parts) whole += part.view();
  const Bytes contents(std::move(whole));
  world_.Mix(request.key);
  if (on_write_) on_write_(client, request.key, &contents);
  objects_[request.key] = contents;
  return {};
}

Result<Bytes> SimBucket::Get(const storage::GetObject& request) const {
  const auto found = objects_.find(request.key);
  if (found == objects_.end()) return Error{ErrorCode::kNotFound, "there is no such key"};
  if (!request.range) return found->second;
  const auto [first, size] = *request.range;
  if (first + size > std::ssize(found->second)) {
    return Error{ErrorCode::kDataCorrupt, "the object ends before the range"};
  }
  return found->second.Slice(static_cast<size_t>(first), static_cast<size_t>(size));
}

storage::ObjectListing SimBucket::List(const storage::ListObjects& request) const {
  storage::ObjectListing listing;
  for (auto at = objects_.lower_bound(std::max(request.prefix, request.after));
       at != objects_.end() && at->first.starts_with(request.prefix); ++at) {
    storage::ObjectListing::Object object{at->first, std::ssize(at->second)};
    const size_t slash = object.key.find('/', request.prefix.size());
    if (request.folders && slash != std::string::npos) object = {at->first.substr(0, slash + 1), 0};
    if (object.key <= (listing.objects.empty() ? request.after : listing.objects.back().key)) {
      continue;
    }
    listing.has_more = std::ssize(listing.objects) == request.limit;
    if (listing.has_more) break;
    listing.objects.push_back(std::move(object));
  }
  return listing;
}

void SimBucket::Delete(int client, const std::string& key) {
  if (keeps_all_ || !objects_.contains(key)) return;
  if (on_write_) on_write_(client, key, nullptr);
  objects_.erase(key);
}

}  // namespace jangada::sim
