#include "client/consumer/group_member.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "base/monotonic_wait.h"
#include "client/consumer/join_stream.h"
#include "client/routing/ask.h"
#include "client/wire/conversions.h"

namespace jangada::client {
namespace {

using Clock = std::chrono::steady_clock;
using Phase = Membership::Phase;
using std::chrono::milliseconds;

constexpr int64_t kHeartbeatMs = 500;
static_assert(kHeartbeatMs / 2 <= CallToken::kCheckEveryMs);
/// A node that answers no heartbeat for so long hangs. Less where the session is short, so that
/// another node is reached within it.
constexpr int64_t kSilenceMs = 3'000;
constexpr int64_t kAskWhyMs = 1'000;
constexpr int64_t kLeaveMs = 2'000;

Clock::time_point After(int64_t ms) { return Clock::now() + milliseconds(ms); }

v1::GroupMemberRequest CommitRequest(const std::vector<GroupOffset>& offsets) {
  v1::GroupMemberRequest request;
  for (const GroupOffset& offset : offsets)
    *request.mutable_commit()->add_offsets() = ToProto(offset);
  return request;
}

Error WentOn() { return {ErrorCode::kFailedPrecondition, "the group went on without this member"}; }

Error MayBeCommitted(const Error& why) {
  return {ErrorCode::kTimeout, why.message + "; the offsets may have been committed"};
}

std::optional<Failure> FailureIn(const v1::GroupMemberResponse::CommitAck& ack) {
  if (ack.has_error()) return FailureOf(ack.error());
  if (ack.failed_size() > 0) return FailureOf(ack.failed(0).error());
  return std::nullopt;
}

}  // namespace

class GroupMember::Impl {
 public:
  Impl(Core& core, MemberOptions options)
      : core_(core),
        options_(std::move(options)),
        silence_ms_(std::min(kSilenceMs, options_.session_timeout_ms / 3)) {
    subscribe_.set_incremental(options_.incremental);
    subscribe_.set_group(options_.group);
    for (const std::string& topic : options_.topics) subscribe_.add_topics(topic);
    subscribe_.set_client_id(options_.client_id);
    subscribe_.set_instance_id(options_.instance_id);
    subscribe_.set_session_timeout_ms(static_cast<int32_t>(options_.session_timeout_ms));
    subscribe_.set_rebalance_timeout_ms(static_cast<int32_t>(options_.max_idle_ms));
    thread_ = std::thread([this] { Run(); });
  }

  ~Impl() {
    {
      std::unique_lock lock(mutex_);
      Leave();
      const auto has_left = [this] { return stream_ == nullptr; };
      if (!MonotonicWaitUntil(changed_, lock, After(kLeaveMs), has_left)) stream_->Cancel();
    }
    thread_.join();
  }

  Result<Membership> Await(uint64_t version, int64_t timeout_ms) {
    std::unique_lock lock(mutex_);
    MonotonicWaitUntil(changed_, lock, After(timeout_ms),
                       [&] { return membership_.version != version || !ended_.ok(); });
    awaited_at_ = Clock::now();
    TRY(ended_);
    losses_seen_ = membership_.losses;
    return membership_;
  }

  bool HasNews(uint64_t version) {
    const std::lock_guard lock(mutex_);
    awaited_at_ = Clock::now();
    return membership_.version != version || !ended_.ok();
  }

  Membership Peek() const {
    const std::lock_guard lock(mutex_);
    return {.version = membership_.version,
            .phase = membership_.phase,
            .member_id = membership_.member_id,
            .generation = membership_.generation,
            .losses = membership_.losses};
  }

  bool has_idled() const {
    const std::lock_guard lock(mutex_);
    return has_idled_;
  }

  bool is_overdue() const {
    const std::lock_guard lock(mutex_);
    return Clock::now() - heard_at_ > milliseconds(options_.session_timeout_ms);
  }

  std::string trouble() const {
    const std::lock_guard lock(mutex_);
    return trouble_;
  }

