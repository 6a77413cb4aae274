// BatchValidator: checks the records of the batches that producers send to one partition. A few
// kilobytes can expand to many megabytes, so the shard checks only what is cheap, and only while
// its turn is short. The workers check the rest, and compress batches for a topic that has a codec.
// Later batches of the same caller wait behind those. On the partition's shard.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "base/workers.h"
#include "server/partition/partition_core.h"
#include "server/partition/produce_call.h"
#include "server/partition/queues/due_dates.h"
#include "server/partition/requests.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {

/// Whether a batch is refused for a job that is due later than its topic keeps it.
enum class DueDates : uint8_t { kIgnored, kChecked };

class BatchValidator {
 public:
  /// The outcome of a check.
  struct Checked {
    Bytes bytes;  // the batch as it is to be stored, with the true max timestamp in its header
    Result<storage::BatchHeader> header = storage::BatchHeader();  // as it was sent
    storage::StampCheck stamps = {};
    std::optional<queues::DueDateCheck> due_dates = {};  // only with DueDates::kChecked
  };
  /// Gets the batches of each caller in the order of Validate. The request's own batch is empty.
  using Next = std::function<void(ProduceRequest, std::shared_ptr<ProduceCall>, Checked)>;

  BatchValidator(const PartitionCore& core, Next next) : core_(core), next_(std::move(next)) {}
  /// Answers the calls that wait.
  ~BatchValidator();
  BatchValidator(const BatchValidator&) = delete;
  BatchValidator& operator=(const BatchValidator&) = delete;

  /// A batch whose time runs out before it is checked is answered as not written.
  void Validate(ProduceRequest request, DueDates due_dates, std::shared_ptr<ProduceCall> call);

 private:
  struct Queued {
    ProduceRequest request;
    DueDates due_dates = DueDates::kIgnored;
    std::shared_ptr<ProduceCall> call;
  };

  Checked Unchecked(Bytes batch, DueDates due_dates) const;
  /// nullopt: the batch is for the workers.
  std::optional<Checked> CheckIfCheap(const Bytes& batch, DueDates due_dates) const;
  void CheckFirstOf(CallerKey caller);
  void OnChecked(CallerKey caller, Checked checked);

  const PartitionCore& core_;
  const Next next_;
  /// The workers have the first of each queue. The APIs bound the bytes that are not answered.
  std::map<CallerKey, std::deque<Queued>> queues_;
};

}  // namespace jangada::server
