#include "server/partition/queues/queue_states.h"

#include <algorithm>
#include <map>
#include <utility>

#include "server/cluster/fields.h"

namespace jangada::server::queues {
namespace {

constexpr size_t kMaxGoneRanges = 100;
constexpr size_t kMaxMarks = 128;
constexpr int64_t kBytesBetweenMarks = 16 << 10;

void RecordGone(QueueState& queue, OffsetRange offsets) {
  if (offsets.empty()) return;
  queue.gone += offsets.size();
  std::vector<OffsetRange>& named = queue.gone_offsets;
  if (!named.empty() && named.back().end == offsets.first) {
    named.back().end = offsets.end;
    return;
  }
  if (named.size() == kMaxGoneRanges) named.erase(named.begin());
  named.push_back(offsets);
}

/// A trim counts acquired records as lost. Takes those that were settled afterwards out of that
/// count.
void CountAsFound(QueueState& queue, OffsetRange trimmed) {
  if (trimmed.empty()) return;
  int64_t found = trimmed.size();
  for (const auto& archiving : queue.unfinished.Within(trimmed)) found -= archiving.offsets.size();
  queue.lost_total -= std::min(found, queue.lost_total);
}

void ApplyChange(QueueState& queue, const Change& change, int64_t log_start_offset) {
  const OffsetRange offsets = change.offsets.Within({0, queue.next});
  const OffsetRange in_log = offsets.Within({log_start_offset, queue.next});
  if (offsets.empty()) return;
  if (change.kind == Change::Kind::kExplain) return queue.reasons.Put(in_log, change.reason);
  if (change.kind != Change::Kind::kArchive) queue.reasons.Erase(offsets);
  const bool is_settled = change.kind == Change::Kind::kPut
                              ? change.unfinished.dead_letter_reason != DeadLetterReason::kNone
                              : change.kind != Change::Kind::kSkip;
  if (is_settled) CountAsFound(queue, offsets.Within({0, log_start_offset}));
  queue.unfinished.Erase(offsets);
  switch (change.kind) {
    case Change::Kind::kAccept: queue.accepted_total += offsets.size(); return;
    case Change::Kind::kSkip:
    case Change::Kind::kExplain: return;
    case Change::Kind::kArchive:
      queue.dead_total += offsets.size();
      queue.dead.Put(in_log, {});
      return RecordGone(queue, offsets.Within({0, log_start_offset}));
    case Change::Kind::kPut:
      queue.dead.Erase(offsets);
      return queue.unfinished.Put(
          change.unfinished.dead_letter_reason == DeadLetterReason::kNone ? in_log : offsets,
          change.unfinished);
  }
}

/// A run as a checkpoint holds it: small numbers, counted from the end of the run before it.
template <class Value>
struct StoredRun {
  int64_t gap = 0;
  int64_t size = 0;
  Value value = {};
  static void Fields(auto& m, auto& v) {
    v(m.gap), v(m.size);
    if constexpr (!std::is_same_v<Value, std::monostate>) v(m.value);
  }
};

template <class Value>
void VisitRuns(const RangeMap<Value>& map, int64_t, fields::Writer& out) {
  out(map.size());
  int64_t end = 0;
  for (const auto& [first, run] : map.runs()) {
    out(StoredRun<Value>{first - end, run.offsets.size(), run.value});
    end = run.offsets.end;
  }
}

template <class Value>
void VisitRuns(RangeMap<Value>& map, int64_t next, fields::Reader& in) {
  std::vector<StoredRun<Value>> stored;
  in(stored);
  int64_t end = 0;
  for (const StoredRun<Value>& run : stored) {
    if (next < 0 || run.gap < 0 || run.gap > next - end || run.size <= 0 ||
        run.size > next - end - run.gap) {
      return in.Fail();
    }
    map.Put({end + run.gap, end + run.gap + run.size}, run.value);
    end += run.gap + run.size;
  }
}

void VisitQueue(auto& queue, auto& v) {
  v(queue.name), v(queue.next);
  VisitRuns(queue.unfinished, queue.next, v);
  VisitRuns(queue.dead, queue.next, v);
  v(queue.dead_letter_batch), v(queue.gone), v(queue.gone_offsets);
  v(queue.accepted_total), v(queue.dead_total), v(queue.lost_total);
}

/// The reasons of all queues follow their states, if there are any.
struct StoredReason {
  uint64_t id = 0;
  OffsetRange offsets;
  std::string text;
  static void Fields(auto& m, auto& v) { v(m.id), v(m.offsets), v(m.text); }
};

/// The queue that has the most of these runs, if all together have more than `limit`.
template <class Runs>
QueueState* LargestBeyond(std::map<uint64_t, QueueState>& queues, Runs QueueState::* runs,
                          size_t limit) {
  QueueState* largest = nullptr;
  size_t total = 0;
  for (auto& [id, queue] : queues) {
    total += (queue.*runs).size();
    if (largest == nullptr || (queue.*runs).size() > (largest->*runs).size()) largest = &queue;
  }
  return total > limit ? largest : nullptr;
}

/// Looks at decoded counters. None comes near the bound, below which their sums do not overflow.
struct CounterCheck {
  static constexpr int64_t kBound = int64_t{1} << 60;
  bool is_plausible = true;

