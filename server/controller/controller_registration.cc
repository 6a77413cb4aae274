// This node in its cluster: it registers, keeps what is registered of it true, and ends once it was
// removed. On group 0's shard.
#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "base/log.h"
#include "server/controller/controller_impl.h"
#include "server/controller/placement.h"

namespace jangada::server {
namespace {

using request::Answer;

constexpr int64_t kRegisterPatienceUs = 10'000'000;
/// A node that the cluster has forgotten ends after this, once it has answered who removed it.
constexpr int64_t kForgottenGraceUs = 5'000'000;
constexpr int64_t kAskForgottenUs = 500'000;
/// The others don't even talk to a node that is forgotten: that is known after so long.
constexpr int64_t kForgottenPatienceUs = 2'000'000;
constexpr int64_t kRegisterAgainUs = 100'000;
/// Two processes that both take themselves for this node must not fill the log.
constexpr int64_t kCorrectEveryUs = 1'000'000;

/// What a node says of itself, besides its disk.
auto WhereIs(const NodeInfo& node) {
  return std::tie(node.rack, node.peer, node.grpc, node.kafka, node.http, node.kafka_listeners);
}

/// Peers refuse with one code for many reasons, such as a folder of another cluster. The
/// controller's own answers name no reason, so there only the sentence tells.
ErrorReason ReasonOf(const Answer& refusal) {
  if (refusal.reason != ErrorReason::kUnspecified) return refusal.reason;
  const auto says = [&](const char* words) {
    return refusal.message.find(words) != std::string::npos;
  };
  if (says(" is not a member of this cluster")) return ErrorReason::kNotAMember;
  const bool is_replaced = says(" with another disk: ") || says(" was replaced by an empty one");
  return is_replaced ? ErrorReason::kReplaced : ErrorReason::kUnspecified;
}

}  // namespace

/// Until the cluster has it, or refuses it for good: that ends the process.
void Controller::Impl::Register() {
  client->Submit(Registration(), kRegisterPatienceUs, [this](const Answer& answer) {
    if (!answer.error) {
      registered = true;
      current_from = answer.version;
      RegisterIfOutdated();
      NoteVersion();
      log::Info("registered node={} disk={}", options.self.id.value(),
                options.self.disk_id.ToString());
      return;
    }
    if (*answer.error == ErrorCode::kPermissionDenied) {
      return context.host.OnRefused({ErrorCode::kPermissionDenied, answer.message});
    }
    if (*answer.error == ErrorCode::kShuttingDown) return;
    log::Info("still registering node={} reason=\"{}\"", options.self.id.value(), answer.message);
    // Submitted anew from a timer: a fate unknown at the end of patience must not
    // recurse.
    After(kRegisterAgainUs, [](Impl& self) { self.Register(); });
  });
}

/// A node that was removed, and added again before it noticed and ended, is waited for: nothing is
/// placed on it until it registers. And a copy of this node's folder may have registered its own
/// addresses before it was refused.
void Controller::Impl::RegisterIfOutdated() {
  if (!registered || metadata->version < current_from) return;
  const NodeInfo* known = metadata->FindNode(options.self.id);
  if (known == nullptr) return;
  if (!known->disk_id.IsZero() && (WhereIs(*known) == WhereIs(options.self) || known->removing))
    return;
  registered = false;
  const int64_t delay_us = std::max<int64_t>(0, register_again_from_us - Now());
  register_again_from_us = Now() + delay_us + kCorrectEveryUs;
  After(delay_us, [](Impl& self) { self.Register(); });
}

/// A leader that had applied all that was committed before its term answered the registration. So
/// metadata of that version lacks nothing of what was decided before this node started.
void Controller::Impl::NoteVersion() {
  if (current || !registered || metadata->version < current_from) return;
  current = true;
  context.host.OnCurrent();
}

/// The last metadata that a removed node sees says so: it is not in it, or holds no partition.
bool Controller::Impl::HoldsNothing() const {
  const NodeId self = options.self.id;
  const NodeInfo* known = metadata->FindNode(self);
  if (known == nullptr) return registered && metadata->version >= current_from;
  return known->removing && known->disk_id == options.self.disk_id &&
         metadata->version >= replay_until && !HoldsPartitions(*metadata, self);
}

/// The others no longer talk to a node that was forgotten or replaced while it was frozen or cut
/// off. It may still hear those that shared its fate.
bool Controller::Impl::HearsNoMajority() const {
  return registered && metadata->nodes.size() > 1 &&
         2 * context.liveness.LiveNodes(Now()).size() <= metadata->nodes.size();
}

/// It may end when it is no member of group 0 any more, which its own log may never tell it. The
/// controller forgets it then and refuses to register it; before, group 0 may need its vote. It
/// ends when that is said a second time: meanwhile it may have been added again.
void Controller::Impl::EndIfForgotten() {
  if (asks_forgotten) return;
  if (!HoldsNothing() && !HearsNoMajority()) {
    forgotten = false;
    return;
  }
  asks_forgotten = true;
  client->Submit(Registration(), kForgottenPatienceUs, [this](const Answer& answer) {
    if (stopped) return;  // possibly by the destructor, on another thread
    const ErrorReason reason = ReasonOf(answer);
    const bool is_out = reason == ErrorReason::kNotAMember || reason == ErrorReason::kReplaced;
    const bool refused = answer.error == ErrorCode::kPermissionDenied &&
                         (HoldsNothing() || (HearsNoMajority() && is_out));
    if (refused && forgotten) return EndForgotten(answer);
    if (refused || !answer.error) forgotten = refused;  // other errors say nothing either way
    if (forgotten) CheckWaiting();
    After(refused ? kForgottenGraceUs : kAskForgottenUs, [](Impl& self) {
      self.asks_forgotten = false;
      self.EndIfForgotten();
    });
  });
}

/// Only the node's own metadata proves that its data is not needed: who refused it may lag.
void Controller::Impl::EndForgotten(const Answer& refusal) {
  if (!HoldsNothing())
    return context.host.OnRefused({ErrorCode::kPermissionDenied, refusal.message});
  const std::string name = "node " + std::to_string(options.self.id.value());
  context.host.OnRefused(
      {ErrorCode::kPermissionDenied, name + " was removed from the cluster and holds nothing any "
                                            "more: its data_dir can be deleted"});
}

}  // namespace jangada::server
