// ShareFetch, key 78, v1 and v2, at the partitions' leader. Its acknowledgements and its fetch run
// side by side, and it is answered when both have ended. The records of one answer come from one
// partition: the one whose turn it is, or else the first that has some. A client that is over its
// quota gets no records, but is never muted, which would cost it its locks. min_bytes and
// batch_size are not looked at.
#include <algorithm>
#include <atomic>
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/served_batch.h"
#include "server/kafka/handlers/share_exchange.h"
#include "server/quotas/throttle.h"

namespace jangada::server::kafka {
namespace {

constexpr size_t kMaxShareFetchBytes = 8 << 20;
/// A client that gets no records for want of room or quota waits at least so long.
constexpr int64_t kLeastSharePauseUs = 100'000;

class ShareFetchWork : public std::enable_shared_from_this<ShareFetchWork> {
 public:
  explicit ShareFetchWork(Call<ShareFetchRequest> call)
      : call_(std::move(call)), exchange_(call_) {}

  void Start();

 private:
  /// One wait at all partitions.
  struct Round {
    std::shared_ptr<CancellationToken> over;
    std::atomic<bool> is_decided = false;
    std::atomic<size_t> unanswered = 0;
  };

  int64_t LeftUs() const { return deadline_us_ - call_.shared().NowUs(); }
  quotas::Client client() const { return {caller_->principal, call_.client_id()}; }
  int64_t LongestWaitUs() const;
  void Acquire(size_t source);
  void OnAcquired(size_t source, Result<AcquiredRecords> acquired);
  void Pause(int64_t wanted_us, size_t source);
  void Watch();
  void OnWatched(Round& round, size_t source, const Result<bool>& has_records);
  void EndPart();
  void Answer();

