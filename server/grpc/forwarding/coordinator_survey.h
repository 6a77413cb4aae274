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
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "server/broker/broker.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {

template <class Part>
class CoordinatorSurvey : public std::enable_shared_from_this<CoordinatorSurvey<Part>> {
 public:
  using Parts = std::map<NodeId, std::optional<Part>>;  // nullopt: the node did not answer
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
        [self, done = std::move(done)](const Status&) mutable {
          if (!self->parts_.empty()) return done(std::move(self->parts_));
          self->AskAll([self, done = std::move(done)]() mutable { done(std::move(self->parts_)); });
        });
  }

 private:
  using Leaders = std::vector<std::pair<NodeId, int32_t>>;  // with their epochs

  /// For one node's answer, and for the coordinators to settle.
  static constexpr int64_t kPatienceUs = 3'000'000;

  static Error Unsettled() { return {ErrorCode::kUnavailable, "the coordinators are changing"}; }

  /// nullopt: a partition has none.
  std::optional<Leaders> KnownLeaders() const {
    Leaders leaders;
    const auto topic = broker_.metadata()->FindTopic(topic_);
    if (topic == nullptr) return leaders;
    for (const PartitionInfo& partition : topic->partitions) {
      const std::optional<KnownLeader> known = broker_.KnownLeaderOf({topic_, partition.partition});
      if (!known) return std::nullopt;
      leaders.emplace_back(known->node, known->epoch);
    }
    return leaders;
  }

  void Attempt(Callback<Status> attempted) {
    parts_.clear();
    std::optional<Leaders> before = KnownLeaders();
    if (!before) return attempted(Unsettled());
    AskAll([self = this->shared_from_this(), before = std::move(before),
            attempted = std::move(attempted)]() mutable {
      const bool lacks_part = std::ranges::any_of(self->parts_, [&self](const auto& one) {
        return !one.second && self->broker_.IsLive(one.first);
      });
      attempted(lacks_part || self->KnownLeaders() != before ? Status(Unsettled()) : Status());
    });
  }

  /// Each answer is written to a place of its own, so there is no lock.
  void AskAll(Callback<> done) {
    parts_.try_emplace(broker_.self());
    const ClusterMetadataPtr metadata = broker_.metadata();
    for (const auto& [id, node] : metadata->nodes) parts_.try_emplace(id);
    const CallScope scope = scope_.WithDeadline(AfterNow(kPatienceUs));
    // The loop counts too, so that the parts stay while it runs.
    const auto latch =
        std::make_shared<Latch>(static_cast<int>(parts_.size()) + 1, std::move(done));
    for (auto& [node, part] : parts_) {
      ask_(node, scope, [latch, place = &part](Result<Part> answer) {
        if (answer.ok()) place->emplace(*std::move(answer));
        latch->Done();
      });
    }
    latch->Done();
  }

  const Broker& broker_;
  const std::string topic_;
  const CallScope scope_;
  const Ask ask_;
  Parts parts_;  // of the last attempt; empty: it asked nobody
};

}  // namespace jangada::server::grpc_api