  Status Commit(int32_t generation, const std::vector<GroupOffset>& offsets, int64_t timeout_ms) {
    const Clock::time_point deadline = After(timeout_ms);
    v1::GroupMemberRequest request = CommitRequest(offsets);
    const auto is_decided = [&] { return admitted_ || !ended_.ok() || !Owns(generation, offsets); };
    bool maybe_done = false;
    const auto failed = [&](const Error& why) { return maybe_done ? MayBeCommitted(why) : why; };
    std::unique_lock lock(mutex_);
    while (Clock::now() < deadline && MonotonicWaitUntil(changed_, lock, deadline, is_decided)) {
      if (!ended_.ok()) return failed(ended_.error());
      if (!Owns(generation, offsets)) return failed(WentOn());
      const int64_t number = ++commits_;
      request.mutable_commit()->set_number(number);
      stream_->Send(request);
      const uint64_t stream = streams_;
      MonotonicWaitUntil(changed_, lock, deadline,
                         [&] { return ack_.number() == number || streams_ != stream; });
      if (ack_.number() != number) {
        maybe_done = true;
        continue;
      }
      const std::optional<Failure> failure = FailureIn(ack_);
      if (!failure) return {};
      if (!failure->retriable) return failed(failure->error);
      maybe_done = maybe_done || failure->fate_unknown;
      trouble_ = failure->error.message;
      MonotonicWaitUntil(changed_, lock,
                         std::min(deadline, After(core_.options.max_retry_backoff_ms)));
    }
    return failed({ErrorCode::kUnavailable,
                   trouble_.empty() ? "the group's coordinator did not answer in time" : trouble_});
  }

  void CommitInBackground(int32_t generation, const std::vector<GroupOffset>& offsets) {
    v1::GroupMemberRequest request = CommitRequest(offsets);
    const std::lock_guard lock(mutex_);
    background_number_ = ++commits_;
    background_outcome_ = Error{ErrorCode::kUnavailable, "the group does not hear this member"};
    if (!admitted_ || leaving_ || !Owns(generation, offsets)) return;
    background_outcome_.reset();
    request.mutable_commit()->set_number(background_number_);
    stream_->Send(std::move(request));
  }

  std::optional<Status> BackgroundOutcome() const {
    const std::lock_guard lock(mutex_);
    return background_outcome_;
  }

  bool Release(uint64_t version) {
    const std::lock_guard lock(mutex_);
    if (membership_.version != version) return false;
    if (subscribe_.incremental()) {
      DropRevoked();
    } else {
      Enter(Phase::kJoining);
    }
    if (!admitted_) return true;  // the next stream is told to release, if that is still due
    v1::GroupMemberRequest request;
    request.mutable_released();
    stream_->Send(std::move(request));
    return true;
  }

 private:
  // ---- on `thread_` ----

  void Run() {
    for (;;) {
      const std::string node = core_.nodes.Next();
      const std::optional<Failure> failure = TakePartAt(node);
      std::unique_lock lock(mutex_);
      if (!failure || leaving_) return;
      trouble_ = failure->error.message;
      if (!failure->retriable) {
        return End(failure->error);
      }
      LeaveIfIdle();
      core_.nodes.Failed(node);
      const Clock::time_point again = After(core_.options.max_retry_backoff_ms);
      if (MonotonicWaitUntil(changed_, lock, again, [this] { return leaving_; })) return;
    }
  }

  /// Until the stream ends. nullopt: the member has left.
  std::optional<Failure> TakePartAt(const std::string& node) {
    auto context = std::make_unique<grpc::ClientContext>();
    const Reply<Freshness> confirmed = ConfirmNode(core_, {node, silence_ms_});
    if (!confirmed.ok()) return confirmed.failure();
    const auto token = core_.channels.AuthenticateAndWait(node, context.get(), silence_ms_);
    if (!token.ok()) return token.failure();
    JoinStream stream(core_.channels.To(node), std::move(context), token.value());
    if (!Subscribe(&stream)) return std::nullopt;
    Clock::time_point silent_at = After(silence_ms_);
    Clock::time_point heartbeat_at = After(kHeartbeatMs);
    bool answered = false;
    while (!stream.ended() && Clock::now() < silent_at) {
      if (const auto response = stream.Next(kHeartbeatMs / 2)) {
        answered = true;
        silent_at = After(silence_ms_);
        if (!OnResponse(*response)) break;
      }
      if (Clock::now() < heartbeat_at) continue;
      heartbeat_at = After(kHeartbeatMs);
      v1::GroupMemberRequest request;
      request.mutable_heartbeat();
      stream.Send(std::move(request));
      const std::lock_guard lock(mutex_);
      LeaveIfIdle();
    }
    Disconnect();
    if (stream.ended()) return core_.channels.Outcome(node, stream.status(), token.value());
    stream.Cancel();  // or the node might still admit a member that nobody listens to
    if (auto missing = answered ? std::nullopt : MissingCoordinator(node)) return missing;
    return core_.channels.Outcome(node, {grpc::StatusCode::DEADLINE_EXCEEDED, ""});
  }

  /// A healthy node is silent too while it waits for the group to have a coordinator.
  std::optional<Failure> MissingCoordinator(const std::string& node) {
    v1::FindCoordinatorRequest request;
    request.set_group(options_.group);
    const auto found = core_.channels.Call<v1::FindCoordinatorResponse>({node, kAskWhyMs}, request);
    if (found.ok() || !found.failure().retriable) return std::nullopt;
    return found.failure();
  }

