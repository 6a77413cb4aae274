// Producer::Impl: takes records in on any thread, and on the client's loop places them in their
// partitions' queues, sends those to their leaders and tells each record's fate.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/producer/failure_reporter.h"
#include "client/producer/identity_source.h"
#include "client/producer/intake.h"
#include "client/producer/node_streams.h"
#include "client/producer/partition_queue.h"
#include "jangada/producer.h"

namespace jangada::client {

class Producer::Impl : public std::enable_shared_from_this<Producer::Impl> {
 public:
  /// With a `transactional_id`, records may come only after BeginTransaction.
  Impl(Core& core, ProducerOptions options, const std::string& transactional_id = {})
      : core_(core),
        options_(options),
        options_are_good_(Check(options)),
        transactional_(!transactional_id.empty()),
        intake_(options.buffer_bytes),
        identities_(std::make_shared<IdentitySource>(core, options.max_retry_backoff_ms,
                                                     [this] { OnIdentity(); })),
        streams_(
            core.loop, core.wire, transactional_id,
            {.on_answer = [this](
                              const TopicPartition& where, int64_t number,
                              const Reply<ProduceAck>& reply) { OnAnswer(where, number, reply); },
             .on_node_failed = [this](const std::string& node) { core_.metadata.NodeFailed(node); },
             .on_slow = [this](const TopicPartition& where) { core_.metadata.Want(where.topic); },
             .on_overdue =
                 [this](const TopicPartition& where) {
                   if (options_.idempotent) core_.metadata.Refresh(where.topic);
                 }}) {}

  // ---- any thread ----
  Intake::Pending MakePending(const std::string& topic, Record record,
                              Callback<Result<Delivery>> done, std::optional<int32_t> partition);
  /// Takes it, or tells it why not.
  void Submit(Intake::Pending pending);
  /// False: there is no room, and `pending` is as it was.
  bool TrySubmit(Intake::Pending* pending);
  /// Tells it why it is not taken.
  void Refuse(Intake::Pending pending, Error error);
  /// False: some records are still under way.
  bool Flush(int64_t timeout_ms);
  /// Waits up to the delivery timeout for the records that were taken. Refused ones do not count,
  /// since a callback may send them again for ever. REQUIRES: it is shut.
  void FlushAdmitted();
  /// From now on, records go under this identity. REQUIRES: none is under way; not on the loop.
  void BeginTransaction(const ProducerIdentity& identity);
  /// Fails the records that are under way, and all that come before the next transaction.
  void GiveUpTransaction(const Error& why);
  FailureReporter& failures() { return *failures_; }
  void Shut() { intake_.Shut(); }
  int64_t under_way() const { return intake_.under_way(); }
  int64_t acknowledged_requests() const { return acknowledged_requests_.load(); }

  // ---- the loop ----
  void Open();
  void Close();

 private:
  struct Partition {
    Partition(TopicPartition its_where, std::string its_topic_id, const ProducerOptions& options,
              bool transactional)
        : where(std::move(its_where)),
          topic_id(std::move(its_topic_id)),
          queue(options, transactional) {}
    const TopicPartition where;
    const std::string topic_id;  // when it was met first
    PartitionQueue queue;
    Executor::TimerId timer = 0;
    uint64_t identity_generation = 0;
    std::optional<int64_t> denied_since_us;  // nodes have answered that it does not exist
  };
  struct Topic {
    std::vector<std::unique_ptr<Partition>> partitions;
    size_t count = 0;  // of these that exist: a topic that is made anew may have fewer
    std::deque<Intake::Pending> waiting;  // until the number of partitions is known
    bool flushing = false;                // what waits must not linger once it is placed
    size_t sticky = 0;                    // where records without a key go at present
  };

  bool Admit(Intake::Pending* pending, int64_t wait_ms);
  /// Ends all lingering. Not on the loop.
  void SendAllNow();
  /// Every record that fails comes here.
  void Fail(const std::string& topic, Callback<Result<Delivery>>& done, const Error& error);
  void FailAll(const Error& error);
  void TakeIn();
  void OnMetadata(const std::string& name);
  void PlaceWaiting(const std::string& name, Topic* topic);
  bool ReclaimFromRemoved(Topic* topic, size_t count);
  /// Its topic was created again without it.
  bool IsRemoved(const Partition& partition) const;
  bool MayBeNew(int32_t count, const Intake::Pending& pending) const;
  void Place(Topic* topic, Intake::Pending pending);
  Partition* Choose(Topic* topic, const Intake::Pending& pending);
  size_t NextSticky(const Topic& topic) const;
  /// Those that expire until then.
  void FailWaiting(Topic* topic, int64_t until_us, const Error& error);
  /// Why nobody will ever lead the partition, if so.
  std::optional<Error> Gone(const Partition& partition) const;
  void Pump(Partition* partition);
  void Deliver(Partition* partition);
  void OnAnswer(const TopicPartition& where, int64_t number, const Reply<ProduceAck>& reply);
  void GiveIdentity(Partition* partition);
  void OnIdentity();

  Core& core_;
  const ProducerOptions options_;
  const Status options_are_good_;
  const bool transactional_;

  Intake intake_;
  std::atomic<int64_t> acknowledged_requests_ = 0;
  const std::shared_ptr<FailureReporter> failures_ = std::make_shared<FailureReporter>(core_);

  // The loop's.
  std::map<std::string, Topic> topics_;
  const std::shared_ptr<IdentitySource> identities_;
  Metadata::ListenerId listener_ = 0;
  bool closed_ = false;
  std::optional<Error> given_up_;  // why the transaction takes no more records
  NodeStreams streams_;
};

}  // namespace jangada::client
