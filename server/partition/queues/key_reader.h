// KeyReader: reads the keys of some records from the log, in rounds. A round reads one growing
// window where the wanted records lie close together, and many small ones side by side where they
// are scattered. It waits for a slow bucket, and pauses after a failure. On the partition's shard;
// the thread pool unpacks the batches.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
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
  /// The first wanted offset from this one on. The answer may change during a round.
  using NextWanted = std::function<std::optional<int64_t>(int64_t offset)>;
  /// The first of the wanted records, with none left out. It is not called after a failure.
  using Done = std::function<void(const std::vector<Record>&)>;

  explicit KeyReader(QueueCore& core) : core_(core) {}

  bool is_busy() const { return !windows_.empty() || pause_.is_pending(); }
  /// One round, unless nothing is wanted. REQUIRES: it is not busy. QueueCore::on_change is called
  /// once it no longer is.
  void Read(NextWanted next_wanted, Done done);
  /// kNone, unless the last read has met damaged data or a bucket that fails.
  QueueStallReason stall_reason() const { return stall_reason_; }
  const std::string& stall_detail() const { return stall_detail_; }

 private:
  struct Window {
    Window(QueueMemory& memory, int64_t its_offset) : offset(its_offset), batches(memory) {}

    const int64_t offset;  // at which it is read
    BatchWindow batches;
    Status status;
  };
  struct Place {
    int64_t offset = 0;
    std::shared_ptr<KeptBatch> batch;  // null: the log has no record there
  };

  static Result<std::vector<Record>> KeysAt(const std::vector<Place>& places, bool heeds_due_dates);
  void OpenWindows(int64_t first, size_t most);
  void OnRead(Window& window, Result<FetchResult> read);
  std::vector<Place> LocateWanted();
  void Unpack();
  void Fail(const Error& error);
  void Pause(int64_t pause_us);

  QueueCore& core_;
  // The round under way.
  NextWanted next_wanted_;
  Done done_;
  std::deque<Window> windows_;  // ascending
  size_t unanswered_ = 0;

  size_t read_bytes_ = 0;
  size_t most_windows_ = 1;  // of the next round, if its records are scattered
  OffsetRange covered_;      // by the last window that was used
  QueueStallReason stall_reason_ = QueueStallReason::kNone;
  std::string stall_detail_;
  Timer pause_{core_.executor()};
  Lifetime lifetime_;
};

}  // namespace jangada::server::queues