  void operator()(int64_t count) {
    is_plausible = is_plausible && count > -kBound && count < kBound;
  }
  void operator()(const std::map<int64_t, int64_t>& counts) {
    for (const auto& [key, count] : counts) (*this)(count);
  }
};

}  // namespace

// ---- the bytes of commands ----

void CommandBytes::Add(int64_t high_watermark, size_t bytes) {
  total_ += static_cast<int64_t>(bytes);
  const int64_t marked = marks_.empty() ? trimmed_ : marks_.rbegin()->second;
  const int64_t step = (total_ - trimmed_) / static_cast<int64_t>(kMaxMarks);
  if (total_ - marked < std::max(step, kBytesBetweenMarks)) return;
  marks_[high_watermark] = total_;
  if (marks_.size() <= kMaxMarks) return;
  // Removes the mark whose neighbours are closest to each other.
  auto densest = std::next(marks_.begin());
  const auto width = [](auto mark) { return std::next(mark)->second - std::prev(mark)->second; };
  for (auto mark = densest; std::next(mark) != marks_.end(); ++mark) {
    if (width(mark) < width(densest)) densest = mark;
  }
  marks_.erase(densest);
}

void CommandBytes::Trim(int64_t log_start_offset) {
  while (!marks_.empty() && marks_.begin()->first < log_start_offset) {
    trimmed_ = marks_.extract(marks_.begin()).mapped();
  }
}

int64_t CommandBytes::From(int64_t offset) const {
  const auto later = marks_.lower_bound(offset);
  return total_ - (later == marks_.begin() ? trimmed_ : std::prev(later)->second);
}

// ---- applying commands ----

void QueueStates::Apply(const OpenQueue& command) {
  QueueState& queue = by_id_[command.id];
  queue.name = command.name;
  queue.next = command.start;
  queue.unfinished = {};
  queue.dead.Erase({command.start, INT64_MAX});
  queue.reasons.Erase({command.start, INT64_MAX});
  queue.dead_letter_batch.reset();
}

void QueueStates::Apply(const SettleQueue& command, OffsetRange log) {
  const auto found = by_id_.find(command.id);
  if (found == by_id_.end()) return;  // an operator has given up the command that opened it
  QueueState& queue = found->second;
  if (const int64_t next = std::min(command.next, log.end); next > queue.next) {
    queue.unfinished.Put({std::exchange(queue.next, next), next}, {});
  }
  for (const Change& change : command.changes) ApplyChange(queue, change, log.first);
  if (command.ends_dead_letter_batch) queue.dead_letter_batch.reset();
  if (command.dead_letter_batch) queue.dead_letter_batch = command.dead_letter_batch;
  if (command.forgets_gone) {
    queue.gone = 0;
    queue.gone_offsets.clear();
  }
  if (!queue.dead.empty() || !queue.reasons.empty()) ForgetOldest();
}

void QueueStates::ForgetOldest() {
  while (QueueState* largest = LargestBeyond(by_id_, &QueueState::dead, kMaxDeadRuns)) {
    const OffsetRange oldest = largest->dead.runs().begin()->second.offsets;
    largest->dead.Erase(oldest);
    largest->reasons.Erase(oldest);
    RecordGone(*largest, oldest);
  }
  while (QueueState* largest = LargestBeyond(by_id_, &QueueState::reasons, kMaxReasons)) {
    largest->reasons.Erase(largest->reasons.runs().begin()->second.offsets);
  }
}

void QueueStates::Trim(int64_t log_start_offset, int64_t records_end) {
  command_bytes_.Trim(log_start_offset);
  const OffsetRange deleted{0, log_start_offset};
  for (auto& [id, queue] : by_id_) {
    for (const auto& run : queue.unfinished.Within(deleted)) {
      if (run.value.dead_letter_reason != DeadLetterReason::kNone)
        continue;  // its dead letter is not written yet
      queue.lost_total += run.offsets.size();
      queue.unfinished.Erase(run.offsets);
    }
    for (const auto& run : queue.dead.Within(deleted)) RecordGone(queue, run.offsets);
    queue.dead.Erase(deleted);
    queue.reasons.Erase(deleted);
    queue.lost_total += std::max<int64_t>(0, records_end - queue.next);
    queue.next = std::max(queue.next, log_start_offset);
  }
}

// ---- checkpoints ----

QueueStates QueueStates::Restored(const std::function<uint64_t(uint64_t)>& id_of,
                                  OffsetRange log) const {
  QueueStates restored;
  for (auto [id, queue] : by_id_) {
    const OffsetRange lost{log.end, queue.next};
    queue.unfinished.Erase(lost);
    queue.dead.Erase(lost);
    queue.reasons.Erase(lost);
    queue.next = std::min(queue.next, log.end);
    // It names a group of the former cluster; the letters are sent again.
    queue.dead_letter_batch.reset();
    restored.by_id_.emplace(id_of(id), std::move(queue));
  }
  restored.Trim(log.first, log.first);
  return restored;
}

std::string QueueStates::Encode() const {
  fields::Writer out;
  std::vector<uint64_t> ids;
  ids.reserve(by_id_.size());
  for (const auto& [id, queue] : by_id_) ids.push_back(id);
  out(command_bytes_), out(ids);
  std::vector<StoredReason> reasons;
  for (const auto& [id, queue] : by_id_) {
    VisitQueue(queue, out);
    for (const auto& [first, run] : queue.reasons.runs()) {
      reasons.push_back({id, run.offsets, run.value});
    }
  }
  out.Trailing(reasons);
  return std::move(out.out);
}

std::optional<QueueStates> QueueStates::Decode(std::string_view bytes, int64_t high_watermark) {
  fields::Reader in(bytes);
  QueueStates states;
  std::vector<uint64_t> ids;
  in(states.command_bytes_), in(ids);
  CounterCheck check;
  CommandBytes::Fields(states.command_bytes_, check);
  for (const uint64_t id : ids) {
    QueueState& queue = states.by_id_[id];
    VisitQueue(queue, in);
    if (queue.next < 0 || queue.next > high_watermark) return std::nullopt;
    check(queue.gone), check(queue.accepted_total), check(queue.dead_total),
        check(queue.lost_total);
  }
  std::vector<StoredReason> reasons;
  in.Trailing(reasons);
  for (StoredReason& reason : reasons) {
    const auto queue = states.by_id_.find(reason.id);
    if (queue == states.by_id_.end()) return std::nullopt;
    queue->second.reasons.Put(reason.offsets.Within({0, queue->second.next}),
                              std::move(reason.text));
  }
  if (!in.AtEnd() || !check.is_plausible) return std::nullopt;
  return states;
}

}  // namespace jangada::server::queues