  /// False: the member is leaving.
  bool Subscribe(JoinStream* stream) {
    const std::lock_guard lock(mutex_);
    if (leaving_) return false;
    stream_ = stream;
    v1::GroupMemberRequest request;
    *request.mutable_subscribe() = subscribe_;
    for (const GroupOffset& held : membership_.partitions) {
      if (!subscribe_.incremental()) break;
      v1::PartitionId& owned = *request.mutable_subscribe()->add_owned();
      owned.set_topic(held.where.topic);
      owned.set_partition(held.where.partition);
    }
    stream->Send(std::move(request));
    return true;
  }

  void Disconnect() {
    const std::lock_guard lock(mutex_);
    stream_ = nullptr;
    ++streams_;
    admitted_ = false;
    if (!background_outcome_) {
      background_outcome_ = MayBeCommitted({.message = "the stream to the coordinator broke"});
    }
    changed_.notify_all();
  }

  /// False: the node is wrong about what the member holds, and a new stream must tell it.
  bool OnResponse(const v1::GroupMemberResponse& response) {
    const std::lock_guard lock(mutex_);
    const uint64_t version = membership_.version;
    bool agrees = true;
    trouble_.clear();
    if (response.has_joined()) OnJoined(response.joined().member_id());
    if (response.has_commit_ack()) OnCommitAck(response.commit_ack());
    if (subscribe_.incremental()) {
      if (response.has_assignment()) agrees = OnAddition(response.assignment());
      if (response.has_revoke()) OnRevocation(response.revoke());
    } else if (response.has_assignment()) {
      OnAssignment(response.assignment());
    } else if (response.has_revoke()) {
      admitted_ = true;
      if (response.revoke().lost()) ++membership_.losses;
      Enter(response.revoke().lost() ? Phase::kLost : Phase::kRevoking);
    }
    // A node also answers the heartbeats of a member that the group has given up, while it joins.
    if (admitted_) heard_at_ = Clock::now();
    changed_.notify_all();
    if (membership_.version != version) options_.on_change();
    return agrees;
  }

  // ---- with `mutex_` held ----

  void OnJoined(const std::string& member_id) {
    subscribe_.set_member_id(member_id);
    const bool is_other = std::exchange(membership_.member_id, member_id) != member_id;
    if (!is_other || subscribe_.incremental() || !HoldsGeneration()) return;
    ++membership_.losses;
    Enter(Phase::kJoining);
  }

  void OnCommitAck(const v1::GroupMemberResponse::CommitAck& ack) {
    if (ack.number() == background_number_) {
      const std::optional<Failure> failure = FailureIn(ack);
      background_outcome_ = failure ? Status(failure->error) : Status();
    } else if (ack.number() > ack_.number()) {
      ack_ = ack;
    }
  }

  void Leave() {
    if (!std::exchange(leaving_, true) && stream_ != nullptr) {
      v1::GroupMemberRequest request;
      request.mutable_leave();
      options_.instance_id.empty() ? stream_->Send(std::move(request)) : stream_->Cancel();
    }
    changed_.notify_all();
  }

  void LeaveIfIdle() {
    const int64_t most_ms = options_.max_idle_ms;
    if (leaving_ || most_ms == 0 || Clock::now() - awaited_at_ <= milliseconds(most_ms)) return;
    has_idled_ = true;
    Leave();
    End({ErrorCode::kFailedPrecondition,
         "the consumer left group '" + options_.group + "', since it did not poll for " +
             std::to_string(most_ms) +
             " ms; poll more often or fewer records, or raise max_poll_interval_ms"});
  }

  void End(const Error& why) {
    ended_ = why;
    ++membership_.losses;
    changed_.notify_all();
    options_.on_change();
  }

  bool HoldsGeneration() const {
    return membership_.phase == Phase::kReading || membership_.phase == Phase::kRevoking;
  }

  bool Owns(int32_t generation, const std::vector<GroupOffset>& offsets) const {
    if (subscribe_.incremental()) return HoldsAll(offsets);
    return membership_.generation == generation && HoldsGeneration();
  }

  void OnAssignment(const v1::GroupMemberResponse::Assignment& assignment) {
    admitted_ = true;
    const int32_t generation = assignment.generation();
    // A new stream has taken the place of the last one, and nothing has moved.
    if (membership_.phase == Phase::kReading && membership_.generation == generation) return;
    // The group rebalanced while no stream could tell this member.
    if (HoldsGeneration() && membership_.generation != generation) ++membership_.losses;
    subscribe_.set_generation(generation);
    membership_.generation = generation;
    Enter(Phase::kReading);
    for (const v1::GroupOffset& one : assignment.partitions()) {
      membership_.partitions.push_back(FromProto(one));
    }
  }

