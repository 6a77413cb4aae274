// Producer: sends records to topics. It batches, partitions by key, routes to the
// leaders, and retries under the same sequences, so that a record is written once though leaders
// die. Records of one partition are written in the order of Send. For transactions, see
// transactional_producer.h.
//
// Threads: safe to share. Callbacks run on the client's thread: they must not block, and may call
// nothing that blocks but Send and TrySend (there Send never waits for buffer space).
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "jangada/callback.h"
#include "jangada/options.h"
#include "jangada/record.h"
#include "jangada/result.h"

namespace jangada::client {

class Client;
struct Core;

/// Where a record now stands.
struct Delivery {
  int32_t partition = 0;
  int64_t offset = 0;  // -1: written, at an offset that the log no longer knows
};

class Producer {
 public:
  /// `client` outlives it. Connects to nothing yet.
  Producer(Client& client, ProducerOptions options);
  /// Closes it, and waits for its records up to their delivery_timeout_ms, also while an exception
  /// unwinds the stack; Close(0) before it avoids the wait. Failures go to the records' callbacks,
  /// or else to ClientOptions::on_warning. Not while another thread is in a call.
  ~Producer();
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  /// Takes one record (its offset is ignored). Without `partition` the key decides, by the
  /// options' partitioner; records without a key fill a batch of one partition, then of
  /// another. Blocks while buffer_bytes are in flight, up to max_block_ms.
  ///
  /// `done` is called once, on the client's thread; with nullptr, a failure goes to
  /// ClientOptions::on_warning. Callbacks of one partition come in the order of Send, but for
  /// records that are refused before they have a partition. Errors: kUnknownTopic, kRecordTooLarge,
  /// kThrottled (there was no space in time; not written), kUnavailable (not written), kTimeout
  /// (may have been written), kShuttingDown (closed; may have been written), kInvalidArgument (the
  /// producer's options), and the broker's own.
  void Send(const std::string& topic, Record record, Callback<Result<Delivery>> done,
            std::optional<int32_t> partition = std::nullopt);

  /// The same, with a future in place of the callback. Do not wait for it on the client's thread.
  [[nodiscard]] std::future<Result<Delivery>> Send(const std::string& topic, Record record,
                                                   std::optional<int32_t> partition = std::nullopt);

  /// Send that never blocks. False: there is no space now; nothing was taken, `record` and `done`
  /// are as they were.
  [[nodiscard]] bool TrySend(const std::string& topic, Record&& record,
                             Callback<Result<Delivery>>&& done,
                             std::optional<int32_t> partition = std::nullopt);

  /// Sends at once what waits for more, and blocks until every record is complete (acknowledged or
  /// failed). False: some are still in flight after the timeout, or a failure is unreported: its
  /// record had neither a callback nor a future, and TakeFirstFailure was not called since. Such a
  /// failure makes only one Flush false, so `while (!Flush(...))` ends. Not from a callback.
  bool Flush(int64_t timeout_ms);

  /// Flush, then the end: what is still in flight fails, and so does every later Send, with
  /// kShuttingDown. False: some were still in flight, or a failure is unreported, even if a Flush
  /// has returned false for it. Not from a callback.
  bool Close(int64_t timeout_ms);

  /// The error of the first record that has failed since the last call, with or without a callback.
  /// If there is none after Close, or after a Flush that returned true, all those records were
  /// acknowledged. Does not block.
  Status TakeFirstFailure();

  /// Records sent but not complete. Does not block.
  int64_t under_way() const;

  /// Requests (batches) that were acknowledged so far. Does not block.
  int64_t acknowledged_requests() const;

 private:
  friend class TransactionalProducer;
  class Impl;
  Producer(std::shared_ptr<Impl> impl, Core& core);

  Core& core_;
  std::shared_ptr<Impl> impl_;
};

}  // namespace jangada::client
