// QueueCoordinator: answers the heartbeats of the workers whose queues this node coordinates. The
// first that names a topic has the controller bind the queue to it. On the router's home().
#pragma once

#include <string>
#include <vector>

#include "server/broker/queue_router.h"
#include "server/groups/queue_roster.h"

namespace jangada::server {

class QueueCoordinator {
 public:
  explicit QueueCoordinator(QueueRouter& router) : router_(router) {}

  void Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done);
  /// Sets the members and their counts. `queue`: empty for all.
  void AddMembers(const std::string& queue, QueueSurvey& survey);

 private:
  struct Call {
    QueueHeartbeat request;
    Callback<QueueAssignment> done;
  };

  Broker& broker() const { return router_.context().broker; }
  bool Coordinates(const std::string& queue) const;
  void CheckNameIsFree(Call call);
  void Bind(Call call);
  void AwaitOpen(Call call, const std::vector<std::string>& topics);
  void Admit(Call call);

  QueueRouter& router_;
  groups::QueueRoster roster_;
};

}  // namespace jangada::server
