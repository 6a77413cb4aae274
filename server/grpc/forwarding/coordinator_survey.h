// CoordinatorSurvey: asks every node for its part of a listing of groups or transactional ids.
// While a coordinator changes, neither the old nor the new one lists its ids, so all nodes are then
// asked again. They also are if a live node fails, which may just have started or been elected.
// No listing waits for a dead node. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/latch.h"
#include "server/broker/broker.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {

/// The leaders of an internal topic as this node knew them before a listing.
class KnownCoordinators {
 public:
  KnownCoordinators(const Broker& broker, std::string topic)
      : broker_(&broker), topic_(std::move(topic)) {
    const auto info = broker.metadata()->FindTopic(topic_);
    if (info == nullptr) return;
    for (const PartitionInfo& partition : info->partitions) {
      if (const auto known = broker.KnownLeaderOf({topic_, partition.partition})) {
        leaders_[partition.partition] = {known->node, known->epoch};
      } else if (std::ranges::count(partition.replicas, broker.self()) > 0) {
        awaits_election_ = true;
      }
    }
  }

  /// Whether they are still the same, and each partition with a replica on this node has one. Else
  /// the listing may lack ids that this node stores.
  [[nodiscard]] bool AreSettled() const {
    return !awaits_election_ && KnownCoordinators(*broker_, topic_).leaders_ == leaders_;
  }

 private:
  const Broker* broker_;
  std::string topic_;
  std::map<int32_t, std::pair<NodeId, int32_t>> leaders_;  // with their epochs, by partition
  bool awaits_election_ = false;
};

/// `Part` is the answer of one node. `kGaps` is its field for the nodes whose ids may be missing,
/// in which a node names itself unless its KnownCoordinators are settled.
template <class Part, auto kGaps>
class CoordinatorSurvey : public std::enable_shared_from_this<CoordinatorSurvey<Part, kGaps>> {
 public:
  using Parts = std::map<NodeId, Part>;  // that of a node which did not answer only names it
  using Ask = std::function<void(NodeId, const CallScope&, Callback<Result<Part>>)>;

  /// The coordinators are the leaders of the internal `topic`.
  CoordinatorSurvey(const Broker& broker, std::string topic, CallScope scope, Ask ask)
      : broker_(broker), topic_(std::move(topic)), scope_(std::move(scope)), ask_(std::move(ask)) {}

  /// If the coordinators do not settle in time, `done` gets what the nodes have then.
  void Run(Callback<Parts> done) {
    const auto self = this->shared_from_this();
    Retry(
        scope_.WithDeadline(AfterNow(kPatienceUs)), /*idempotent=*/true,
        [self](Callback<Status> attempted) { self->Attempt(std::move(attempted)); },
        [self, done = std::move(done)](const Status&) mutable { done(std::move(self->parts_)); });
  }

 private:
  /// For one node's answer, and for the coordinators to settle.
  static constexpr int64_t kPatienceUs = 3'000'000;

  static bool HasGap(Part& part) { return !(part.*kGaps)()->empty(); }
  static void NoteGap(NodeId node, Part& part) {
    if (!HasGap(part)) (part.*kGaps)()->Add(node.value());
  }

  void Attempt(Callback<Status> attempted) {
    AskAll([self = this->shared_from_this(), coordinators = KnownCoordinators(broker_, topic_),
            attempted = std::move(attempted)]() mutable {
      const Broker& broker = self->broker_;
      if (!coordinators.AreSettled()) NoteGap(broker.self(), self->parts_[broker.self()]);
      const bool asks_again = std::ranges::any_of(self->parts_, [&broker](auto& one) {
        return HasGap(one.second) && broker.IsLive(one.first);
      });
      if (!asks_again) return attempted(Status());
      attempted(Error{ErrorCode::kUnavailable, "the coordinators are changing"});
    });
  }

  /// Each answer is written to a place of its own, so there is no lock.
  void AskAll(Callback<> done) {
    parts_ = {{broker_.self(), Part()}};
    const ClusterMetadataPtr metadata = broker_.metadata();
    for (const auto& [id, node] : metadata->nodes) parts_.try_emplace(id);
    const CallScope scope = scope_.WithDeadline(AfterNow(kPatienceUs));
    // The loop counts too, so that the parts stay while it runs.
    const auto latch =
        std::make_shared<Latch>(static_cast<int>(parts_.size()) + 1, std::move(done));
    for (auto& [node, part] : parts_) {
      ask_(node, scope, [latch, id = node, place = &part](Result<Part> answer) {
        if (answer.ok()) {
          *place = *std::move(answer);
        } else {
          NoteGap(id, *place);
        }
        latch->Done();
      });
    }
    latch->Done();
  }

  const Broker& broker_;
  const std::string topic_;
  const CallScope scope_;
  const Ask ask_;
  Parts parts_;  // of the last attempt
};

}  // namespace jangada::server::grpc_api
