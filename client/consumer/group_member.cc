#include "client/consumer/group_member.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "client/consumer/join_stream.h"
#include "client/routing/ask.h"
#include "client/wire/conversions.h"

namespace jangada::client {
namespace {

using Clock = std::chrono::steady_clock;
using Phase = Membership::Phase;
using std::chrono::milliseconds;

/// Short, because the next member waits so long for the partitions of one that was killed.
constexpr int32_t kSessionMs = 10'000;
constexpr int64_t kHeartbeatMs = 500;
/// A node that answers no heartbeat for so long hangs.
constexpr int64_t kSilenceMs = 3'000;
constexpr int64_t kAskWhyMs = 1'000;
static_assert(2 * kSilenceMs + kAskWhyMs < kSessionMs,
              "another node is reached within the session");
constexpr int64_t kLeaveMs = 2'000;

Clock::time_point After(int64_t ms) { return Clock::now() + milliseconds(ms); }

v1::GroupMemberRequest CommitRequest(const std::vector<GroupOffset>& offsets) {
  v1::GroupMemberRequest request;
  for (const GroupOffset& offset : offsets)
    *request.mutable_commit()->add_offsets() = ToProto(offset);
  return request;
}

std::optional<Failure> FailureIn(const v1::GroupMemberResponse::CommitAck& ack) {
  if (ack.has_error()) return FailureOf(ack.error());
  if (ack.failed_size() > 0) return FailureOf(ack.failed(0).error());
  return std::nullopt;
}

}  // namespace

class GroupMember::Impl {
 public:
  Impl(Core& core, std::string group, std::string topic, bool incremental) : core_(core) {
    subscribe_.set_incremental(incremental);
    subscribe_.set_group(std::move(group));
    subscribe_.add_topics(std::move(topic));
    subscribe_.set_client_id("jangada-consume");
    subscribe_.set_session_timeout_ms(kSessionMs);
    thread_ = std::thread([this] { Run(); });
  }

  ~Impl() {
    {
      std::unique_lock lock(mutex_);
      leaving_ = true;
      changed_.notify_all();
      if (stream_ != nullptr) {
        v1::GroupMemberRequest request;
        request.mutable_leave();
        stream_->Send(std::move(request));
        const auto has_left = [this] { return stream_ == nullptr; };
        if (!changed_.wait_until(lock, After(kLeaveMs), has_left)) stream_->Cancel();
      }
    }
    thread_.join();
  }

  Result<Membership> Await(uint64_t version, int64_t timeout_ms) {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, After(timeout_ms),
                        [&] { return membership_.version != version || !ended_.ok(); });
    TRY(ended_);
    losses_seen_ = membership_.losses;
    return membership_;
  }

  std::string trouble() const {
    const std::lock_guard lock(mutex_);
    return trouble_;
  }

  Status Commit(int32_t generation, const std::vector<GroupOffset>& offsets, int64_t timeout_ms) {
    const Clock::time_point deadline = After(timeout_ms);
    v1::GroupMemberRequest request = CommitRequest(offsets);
    const auto owns = [&] {
      if (subscribe_.incremental()) return HoldsAll(offsets);
      return membership_.generation == generation &&
             (membership_.phase == Phase::kReading || membership_.phase == Phase::kRevoking);
    };
    const auto is_decided = [&] { return admitted_ || !ended_.ok() || !owns(); };
    std::unique_lock lock(mutex_);
    while (Clock::now() < deadline && changed_.wait_until(lock, deadline, is_decided)) {
      TRY(ended_);
      if (!owns()) {
        return Error{ErrorCode::kFailedPrecondition, "the group went on without this member"};
      }
      const int64_t number = ++commits_;
      request.mutable_commit()->set_number(number);
      stream_->Send(request);
      changed_.wait_until(lock, deadline, [&] { return ack_.number() == number || !admitted_; });
      if (ack_.number() != number) continue;
      const std::optional<Failure> failure = FailureIn(ack_);
      if (!failure) return {};
      if (!failure->retriable) return failure->error;
      trouble_ = failure->error.message;
      changed_.wait_until(lock, After(core_.options.max_retry_backoff_ms));
    }
    return Error{ErrorCode::kUnavailable,
                 trouble_.empty() ? "the group's coordinator did not answer in time" : trouble_};
  }

  void Release(uint64_t version) {
    const std::lock_guard lock(mutex_);
    if (membership_.version != version) return;
    if (subscribe_.incremental()) {
      DropRevoked();
    } else {
      Enter(Phase::kJoining);
    }
    if (!admitted_) return;  // the next stream is told to release, if that is still due
    v1::GroupMemberRequest request;
    request.mutable_released();
    stream_->Send(std::move(request));
  }

 private:
  // ---- on `thread_` ----

  void Run() {
    for (;;) {
      const std::string node = core_.nodes.Next();
      const std::optional<Failure> failure = TakePartAt(node);
      std::unique_lock lock(mutex_);
      if (!failure) return;
      trouble_ = failure->error.message;
      if (!failure->retriable) {
        ended_ = failure->error;
        return changed_.notify_all();
      }
      core_.nodes.Failed(node);
      const Clock::time_point again = After(core_.options.max_retry_backoff_ms);
      if (changed_.wait_until(lock, again, [this] { return leaving_; })) return;
    }
  }

