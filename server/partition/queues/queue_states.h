// QueueStates: which records of a partition each of its queues has finished. It is a part of
// PartitionState, and like that a pure function of committed entries. A queue has `next` and the
// unfinished runs below it. Everything else below `next` is finished, so the state does not grow
// with what is acknowledged.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/partition/queues/commands.h"
#include "server/partition/queues/range_map.h"

namespace jangada::server::queues {

struct QueueState {
  std::string name;
  int64_t next = 0;
  // 1. Both lie below `next`, and no offset is in both. 2. Only runs with a dead-letter reason lie
  // below the log start offset.
  RangeMap<Unfinished> unfinished = {};
  RangeMap<std::monostate> dead = {};
  /// What workers have said of some of the dead records, and of those that wait for their letters.
  RangeMap<std::string> reasons = {};
  std::optional<DeadLetterBatch> dead_letter_batch = {};
  /// How many dead records were deleted or forgotten since the last redrive, and the offsets of the
  /// most recent ones.
  int64_t gone = 0;
  std::vector<OffsetRange> gone_offsets = {};
  int64_t accepted_total = 0;
  int64_t dead_total = 0;
  int64_t lost_total = 0;
  friend bool operator==(const QueueState&, const QueueState&) = default;
};

/// How much of the log the queues' commands take, so that retention.bytes can leave them out.
class CommandBytes {
 public:
  void Add(int64_t high_watermark, size_t bytes);
  void Trim(int64_t log_start_offset);
  /// At least the bytes of the commands that follow the record before `offset`.
  int64_t From(int64_t offset) const;
  bool empty() const { return total_ == 0; }

  static void Fields(auto& m, auto& v) { v(m.total_), v(m.trimmed_), v(m.marks_); }
  friend bool operator==(const CommandBytes&, const CommandBytes&) = default;

 private:
  int64_t total_ = 0;
  int64_t trimmed_ = 0;  // of the total, surely before the log start offset
  /// For some values of the high watermark, the total at a time when it had that value.
  std::map<int64_t, int64_t> marks_;
};

class QueueStates {
 public:
  /// The limit for all queues of a partition together. Beyond it the oldest dead runs are
  /// forgotten.
  static constexpr size_t kMaxDeadRuns = 100'000;
  /// The same for the reasons.
  static constexpr size_t kMaxReasons = 1'000;

  void Apply(const OpenQueue& command);
  void Apply(const CloseQueue& command) { by_id_.erase(command.id); }
  /// `log`: the offsets that the log holds.
  void Apply(const SettleQueue& command, OffsetRange log);
  /// `records_end`: from there to the log start offset the log had no records to lose.
  void Trim(int64_t log_start_offset, int64_t records_end);

  /// For a log that was restored with these offsets, in a cluster that gives the queues other ids.
  QueueStates Restored(const std::function<uint64_t(uint64_t)>& id_of, OffsetRange log) const;

  const std::map<uint64_t, QueueState>& all() const { return by_id_; }
  CommandBytes& command_bytes() { return command_bytes_; }
  const CommandBytes& command_bytes() const { return command_bytes_; }

  /// If true, checkpoints keep the format that older releases read.
  bool is_unused() const { return by_id_.empty() && command_bytes_.empty(); }

  std::string Encode() const;
  /// nullopt: the bytes are damaged.
  static std::optional<QueueStates> Decode(std::string_view bytes, int64_t high_watermark);

  friend bool operator==(const QueueStates&, const QueueStates&) = default;

 private:
  void ForgetOldest();

  std::map<uint64_t, QueueState> by_id_;
  CommandBytes command_bytes_;
};

}  // namespace jangada::server::queues
