// QueueCoordinator: answers the heartbeats of the workers whose queues this node coordinates. The
// first that names a topic has the controller bind the queue to it. On the router's home().
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/broker/queue_router.h"
#include "server/groups/queue_roster.h"

namespace jangada::server {

class QueueCoordinator {
 public:
  explicit QueueCoordinator(QueueRouter& router) : router_(router) {}

  void Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done);
  /// Sets the members and their counts. `queue`: empty for all. A single queue gets no count while
  /// it seems to have no workers, and some may not have found this coordinator yet.
  void AddMembers(const std::string& queue, QueueSurvey& survey);

 private:
  struct Call {
    QueueHeartbeat request;
    Callback<QueueAssignment> done;
  };

  /// A term in which this node leads a shard of groups.
  struct Tenure {
    raft::Term term = 0;
    int64_t noticed_us = 0;
    std::set<std::string> inherited = {};  // the shard's queues at that time
  };

  Broker& broker() const { return router_.context().broker; }
  /// nullptr: this node does not coordinate the queue.
  const Tenure* TenureFor(const std::string& queue);
  bool KnowsAllWorkers(const Tenure& tenure, const QueueInfo& queue) const;
  void CheckNameIsFree(Call call);
  void Bind(Call call);
  void AwaitOpen(Call call, const std::vector<std::string>& topics);
  void Admit(Call call);

  QueueRouter& router_;
  groups::QueueRoster roster_;
  std::map<GroupId, Tenure> tenures_;
};

}  // namespace jangada::server