  Call<ShareFetchRequest> call_;
  const std::shared_ptr<const security::Caller> caller_ = call_.connection().caller();
  ShareExchange exchange_;
  std::atomic<int> parts_left_ = 2;  // acknowledging and fetching
  // These belong to the fetching, which does one thing at a time.
  std::vector<ShareExchange::Source> sources_;
  int64_t deadline_us_ = 0;
  bool has_watched_ = false;
  AnswerBudget::Share share_ = call_.shared().fetch_bytes.ShareOf(caller_->host);
  int32_t throttle_time_ms_ = 0;
};

void ShareFetchWork::Start() {
  const ShareFetchRequest& request = call_.request;
  std::vector<SharePlace> forgotten;
  for (const ShareFetchRequest::ForgottenTopic& topic : request.forgotten_topics) {
    for (const int32_t partition : topic.partitions) forgotten.push_back({topic.id, partition});
  }
  if (ShareError refusal = exchange_.Begin(request.topics, std::move(forgotten)); !refusal.ok()) {
    return call_.Answer({.error_code = refusal.code, .error_message = std::move(refusal.message)});
  }
  const bool fetches = !exchange_.is_closing() && !request.is_renewal && request.max_records > 0;
  if (fetches) sources_ = exchange_.Sources();
  exchange_.Acknowledge([self = shared_from_this()] { self->EndPart(); });
  if (sources_.empty()) return EndPart();
  deadline_us_ = call_.shared().NowUs() + LongestWaitUs();
  Acquire(0);
}

/// With a limit of records Java asks one node after the other. It must not stay long at one that
/// has none while another may have many, but thousands of idle workers must not ask all the time.
int64_t ShareFetchWork::LongestWaitUs() const {
  constexpr int64_t kShortWaitUs = 20'000;
  constexpr int64_t kWaitForEachSessionUs = 1'000;
  const int64_t asked_us =
      std::clamp<int64_t>(int64_t{call_.request.max_wait_ms} * 1000, 0, kMaxFetchWaitUs);
  if (sources_.size() < exchange_.session().places->size()) return 0;  // some have errors
  if (call_.request.acquire_mode != ShareFetchRequest::kRecordLimit) return asked_us;
  const ClusterMetadataPtr metadata = call_.broker().metadata();
  const auto queue = FindQueue(*metadata, call_.request.group_id.value_or(""));
  size_t partitions = 0;
  if (queue != nullptr) {
    for (const auto& topic : queue->LiveTopics(*metadata)) partitions += topic->partitions.size();
  }
  if (partitions <= sources_.size()) return asked_us;
  const auto sessions = static_cast<int64_t>(exchange_.session().sessions);
  return std::min(asked_us, kShortWaitUs + sessions * kWaitForEachSessionUs);
}

void ShareFetchWork::Acquire(size_t source) {
  const ShareFetchRequest& request = call_.request;
  size_t max_bytes =
      std::min(static_cast<size_t>(std::max(request.max_bytes, 1)), kMaxShareFetchBytes);
  quotas::Throttle* const throttle = call_.shared().options.throttle;
  if (throttle != nullptr && throttle->HasQuotas(quotas::Direction::kFetch)) {
    const auto balance =
        throttle->BalanceOf(quotas::Direction::kFetch, client(), call_.shared().NowUs());
    if (balance && balance->debt_us > 0) return Pause(balance->debt_us, source);
    if (balance) max_bytes = std::clamp<size_t>(balance->fetch_bytes, 1, max_bytes);
  }
  share_.Reserve(max_bytes, kMinFetchBytes);
  if (share_.bytes() == 0) return Pause(kLeastSharePauseUs, source);
  call_.broker().queues().Acquire(
      {.worker = exchange_.WorkerAt(sources_[source].where),
       .max_records = request.max_records,
       .is_exact = request.acquire_mode == ShareFetchRequest::kRecordLimit,
       .max_bytes = share_.bytes(),
       .abandoned = call_.gone()},
      [self = shared_from_this(), source](Result<AcquiredRecords> acquired) {
        self->OnAcquired(source, std::move(acquired));
      });
}

void ShareFetchWork::OnAcquired(size_t source, Result<AcquiredRecords> acquired) {
  if (acquired.ok() && acquired->ranges.empty()) {
    share_.ShrinkTo(0);
    const bool is_gone = call_.gone() != nullptr && call_.gone()->cancelled();
    if (is_gone || (has_watched_ && LeftUs() <= 0)) return EndPart();
    return call_.Continue([self = shared_from_this()] { self->Watch(); });
  }
  size_t bytes = 0;
  if (acquired.ok()) {
    for (const FetchedBatch& batch : acquired->batches) bytes += batch.bytes.size();
  }
  share_.GrowTo(bytes);
  share_.ShrinkTo(bytes);
  quotas::Throttle* const throttle = call_.shared().options.throttle;
  if (throttle != nullptr && throttle->HasQuotas(quotas::Direction::kFetch)) {
    throttle->Charge(quotas::Direction::kFetch, client(), bytes, call_.shared().NowUs());
  }
  exchange_.OnFetched(sources_[source], std::move(acquired));
  EndPart();
}

void ShareFetchWork::Pause(int64_t wanted_us, size_t source) {
  const int64_t most_us = std::max(LeftUs(), kLeastSharePauseUs);
  const bool goes_on = wanted_us < LeftUs();
  // The client pauses for as long again, and sends no acknowledgement meanwhile.
  if (!goes_on) throttle_time_ms_ = quotas::ToMillis(std::min(wanted_us, kLeastSharePauseUs));
  call_.broker().queues().Pause(std::min(wanted_us, most_us),
                                [self = shared_from_this(), goes_on, source] {
                                  goes_on ? self->Acquire(source) : self->EndPart();
                                });
}

void ShareFetchWork::Watch() {
  has_watched_ = true;
  const auto round = std::make_shared<Round>();
  round->over = std::make_shared<CancellationToken>(call_.gone());
  round->unanswered = sources_.size();
  const int64_t left_us = LeftUs();
  // Waits that were given up stay a while with their partitions: they must not keep this.
  const auto held = std::make_shared<std::shared_ptr<ShareFetchWork>>(shared_from_this());
  const auto self = shared_from_this();
  for (size_t source = 0; source < sources_.size() && !round->is_decided; ++source) {
    call_.broker().queues().Watch(
        {exchange_.WorkerAt(sources_[source].where), left_us, round->over},
        [held, round, source](const Result<bool>& has_records) {
          const bool is_news = !has_records.ok() || *has_records;
          if ((!is_news && --round->unanswered > 0) || round->is_decided.exchange(true)) return;
          std::exchange(*held, nullptr)->OnWatched(*round, source, has_records);
        });
  }
}

void ShareFetchWork::OnWatched(Round& round, size_t source, const Result<bool>& has_records) {
  round.over->Cancel();
  if (!has_records.ok()) return OnAcquired(source, has_records.error());
  *has_records ? Acquire(source) : OnAcquired(source, AcquiredRecords());
}

void ShareFetchWork::EndPart() {
  if (--parts_left_ == 0) call_.Continue([self = shared_from_this()] { self->Answer(); });
}

void ShareFetchWork::Answer() {
  ShareFetchResponse response{.throttle_time_ms = throttle_time_ms_,
                              .lock_timeout_ms = exchange_.lock_ms()};
  for (const auto& [place, part] : exchange_.parts()) {
    ShareFetchResponse::Partition& answer = AddSharePartition(response, place);
    answer.error_code = part.fetching.code;
    answer.error_message = part.fetching.message;
    answer.acknowledge_error_code = part.acknowledging.code;
    answer.acknowledge_error_message = part.acknowledging.message;
    if (part.fetching.code == Code::kNotLeaderOrFollower ||
        part.acknowledging.code == Code::kNotLeaderOrFollower) {
      NameShareLeader(call_, part.where, &answer.current_leader, &response.node_endpoints);
    }
    for (const FetchedBatch& batch : part.acquired.batches) AddServedBatch(batch, &answer.records);
    for (const AcquiredRange& range : part.acquired.ranges) {
      answer.acquired.push_back(
          {range.offsets.first, range.offsets.end - 1, static_cast<int16_t>(range.delivery_count)});
    }
  }
  call_.Answer(response, std::move(share_));
}

}  // namespace

void HandleShareFetch(Call<ShareFetchRequest> call) {
  std::make_shared<ShareFetchWork>(std::move(call))->Start();
}

}  // namespace jangada::server::kafka
