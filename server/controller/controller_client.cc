#include "server/controller/controller_client.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/controller/barrier_call.h"

namespace jangada::server {
namespace {

using request::Answer;
using request::Request;

constexpr int64_t kRetryUs = 50'000;
/// Of one attempt of a request that may be repeated: the node asked may hang.
constexpr int64_t kAttemptUs = 2'000'000;

// In these four, nullopt is a read barrier.

bool IsCreation(const std::optional<Request>& request) {
  return request && std::holds_alternative<request::CreateTopic>(*request);
}

bool IsRegistration(const std::optional<Request>& request) {
  return request && std::holds_alternative<request::RegisterNode>(*request);
}

bool MayRepeat(const std::optional<Request>& request) {
  return !request || request::IsRepeatable(*request);
}

PeerCall CallFor(const std::optional<Request>& request) {
  if (!request) return {kReadBarrierMethod, Bytes()};
  return {kControllerRequestMethod, request::EncodeRequest(*request)};
}

/// No effect, and another try may succeed.
bool IsSurelyNotDone(ErrorCode code) {
  return code == ErrorCode::kNotLeader || code == ErrorCode::kUnavailable ||
         code == ErrorCode::kThrottled;
}

/// What the last try was told says nothing of an earlier one.
Answer UnknownAfter(const Answer& refusal) {
  return request::Refusal({ErrorCode::kTimeout,
                           "the change may have been made, or may yet be; a later attempt was "
                           "refused: " +
                               refusal.message});
}

/// What the transport says is never the leader's word: a node that lags may refuse a connection to
/// which the cluster would agree.
Answer NotReached(const Error& error) {
  Answer answer = request::Refusal(error);
  if (error.code != ErrorCode::kTimeout) answer.error = ErrorCode::kUnavailable;
  return answer;
}

}  // namespace

ControllerClient::ControllerClient(NodeId self, std::vector<NodeId> first_peers, Executor& executor,
                                   Transport& transport, std::function<Status()> check_may_wait)
    : self_(self),
      first_peers_(std::move(first_peers)),
      executor_(executor),
      transport_(transport),
      check_may_wait_(std::move(check_may_wait)) {}

void ControllerClient::Attach(ControllerGroup& group, ControllerLeader& leader) {
  group_ = &group;
  leader_ = &leader;
}

void ControllerClient::SetNodes(const ClusterMetadata& metadata) {
  nodes_.clear();
  for (const auto& [id, node] : metadata.nodes) nodes_.push_back(id);
}

/// After a start the metadata is that of the last checkpoint, and may name only nodes that have
/// been replaced since. The membership of group 0 is the newest in the log.
std::vector<NodeId> ControllerClient::Peers() const {
  std::set<NodeId> peers(first_peers_.begin(), first_peers_.end());
  peers.insert(nodes_.begin(), nodes_.end());
  if (group_ != nullptr) {
    for (const NodeId node : group_->status().membership.membership.Members()) peers.insert(node);
  }
  peers.erase(self_);
  return {peers.begin(), peers.end()};
}

void ControllerClient::Submit(Request request, int64_t timeout_us, Callback<Answer> done) {
  Start(std::move(request), timeout_us, std::move(done));
}

void ControllerClient::ReadBarrier(int64_t timeout_us, Callback<Answer> done) {
  Start(std::nullopt, timeout_us, std::move(done));
}

void ControllerClient::Start(std::optional<Request> request, int64_t timeout_us,
                             Callback<Answer> done) {
  if (stopped_) {
    return done(request::Refusal({ErrorCode::kShuttingDown, "this node is being stopped"}));
  }
  auto asked = std::make_shared<Pending>();
  asked->request = std::move(request);
  asked->deadline_us = executor_.NowUs() + timeout_us;
  asked->done = std::move(done);
  asked->deadline_timer = executor_.After(timeout_us, [weak = weak_from_this(), asked] {
    if (auto self = weak.lock()) self->OnDeadline(asked);
  });
  asked->queued = IsCreation(asked->request);
  std::list<PendingPtr>& list = asked->queued ? queued_ : pending_;
  asked->place = list.insert(list.end(), asked);
  if (asked->queued) return StartQueued();
  Try(asked);
}

void ControllerClient::StartQueued() {
  while (!queued_.empty() && creations_ < kMaxCreationsUnderWay) {
    const PendingPtr asked = queued_.front();
    pending_.splice(pending_.end(), queued_, asked->place);
    asked->queued = false;
    ++creations_;
    Try(asked);
  }
}

void ControllerClient::Try(const PendingPtr& asked) {
  if (!asked->done) return;
  if (leader_ != nullptr && group_->IsReadyLeader()) {
    asked->under_way = true;
    auto on_answer = [weak = weak_from_this(), asked](Answer answer) {
      if (auto self = weak.lock()) self->OnAnswer(asked, std::move(answer));
    };
    if (!asked->request) return leader_->ReadBarrier(std::move(on_answer));
    leader_->Handle(*asked->request, std::move(on_answer));
  } else if (const Status may_wait = check_may_wait_ ? check_may_wait_() : Status();
             !may_wait.ok() && !IsRegistration(asked->request)) {
    const Answer refusal =
        request::Refusal({ErrorCode::kUnavailable, "the cluster's controller has no leader now (" +
                                                       may_wait.error().message + ")"});
    // Not at once: the caller may ask again in its callback.
    executor_.After(kRetryUs, [weak = weak_from_this(), asked, refusal] {
      const auto self = weak.lock();
      if (self) self->Finish(asked, asked->unknown_before ? UnknownAfter(refusal) : refusal);
    });
  } else if (const std::optional<NodeId> whom = WhomToAsk()) {
    Ask(asked, *whom);
  } else {
    TryLater(asked);
  }
}

void ControllerClient::Ask(const PendingPtr& asked, NodeId whom) {
  const int64_t left_us = asked->deadline_us - executor_.NowUs();
  const int64_t patience_us = MayRepeat(asked->request) ? std::min(left_us, kAttemptUs) : left_us;
  asked->under_way = true;
  transport_.Call(
      whom, CallFor(asked->request), patience_us,
      [weak = weak_from_this(), &executor = executor_, asked, whom](Result<Bytes> reply) {
        executor.Post([weak, asked, whom, reply = std::move(reply)] {
          if (auto self = weak.lock()) self->OnReply(asked, whom, reply);
        });
      });
}

void ControllerClient::TryLater(const PendingPtr& asked) {
  executor_.After(kRetryUs, [weak = weak_from_this(), asked] {
    if (auto self = weak.lock()) self->Try(asked);
  });
}

/// The leader that group 0's replica follows, or who was said to lead, or one node after the other.
std::optional<NodeId> ControllerClient::WhomToAsk() {
  if (group_ != nullptr) {
    const std::optional<NodeId> known = group_->status().leader;
    if (known && *known != self_) return known;
    if (known) return std::nullopt;  // about to lead: soon ready
  }
  if (hint_ && *hint_ != self_) return std::exchange(hint_, std::nullopt);
  const std::vector<NodeId> peers = Peers();
  if (peers.empty()) return std::nullopt;
  return peers[turns_++ % peers.size()];
}

void ControllerClient::OnReply(const PendingPtr& asked, NodeId from, const Result<Bytes>& reply) {
  if (!reply.ok()) {
    if (reply.error().code == ErrorCode::kPermissionDenied) {
      asked->shut_out_by.insert_or_assign(from, reply.error());
    }
    OnAnswer(asked, NotReached(reply.error()));
    if (asked->done) asked->last_refusal = reply.error();
    return;
  }
  asked->shut_out_by.erase(from);
  Result<Answer> answer =
      asked->request ? request::DecodeAnswer(reply->view()) : DecodeBarrierAnswer(reply->view());
  if (!answer.ok()) return OnAnswer(asked, request::Refusal(answer.error()));
  if (answer->leader && *answer->leader != from) hint_ = answer->leader;
  OnAnswer(asked, *std::move(answer));
}

void ControllerClient::OnAnswer(const PendingPtr& asked, Answer answer) {
  if (!asked->done) return;
  const bool fate_unknown = answer.error == ErrorCode::kTimeout;
  const bool again = answer.error && (IsSurelyNotDone(*answer.error) ||
                                      (fate_unknown && MayRepeat(asked->request)));
  if (!again || stopped_) {
    if (answer.error && asked->unknown_before) answer = UnknownAfter(answer);
    return Finish(asked, std::move(answer));
  }
  // An attempt whose fate is unknown stays so, whatever becomes of the next one.
  asked->unknown_before |= fate_unknown;
  asked->under_way = asked->unknown_before;
  asked->last_refusal = Error{*answer.error, std::move(answer.message)};
  TryLater(asked);
}

void ControllerClient::OnDeadline(const PendingPtr& asked) {
  if (asked->queued) {
    return Finish(
        asked,
        request::Refusal(
            {ErrorCode::kUnavailable,
             "other topics are still waiting to be created: nothing was changed, try again"}));
  }
  // A removed node also asks nodes that were removed with it, and those never refuse it.
  if (IsRegistration(asked->request) && asked->shut_out_by.size() > Peers().size() / 2) {
    return Finish(asked, request::Refusal(asked->shut_out_by.begin()->second));
  }
  if (asked->under_way) {
    return Finish(asked, request::Refusal({ErrorCode::kTimeout,
                                           "the controller did not answer in time: the change may "
                                           "have been made, or may yet be"}));
  }
  const std::optional<Error>& last = asked->last_refusal;
  if (last && last->code == ErrorCode::kPermissionDenied) {
    return Finish(asked, request::Refusal(*last));
  }
  const std::string why = last ? " (" + last->message + ")" : "";
  Finish(asked,
         request::Refusal({ErrorCode::kUnavailable, "the cluster's controller has no leader now" +
                                                        why + ": nothing was changed, try again"}));
}

void ControllerClient::Finish(const PendingPtr& asked, Answer answer) {
  if (!asked->done) return;
  (asked->queued ? queued_ : pending_).erase(asked->place);
  if (!asked->queued && IsCreation(asked->request)) {
    --creations_;
    if (!queued_.empty()) {
      executor_.Post([weak = weak_from_this()] {
        if (auto self = weak.lock()) self->StartQueued();
      });
    }
  }
  executor_.Cancel(asked->deadline_timer);
  Callback<Answer> done = std::exchange(asked->done, nullptr);
  done(std::move(answer));
}

void ControllerClient::Stop() {
  if (std::exchange(stopped_, true)) return;
  std::list<PendingPtr> all = pending_;
  all.insert(all.end(), queued_.begin(), queued_.end());
  for (const PendingPtr& asked : all) {
    Finish(asked, request::Refusal({ErrorCode::kShuttingDown,
                                    "this node is being stopped: what it was "
                                    "asked may have been done"}));
  }
}

}  // namespace jangada::server
