// KeyReader: reads the keys of some records from the log, one window at a time. It waits for a slow
// bucket, and pauses after a failure. On the partition's shard; the thread pool unpacks the
// batches.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/timer.h"
#include "server/partition/queues/batch_window.h"
#include "server/partition/queues/key_lines.h"
#include "server/partition/queues/queue_core.h"

namespace jangada::server::queues {

class KeyReader {
 public:
  struct Record {
    int64_t offset = 0;
    bool is_gone = false;             // the log has no record there
    std::optional<KeyHash> key = {};  // nullopt: it stands outside the order
  };
  /// Chooses among the offsets that a read has covered. The ranges must ascend.
  using Choose = std::function<std::vector<OffsetRange>(OffsetRange covered)>;
  /// One for each chosen offset. It is not called after a failure.
  using Done = std::function<void(const std::vector<Record>&)>;

  explicit KeyReader(QueueCore& core) : core_(core) {}

  bool is_busy() const { return is_reading_ || pause_.is_pending(); }
  /// REQUIRES: it is not busy. QueueCore::on_change is called once it no longer is.
  void Read(int64_t offset, Choose choose, Done done);
  /// kNone, unless the last read has met damaged data or a bucket that fails.
  QueueStallReason stall_reason() const { return stall_reason_; }
  const std::string& stall_detail() const { return stall_detail_; }

 private:
  void Unpack(int64_t offset, const Choose& choose, Done done);
  void Fail(int64_t offset, const Error& error);
  void Pause(int64_t pause_us);

  QueueCore& core_;
  size_t read_bytes_ = 0;
  OffsetRange covered_;  // by the last read
  QueueStallReason stall_reason_ = QueueStallReason::kNone;
  std::string stall_detail_;
  BatchWindow window_{core_.memory()};
  bool is_reading_ = false;
  Timer pause_{core_.executor()};
  Lifetime lifetime_;
};

}  // namespace jangada::server::queues
