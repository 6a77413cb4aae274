// ReceiveStream: one call of Queue.Receive at one node, in the library's own values. Await, ended
// and Outcome belong to one thread; the rest never blocks and may be called from any.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/queues/delivery_ledger.h"

namespace jangada::client {

/// As the message ReceiveResponse.
struct WorkerNews {
  std::string worker_id;  // empty unless it confirms the subscription
  std::vector<std::string> missing_topics;
  std::vector<std::pair<RecordPlace, Error>> losses;
  std::vector<QueueDelivery> deliveries;
  std::vector<std::pair<RecordPlace, std::optional<Failure>>> answers;
};

class ReceiveStream {
 public:
  /// Checks the node, logs in and subscribes; blocks for the first two. Not on the client's loop.
  /// `worker_id`: that of the last stream, or empty.
  static Reply<std::unique_ptr<ReceiveStream>> Open(Core& core, const std::string& node,
                                                    const QueueWorkerOptions& options,
                                                    const std::string& worker_id);
  /// Cancels the call unless it has ended.
  virtual ~ReceiveStream() = default;

  /// No write is under way, and the stream is neither broken nor half-closed. Only Await makes it
  /// so.
  virtual bool is_writable() const = 0;
  /// The client has a newer token than the stream has shown. The next Write carries it.
  virtual bool has_renewal() const = 0;
  /// REQUIRES: is_writable() was true since the last write.
  virtual void Write(const std::vector<Settlement>& settlements) = 0;
  /// REQUIRES: as for Write.
  virtual void HalfClose() = 0;
  virtual void Cancel() = 0;

  /// Waits for one event of the call; nullopt unless that was a response.
  virtual std::optional<WorkerNews> Await(int64_t timeout_ms) = 0;
  virtual bool ended() const = 0;
  /// nullopt: the node has ended the call without an error. REQUIRES: ended().
  virtual std::optional<Failure> Outcome() = 0;
};

}  // namespace jangada::client
