// QueueWorker: one of any number of workers that share the records of some topics, and settle each
// record by itself. Its node renews the locks of the records that it holds. It outlasts dead and
// hung nodes, a cluster that starts later, and topics that come and go.
//
// Threads: safe to share; give it as many records in flight as it has threads.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jangada/cluster.h"
#include "jangada/record.h"
#include "jangada/result.h"

namespace jangada::client {

class Client;
class WorkerSession;

struct QueueWorkerOptions {
  std::string queue = {};                // it is created if need be
  std::vector<std::string> topics = {};  // 1 to 100; one that does not exist is read once it does
  /// So many records may be unsettled at once, those that wait for Next included: 1 to 10,000.
  int32_t max_in_flight = 1;
  /// A record that is not settled so long after the node has sent it, or after Renew, has failed.
  /// Up to a day.
  int64_t max_work_ms = 300'000;
  /// A settlement that no node has answered for about so long fails.
  int64_t settle_timeout_ms = 120'000;
};

struct QueueDelivery {
  TopicPartition where = {};
  Record record = {};          // settling needs only its offset; the rest may be moved away
  int32_t delivery_count = 0;  // 1: the first
  uint64_t ticket = 0;         // tells this delivery from a later one of the same record
  int64_t id = 0;              // the same for the nodes; 0 from an older one
};

class QueueWorker {
 public:
  /// Does not block; the first Next subscribes. `client` outlives it. kInvalidArgument.
  static Result<std::unique_ptr<QueueWorker>> Make(Client& client, QueueWorkerOptions options);
  /// Closes it, and waits ClientOptions::try_timeout_ms for that. Not while a thread is in a call.
  ~QueueWorker();
  QueueWorker(const QueueWorker&) = delete;
  QueueWorker& operator=(const QueueWorker&) = delete;

  /// The next record; none when the timeout has passed, or after Wakeup. An error comes for good:
  /// kPermissionDenied, kInvalidArgument, kFailedPrecondition (a limit; a consumer group has the
  /// name), kShuttingDown (it is closed). Transient errors are retried, and reported to
  /// ClientOptions::on_warning if they last.
  Result<std::optional<QueueDelivery>> Next(int64_t timeout_ms);

  /// Ends one Next that waits, or else the next one. Not from a signal handler.
  void Wakeup();

  // Each delivery gets one of the next five settlements. They do not block, and the next record
  // comes without waiting for their sync. The future may be dropped; it holds:
  //   ok                   the outcome is synced on a majority of the replicas.
  //   kTimeout             it may have been written, or may yet be.
  //   kFailedPrecondition  the worker no longer held the record, which another may get.
  //   any other            it was not written.
  // ClientOptions::on_warning also hears of lost records and of settlements that fail.

  /// The record is done, and never comes again.
  std::future<Status> Ack(const QueueDelivery& delivery);
  /// The work has failed. Unless that was its last delivery, the record comes again after
  /// `delay_ms` (up to a year), or else after the queue's back-off. Otherwise it is dead, for
  /// this `reason`.
  std::future<Status> Retry(const QueueDelivery& delivery,
                            std::optional<int64_t> delay_ms = std::nullopt,
                            const std::string& reason = {});
  /// The record is dead. Its dead letter and `jangada queue dead` show the reason.
  std::future<Status> Reject(const QueueDelivery& delivery, const std::string& reason = {});
  /// The work has not begun: the record comes again, and this delivery does not count.
  std::future<Status> Return(const QueueDelivery& delivery);
  /// The same, but the record comes again only after `delay_ms`, up to a year.
  std::future<Status> Postpone(const QueueDelivery& delivery, int64_t delay_ms);

  /// The work goes on: max_work_ms begins again. Does not block. kFailedPrecondition: the record
  /// is known to be lost, so the work may stop; settle it all the same, which frees its room.
  Status Renew(const QueueDelivery& delivery);

  /// What it waits for at present, for display; empty: nothing is wrong.
  std::string trouble() const;

  /// Retries the records that Next has returned and that are not settled, gives back the others
  /// without the cost of a delivery, waits for all answers, and leaves the queue. Every Next ends.
  /// An error says that a settlement got no answer; each answer is in its future.
  Status Close(int64_t timeout_ms);

 private:
  explicit QueueWorker(std::unique_ptr<WorkerSession> session);

  std::unique_ptr<WorkerSession> session_;
};

}  // namespace jangada::client
