// RangeMap: a value for each of some offsets, kept as runs. Neighbours with equal values are one
// run. An Index is notified of each run that is added or removed. Pure.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "server/cluster/queue_view.h"

namespace jangada::server::queues {

/// The Index that counts offsets.
struct OffsetCount {
  int64_t offsets = 0;
  void Add(OffsetRange range, const auto&) { offsets += range.size(); }
  void Remove(OffsetRange range, const auto&) { offsets -= range.size(); }
  friend bool operator==(const OffsetCount&, const OffsetCount&) = default;
};

template <class Value, class Index = OffsetCount>
class RangeMap {
 public:
  struct Run {
    OffsetRange offsets;
    Value value;
    friend bool operator==(const Run&, const Run&) = default;
  };

  /// By their first offsets.
  const std::map<int64_t, Run>& runs() const { return runs_; }
  const Index& index() const { return index_; }
  size_t size() const { return runs_.size(); }
  bool empty() const { return runs_.empty(); }

  /// The first run that has an offset from `offset` on; nullptr: none.
  const Run* FirstFrom(int64_t offset) const {
    const auto found = FirstEndingAfter(offset);
    return found == runs_.end() ? nullptr : &found->second;
  }

  /// Copies of the runs that reach into `range`, cut to it.
  std::vector<Run> Within(OffsetRange range) const {
    std::vector<Run> found;
    if (range.empty()) return found;
    for (auto it = FirstEndingAfter(range.first); it != runs_.end() && it->first < range.end;
         ++it) {
      found.push_back({it->second.offsets.Within(range), it->second.value});
    }
    return found;
  }

  void Put(OffsetRange range, Value value) {
    if (range.empty()) return;
    Erase(range);
    auto after = runs_.lower_bound(range.first);
    if (after != runs_.begin()) {
      const auto before = std::prev(after);
      if (before->second.offsets.end == range.first && before->second.value == value) {
        range.first = Take(before).offsets.first;
      }
    }
    if (after != runs_.end() && after->first == range.end && after->second.value == value) {
      range.end = Take(after).offsets.end;
    }
    Insert({range, std::move(value)});
  }

  void Erase(OffsetRange range) {
    if (range.empty()) return;
    for (auto it = FirstEndingAfter(range.first); it != runs_.end() && it->first < range.end;) {
      const Run run = Take(it++);
      if (run.offsets.first < range.first) Insert({{run.offsets.first, range.first}, run.value});
      if (run.offsets.end > range.end) Insert({{range.end, run.offsets.end}, run.value});
    }
  }

  friend bool operator==(const RangeMap&, const RangeMap&) = default;

 private:
  using Place = typename std::map<int64_t, Run>::const_iterator;

  Place FirstEndingAfter(int64_t offset) const {
    const auto after = runs_.upper_bound(offset);
    if (after == runs_.begin() || std::prev(after)->second.offsets.end <= offset) return after;
    return std::prev(after);
  }

  Run Take(Place place) {
    index_.Remove(place->second.offsets, place->second.value);
    return std::move(runs_.extract(place).mapped());
  }

  void Insert(Run run) {
    index_.Add(run.offsets, run.value);
    const int64_t first = run.offsets.first;
    runs_.emplace(first, std::move(run));
  }

  std::map<int64_t, Run> runs_;
  Index index_;
};

}  // namespace jangada::server::queues
