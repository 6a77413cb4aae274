// Routes: where one client believes leaders and coordinators to be. It asks any node, keeps the
// answer, and forgets it when a call there fails. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "tests/sim/clients.h"

namespace jangada::sim {

template <class T>
using Done = std::function<void(const Result<T>&)>;

/// Whom a call is for.
struct Target {
  enum class Kind : uint8_t { kPartition, kTransactionalId, kGroup };
  Kind kind = Kind::kPartition;
  std::string name;
  int32_t partition = 0;

  static Target Leader(const server::TopicPartition& where) {
    return {Kind::kPartition, where.topic, where.partition};
  }
  static Target OfId(std::string id) { return {Kind::kTransactionalId, std::move(id)}; }
  static Target OfGroup(std::string group) { return {Kind::kGroup, std::move(group)}; }
  friend auto operator<=>(const Target&, const Target&) = default;
};

class Routes {
 public:
  Routes(ClientContext& context, Random random) : context_(context), random_(random) {}

  /// One try. kUnavailable where nobody is known to ask.
  template <class T>
  void Call(const Target& target, std::function<void(NodeId, Done<T>)> call, Done<T> done) {
    Find(target, [this, target, call = std::move(call),
                  done = std::move(done)](const Result<NodeId>& node) {
      if (!node.ok()) return done(Error{ErrorCode::kUnavailable, node.error().message});
      call(*node, [this, target, done](const Result<T>& answer) {
        if (!answer.ok()) known_.erase(target);
        done(answer);
      });
    });
  }
  /// The same for a call of the broker itself.
  template <class T>
  void Ask(const Target& target, std::function<void(server::Broker&, Callback<Result<T>>)> ask,
           Done<T> done, int64_t more_time_us = 0) {
    const int64_t timeout_us = context_.swarm.transactions.call_timeout_us + more_time_us;
    Call<T>(
        target,
        [this, timeout_us, ask = std::move(ask)](NodeId node, Done<T> answered) {
          context_.client_network.Ask<T>(node, timeout_us, ask, std::move(answered));
        },
        std::move(done));
  }

 private:
  void Find(const Target& target, Done<NodeId> done);

  ClientContext& context_;
  Random random_;
  std::map<Target, NodeId> known_;
};

/// What a group's coordinator said, as one of the errors of other calls: kFailedPrecondition for
/// who is not the member that it claims to be, kInternal for what no right call is told.
Status StatusOf(server::GroupError error);

}  // namespace jangada::sim
