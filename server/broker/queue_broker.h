// QueueBroker: the part of the Broker that serves queues (Broker::queues()). A queue's settings and
// topics are in the cluster's metadata, its workers are listed by the node that would coordinate a
// consumer group of its name, and the state of its records is in the partitions' own logs.
//
// Every call may come from any thread, returns at once, and ends in one call of `done`, on an
// unspecified thread, which must not block.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/broker/broker.h"
#include "server/cluster/queue_set.h"
#include "server/groups/queue_requests.h"
#include "server/partition/queues/requests.h"

namespace jangada::server {

struct QueueSurvey {
  std::vector<QueueBacklog> backlogs = {};
  std::vector<QueueMember> members = {};  // only where one queue is asked for
  /// Of each queue whose coordinator has answered.
  std::map<std::string, int32_t> member_counts = {};
};

class QueueBroker {
 public:
  virtual ~QueueBroker() = default;

  // ---- only a partition's leader answers, with the errors of Broker's partition calls ----
  virtual void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) = 0;
  /// True: there may be records. False: the time is up.
  virtual void Watch(WatchQueue request, Callback<Result<bool>> done) = 0;
  virtual void Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done) = 0;

  // ---- any node answers ----
  /// Creates the queue if need be, and has it read those of the topics that exist. It is answered
  /// once their partitions know where the queue begins, or after a few seconds.
  virtual void Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done) = 0;
  /// Asks all nodes; what a silent one leads is missing. With a `queue`: each of its partitions.
  /// Without: one sum for each queue and topic.
  virtual void Survey(std::string queue, Callback<QueueSurvey> done) = 0;
  /// The same of what this node leads and coordinates.
  virtual void SurveyHere(std::string queue, Callback<QueueSurvey> done) = 0;
  /// Any kind but kBind. To unbind or delete, the queue must have no workers: kFailedPrecondition.
  virtual void Change(QueueChange change, Callback<Status> done) = 0;
  /// Carries each order to its partition's leader, and tries again for some seconds. All concern
  /// one queue. An error of the whole: kNotFound; kFailedPrecondition for a reset beside workers.
  virtual void Order(std::vector<QueueOrder> orders,
                     Callback<Result<std::vector<Result<QueueOutcome>>>> done) = 0;

  /// For an API that has no timers of its own.
  virtual void Pause(int64_t pause_us, Callback<> done) = 0;
};

}  // namespace jangada::server