  /// Until the stream ends. nullopt: the member has left.
  std::optional<Failure> TakePartAt(const std::string& node) {
    auto context = std::make_unique<grpc::ClientContext>();
    const Reply<Freshness> confirmed = ConfirmNode(core_, {node, kSilenceMs});
    if (!confirmed.ok()) return confirmed.failure();
    const Reply<Nothing> ready = AwaitOnLoop(core_.loop, [&](Done<Nothing> done) {
      core_.channels.Authenticate(node, context.get(), kSilenceMs, std::move(done));
    });
    if (!ready.ok()) return ready.failure();
    JoinStream stream(core_.channels.To(node), std::move(context));
    if (!Subscribe(&stream)) return std::nullopt;
    Clock::time_point silent_at = After(kSilenceMs);
    Clock::time_point heartbeat_at = After(kHeartbeatMs);
    bool answered = false;
    while (!stream.ended() && Clock::now() < silent_at) {
      if (const auto response = stream.Next(kHeartbeatMs / 2)) {
        answered = true;
        silent_at = After(kSilenceMs);
        OnResponse(*response);
      }
      if (Clock::now() < heartbeat_at) continue;
      heartbeat_at = After(kHeartbeatMs);
      v1::GroupMemberRequest request;
      request.mutable_heartbeat();
      stream.Send(std::move(request));
    }
    Disconnect();
    if (stream.ended()) return core_.channels.Outcome(node, stream.status());
    stream.Cancel();  // or the node might still admit a member that nobody listens to
    if (auto missing = answered ? std::nullopt : MissingCoordinator(node)) return missing;
    return core_.channels.Outcome(node, {grpc::StatusCode::DEADLINE_EXCEEDED, ""});
  }

  /// A healthy node is silent too while it waits for the group to have a coordinator.
  std::optional<Failure> MissingCoordinator(const std::string& node) {
    v1::FindCoordinatorRequest request;
    request.set_group(subscribe_.group());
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
    admitted_ = false;
    changed_.notify_all();
  }

  void OnResponse(const v1::GroupMemberResponse& response) {
    const std::lock_guard lock(mutex_);
    trouble_.clear();
    if (response.has_joined()) subscribe_.set_member_id(response.joined().member_id());
    if (response.has_commit_ack()) ack_ = response.commit_ack();
    if (subscribe_.incremental()) {
      if (response.has_assignment()) OnAddition(response.assignment());
      if (response.has_revoke()) OnRevocation(response.revoke());
    } else if (response.has_assignment()) {
      OnAssignment(response.assignment());
    } else if (response.has_revoke()) {
      admitted_ = true;
      Enter(response.revoke().lost() ? Phase::kLost : Phase::kRevoking);
    }
    changed_.notify_all();
  }

  void OnAssignment(const v1::GroupMemberResponse::Assignment& assignment) {
    admitted_ = true;
    const int32_t generation = assignment.generation();
    // A new stream has taken the place of the last one, and nothing has moved.
    if (membership_.phase == Phase::kReading && membership_.generation == generation) return;
    subscribe_.set_generation(generation);
    membership_.generation = generation;
    Enter(Phase::kReading);
    for (const v1::GroupOffset& one : assignment.partitions()) {
      membership_.partitions.push_back({{one.topic(), one.partition()}, one.offset()});
    }
  }

  /// REQUIRES: `mutex_` is held.
  void Enter(Phase phase) {
    membership_.phase = phase;
    membership_.partitions.clear();
    ++membership_.version;
  }

  // ---- of an incremental member, with `mutex_` held ----

  void OnAddition(const v1::GroupMemberResponse::Assignment& assignment) {
    admitted_ = true;
    subscribe_.set_generation(assignment.generation());
    std::set<TopicPartition> kept;
    for (const v1::PartitionId& one : assignment.kept())
      kept.insert({one.topic(), one.partition()});
    std::erase_if(membership_.partitions,
                  [&kept](const GroupOffset& held) { return !kept.contains(held.where); });
    for (const v1::GroupOffset& one : assignment.partitions()) {
      membership_.partitions.push_back({{one.topic(), one.partition()}, one.offset()});
    }
    membership_.generation = assignment.generation();
    membership_.revoked.clear();
    Change(Phase::kReading, assignment.awaits_more());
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
  std::thread thread_;

  // Under mutex_.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  v1::GroupMemberRequest::Subscribe subscribe_;  // of the next stream
  JoinStream* stream_ = nullptr;
  bool admitted_ = false;  // `stream_` has brought an assignment or a revoke
  Membership membership_;
  uint64_t losses_seen_ = 0;  // by the owner
  int64_t commits_ = 0;
  v1::GroupMemberResponse::CommitAck ack_;  // the last one
  std::string trouble_;
  Status ended_;
  bool leaving_ = false;
};

GroupMember::GroupMember(Client& client, std::string group, std::string topic, bool incremental)
    : impl_(
          std::make_unique<Impl>(client.core(), std::move(group), std::move(topic), incremental)) {}

GroupMember::~GroupMember() = default;

Result<Membership> GroupMember::Await(uint64_t version, int64_t timeout_ms) {
  return impl_->Await(version, timeout_ms);
}

std::string GroupMember::trouble() const { return impl_->trouble(); }

Status GroupMember::Commit(int32_t generation, const std::vector<GroupOffset>& offsets,
                           int64_t timeout_ms) {
  return impl_->Commit(generation, offsets, timeout_ms);
}

void GroupMember::Release(uint64_t version) { impl_->Release(version); }

}  // namespace jangada::client
