// CommitWatermark: which commits no restore judges any more. A commit is *pending* until the bucket
// holds all of its transaction and of those that it depends on; then the watermark passes it. A
// plain value; its encoding never changes silently (docs/internals/storage-format.md).
#pragma once

#include <cstdint>
#include <map>

#include "storage/record_batch/marker.h"

namespace jangada::server::bucket {

using storage::CommitStamp;

/// For each coordinator, the highest of some stamps.
class HighestStamps {
 public:
  void Raise(const CommitStamp& stamp);
  void Merge(const HighestStamps& other);
  bool Covers(const CommitStamp& stamp) const;
  bool CoversAll(const HighestStamps& other) const;

  const std::map<uint64_t, CommitStamp>& by_coordinator() const { return by_coordinator_; }
  bool empty() const { return by_coordinator_.empty(); }

  static void Fields(auto& m, auto& v) { v(m.by_coordinator_); }
  friend bool operator==(const HighestStamps&, const HighestStamps&) = default;

 private:
  std::map<uint64_t, CommitStamp> by_coordinator_;
};

struct CommitWatermark {
  HighestStamps through = {};
  /// The date of the newest object that a commit below it needs.
  int64_t uploaded_ms = 0;
  /// It has passed commits from up to this date without proof that they are whole. A restore may
  /// tear those, unless all partitions are complete beyond that date. 0: it has passed none.
  int64_t forced_ms = 0;

  void Merge(const CommitWatermark& other);
  /// Most clocks were far ahead when it was made.
  bool HasFutureDates(int64_t now_ms) const;
  /// A restore ignores objects with such dates, so the watermark counts as forced until now.
  void ForgetFutureDates(int64_t now_ms);

  static void Fields(auto& m, auto& v) { v(m.through), v(m.uploaded_ms), v(m.forced_ms); }
  friend bool operator==(const CommitWatermark&, const CommitWatermark&) = default;
};

/// A command of a partition or of a coordinator: its log forgets the commits below the watermark.
struct AdvanceWatermark {
  CommitWatermark watermark;
  int64_t date_ms = 0;

  static void Fields(auto& m, auto& v) { v(m.watermark), v(m.date_ms); }
  friend bool operator==(const AdvanceWatermark&, const AdvanceWatermark&) = default;
};

}  // namespace jangada::server::bucket
