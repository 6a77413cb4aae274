// WorkerContext: what the parts of one worker's stream share. All of them run on the stream's
// strand.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "server/grpc/forwarding/queue_leaders.h"
#include "server/grpc/log/quota_pacer.h"

namespace jangada::server::grpc_api {

struct WorkerContext {
  /// `its_post` runs a task on the strand, unless the stream has finished. Any thread may call a
  /// copy of it at any time.
  WorkerContext(ServiceContext& its_shared, const Admission& its_admission,
                const CallScope& its_scope, std::function<void(Callback<>)> its_post)
      : shared(its_shared), admission(its_admission), scope(its_scope), post(std::move(its_post)) {}

  /// A callback for any thread that runs `function` on the strand.
  template <class... Args, class F>
  Callback<Args...> OnStrand(F function) const {
    return [post = post, function = std::move(function)](Args... args) mutable {
      post([function = std::move(function), ... args = std::move(args)]() mutable {
        function(std::move(args)...);
      });
    };
  }
  QueueWorkerRef WorkerAt(const TopicPartition& where) const {
    return {queue, worker_id, where, stream_id};
  }
  /// Tells a topic from an earlier one of its name. nullopt: there is none at present.
  std::optional<GroupId> KeyOfTopic(const std::string& name) const {
    const auto topic = shared.broker.metadata()->FindTopic(name);
    return topic == nullptr ? std::nullopt : std::optional(KeyOf(*topic));
  }

  ServiceContext& shared;
  const Admission& admission;
  const CallScope& scope;
  const std::function<void(Callback<>)> post;
  QueueLeaders leaders{shared, scope};
  const QuotaPacer pacer{shared, admission, scope, quotas::Direction::kFetch};
  std::string queue;
  std::string worker_id;
  int64_t stream_id = 0;
  /// What is to be sent, and the share of the memory budget that its records take.
  v1::ReceiveResponse outbox;
  AnswerBudget::Share outbox_share;
};

}  // namespace jangada::server::grpc_api