  void Enter(Phase phase) {
    membership_.phase = phase;
    membership_.partitions.clear();
    ++membership_.version;
  }

  // ---- of an incremental member, with `mutex_` held ----

  /// False: it keeps a partition that the member released after this stream had begun.
  bool OnAddition(const v1::GroupMemberResponse::Assignment& assignment) {
    admitted_ = true;
    subscribe_.set_generation(assignment.generation());
    std::set<TopicPartition> kept;
    for (const v1::PartitionId& one : assignment.kept())
      kept.insert({one.topic(), one.partition()});
    std::erase_if(membership_.partitions,
                  [&kept](const GroupOffset& held) { return !kept.contains(held.where); });
    const bool agrees = membership_.partitions.size() == kept.size();
    for (const v1::GroupOffset& one : assignment.partitions()) {
      membership_.partitions.push_back(FromProto(one));
    }
    membership_.generation = assignment.generation();
    membership_.revoked.clear();
    Change(Phase::kReading, assignment.awaits_more());
    return agrees;
  }

  void OnRevocation(const v1::GroupMemberResponse::Revoke& revoke) {
    admitted_ = true;
    membership_.revoked.clear();
    if (revoke.lost()) {
      membership_.partitions.clear();
      ++membership_.losses;
      return Change(Phase::kLost, true);
    }
    for (const v1::PartitionId& one : revoke.partitions()) {
      membership_.revoked.insert({one.topic(), one.partition()});
    }
    if (revoke.partitions().empty()) {
      for (const GroupOffset& held : membership_.partitions) membership_.revoked.insert(held.where);
    }
    Change(Phase::kRevoking, true);
  }

  void DropRevoked() {
    const std::set<TopicPartition> revoked = std::exchange(membership_.revoked, {});
    std::erase_if(membership_.partitions,
                  [&revoked](const GroupOffset& held) { return revoked.contains(held.where); });
    Change(Phase::kReading, true);
  }

  void Change(Phase phase, bool awaits_more) {
    membership_.phase = phase;
    membership_.awaits_more = awaits_more;
    ++membership_.version;
  }

  /// After a loss the offsets are older than the partitions, until the owner has heard of it.
  bool HoldsAll(const std::vector<GroupOffset>& offsets) const {
    std::set<TopicPartition> held;
    for (const GroupOffset& one : membership_.partitions) held.insert(one.where);
    return losses_seen_ == membership_.losses &&
           std::ranges::all_of(
               offsets, [&held](const GroupOffset& one) { return held.contains(one.where); });
  }

  Core& core_;
  const MemberOptions options_;
  const int64_t silence_ms_;
  std::thread thread_;

  // Under mutex_.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  v1::GroupMemberRequest::Subscribe subscribe_;  // of the next stream
  JoinStream* stream_ = nullptr;
  uint64_t streams_ = 0;   // that have ended
  bool admitted_ = false;  // `stream_` has brought an assignment or a revoke
  Membership membership_;
  uint64_t losses_seen_ = 0;  // by the owner
  int64_t commits_ = 0;
  v1::GroupMemberResponse::CommitAck ack_;  // the last one
  int64_t background_number_ = 0;
  std::optional<Status> background_outcome_ = Status();
  Clock::time_point awaited_at_ = Clock::now();
  Clock::time_point heard_at_ = Clock::now();
  bool has_idled_ = false;
  std::string trouble_;
  Status ended_;
  bool leaving_ = false;
};

GroupMember::GroupMember(Client& client, MemberOptions options)
    : impl_(std::make_unique<Impl>(client.core(), std::move(options))) {}

GroupMember::~GroupMember() = default;

Result<Membership> GroupMember::Await(uint64_t version, int64_t timeout_ms) {
  return impl_->Await(version, timeout_ms);
}

bool GroupMember::HasNews(uint64_t version) { return impl_->HasNews(version); }

Membership GroupMember::Peek() const { return impl_->Peek(); }

bool GroupMember::has_idled() const { return impl_->has_idled(); }

bool GroupMember::is_overdue() const { return impl_->is_overdue(); }

std::string GroupMember::trouble() const { return impl_->trouble(); }

Status GroupMember::Commit(int32_t generation, const std::vector<GroupOffset>& offsets,
                           int64_t timeout_ms) {
  return impl_->Commit(generation, offsets, timeout_ms);
}

void GroupMember::CommitInBackground(int32_t generation, const std::vector<GroupOffset>& offsets) {
  impl_->CommitInBackground(generation, offsets);
}

std::optional<Status> GroupMember::BackgroundOutcome() const { return impl_->BackgroundOutcome(); }

bool GroupMember::Release(uint64_t version) { return impl_->Release(version); }

}  // namespace jangada::client
