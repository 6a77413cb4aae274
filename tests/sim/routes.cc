#include "tests/sim/routes.h"

#include "server/broker/group_broker.h"
#include "server/broker/transaction_broker.h"

namespace jangada::sim {
namespace {

using server::GroupError;

void LookUp(const Target& target, server::Broker& broker, Callback<Result<NodeId>> reply) {
  if (target.kind == Target::Kind::kTransactionalId) {
    return broker.transactions().FindCoordinator(target.name, std::move(reply));
  }
  if (target.kind == Target::Kind::kGroup) {
    return broker.groups().FindCoordinator(
        target.name, [reply = std::move(reply)](const server::FoundCoordinator& found) mutable {
          const Status status = StatusOf(found.error);
          reply(status.ok() ? Result<NodeId>(found.node) : Result<NodeId>(status.error()));
        });
  }
  const std::optional<NodeId> leader = broker.LeaderOf({target.name, target.partition});
  if (leader) return reply(*leader);
  reply(Error{ErrorCode::kUnavailable, "no leader is known"});
}

}  // namespace

void Routes::Find(const Target& target, Done<NodeId> done) {
  if (const auto known = known_.find(target); known != known_.end()) {
    return done(NodeId(known->second));
  }
  const auto machines = static_cast<uint64_t>(context_.swarm.machines());
  context_.client_network.Ask<NodeId>(
      NodeId(static_cast<int32_t>(1 + random_.Below(machines))),
      context_.swarm.transactions.call_timeout_us,
      [target](server::Broker& broker, Callback<Result<NodeId>> reply) {
        LookUp(target, broker, std::move(reply));
      },
      [this, target, done = std::move(done)](const Result<NodeId>& found) {
        if (found.ok()) known_[target] = *found;
        done(found);
      });
}

Status StatusOf(GroupError error) {
  const std::string what = "group error " + std::to_string(static_cast<int>(error));
  switch (error) {
    case GroupError::kNone: return {};
    case GroupError::kNotCoordinator: return Error{ErrorCode::kNotLeader, what};
    case GroupError::kLoading:
    case GroupError::kNotAvailable:
    case GroupError::kUnknownTopic: return Error{ErrorCode::kUnavailable, what};
    case GroupError::kTimeout: return Error{ErrorCode::kTimeout, what};
    case GroupError::kUnknownMember:
    case GroupError::kIllegalGeneration:
    case GroupError::kRebalanceInProgress: return Error{ErrorCode::kFailedPrecondition, what};
    default: return Error{ErrorCode::kInternal, what};
  }
}

}  // namespace jangada::sim
