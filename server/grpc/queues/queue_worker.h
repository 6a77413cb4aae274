// QueueWorker: acts for one client of Queue.Receive. It sends heartbeats to the queue's
// coordinator, acquires records for the client, renews their locks, and forwards its settlements to
// the partitions' leaders. On the stream's strand.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/grpc/queues/held_deliveries.h"
#include "server/grpc/queues/last_delivery.h"
#include "server/grpc/queues/record_feed.h"
#include "server/grpc/queues/settlement_sender.h"

namespace jangada::server::grpc_api {

class QueueWorker {
 public:
  static constexpr int32_t kMaxInFlight = 10'000;

  /// `context` outlives the worker.
  explicit QueueWorker(WorkerContext& context);

  /// An error ends the stream.
  Status HandleRequest(const v1::ReceiveRequest& request);
  /// Asks for records if there is room. After each task of the strand.
  void Advance();
  /// A few times a second.
  void OnTick();
  /// No more records are sent. With RETURN those that are held are given back. With RETRY they
  /// fail, unless the client's next stream claims them within a few seconds. With nullopt their
  /// locks stay.
  void Leave(std::optional<v1::Settlement::Outcome> outcome);

  /// Why the stream must end.
  const Status& failure() const { return failure_; }
  /// Settlements that are not answered yet.
  size_t unanswered() const { return sender_.others() + (is_signing_off_ ? 1 : 0); }
  bool ReachesAllLeaders() const { return feed_.ReachesAllLeaders(); }
  bool is_acquiring() const { return feed_.is_acquiring(); }

 private:
  using Settlements = SettlementSender::Settlements;
  using Origin = SettlementSender::Origin;

  Status Subscribe(const v1::ReceiveRequest::Subscribe& subscribe);
  QueueConfig Config() const;
  void Heartbeat();
  void OnAssignment(const QueueAssignment& assignment);
  void NoteReplacedTopics();
  void OnDeliveries(RecordFeed::DeliveryBatch delivery_batch);
  void Deliver(RecordFeed::DeliveryBatch delivery_batch);
  Status HandleSettlement(const v1::Settlement& settlement, Settlements& to_send);
  /// kInvalidArgument: retention would delete the record before the settlement's delay has passed.
  Status CheckDelay(const v1::Settlement& settlement, const HeldDeliveries::Held* held) const;
  /// Whether the settlement names a delivery of a topic whose name another one has now.
  bool IsOfReplacedTopic(const v1::Settlement& settlement) const;
  void OnAnswer(const v1::Settlement& settlement, Origin origin, TimePoint sent_at,
                const Status& outcome);
  void ReportLost(const RecordId& id, HeldDeliveries::Lost lost, const Error& why);
  void ReportFailure(const v1::Settlement& settlement, const Error& why);
  void RefuseDelay(const v1::Settlement& settlement, const Error& why);
  void Return(const std::vector<RecordId>& ids);
  void LetLocksRunOut(const std::vector<RecordId>& ids);
  void MaintainLocks();

  WorkerContext& context_;
  RecordFeed feed_;
  HeldDeliveries held_;
  SettlementSender sender_;
  LastDelivery last_delivery_;
  std::map<std::string, GroupId> topic_keys_;  // as last seen
  uint64_t metadata_version_ = 0;              // in which they were seen
  int64_t restore_mark_ = 0;                   // see DeliveryId
  /// Acquired, but their ids are those of unsettled records of a replaced topic. They stay locked
  /// until the next tick, so that other records pass them.
  std::vector<RecordId> ambiguous_;
  TimePoint acquire_at_;  // it acquires nothing before
  QueueHeartbeat heartbeat_;
  int32_t max_in_flight_ = 1;
  int64_t max_work_us_ = 0;
  TimePoint subscribed_at_;
  TimePoint heartbeat_at_ = TimePoint::max();
  bool is_signing_off_ = false;  // its last heartbeat is under way
  bool has_joined_ = false;
  bool is_leaving_ = false;
  Status failure_;
};

}  // namespace jangada::server::grpc_api
