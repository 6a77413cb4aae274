// ThrottleChanger: KafkaOptions::change_throttles of this node. Any thread.
#pragma once

#include <cstdint>
#include <utility>

#include "server/broker/local_broker.h"
#include "server/cluster/move_throttles.h"
#include "server/kafka/handler_context.h"

namespace jangada::server {

class ThrottleChanger {
 public:
  /// `broker` outlives every call.
  explicit ThrottleChanger(LocalBroker& broker) : broker_(&broker) {}

  void operator()(kafka::KafkaOptions::ThrottlePlan plan, Callback<Status> done) const {
    broker_->AwaitCurrentMetadata(
        kBarrierUs, [broker = broker_, plan = std::move(plan),
                     done = std::move(done)](const Status& current) mutable {
          if (!current.ok()) return done(current);
          ClusterConfigChanges changes = plan(*broker->metadata());
          if (changes.empty()) return done({});
          broker->Submit(request::AlterClusterConfigs{{}, std::move(changes)}, std::move(done));
        });
  }

 private:
  static constexpr int64_t kBarrierUs = 10'000'000;

  LocalBroker* broker_;
};

}  // namespace jangada::server
