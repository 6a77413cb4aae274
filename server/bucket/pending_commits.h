// PendingCommits: the stamped commits of one log that the watermark has not passed, in the order of
// the log. A restore decides from these lists which transactions it can keep whole. Partitions and
// both kinds of coordinators have one in their replicated state, so that a new leader can note its
// predecessor's commits. A pure function of committed entries; owned by a shard.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "server/bucket/commit_watermark.h"

namespace jangada::server::bucket {

/// Beyond it a list forces its watermark past its oldest commits. All replicas must do the same, so
/// neither this nor a Part's bytes() ever changes.
inline constexpr size_t kMaxPendingBytes = 4 << 20;

/// `Part`: what this kind of log knows of a commit. It has Fields(), and bytes(): about what a
/// checkpoint takes for the commit.
template <class Part>
class PendingCommits {
 public:
  struct Commit {
    CommitStamp stamp;
    uint64_t serial = 0;  // counts the log's stamped commits, from 1
    int64_t date_ms = 0;
    Part part;

    static void Fields(auto& m, auto& v) { v(m.stamp), v(m.serial), v(m.date_ms), v(m.part); }
    friend bool operator==(const Commit&, const Commit&) = default;
  };

  void Add(const CommitStamp& stamp, int64_t date_ms, Part part) {
    bytes_ += part.bytes();
    commits_.push_back({stamp, ++last_serial_, date_ms, std::move(part)});
    if (bytes_ > kMaxPendingBytes) ForceOldest();
  }

  void Advance(const AdvanceWatermark& command) {
    watermark_.ForgetFutureDates(command.date_ms);
    watermark_.Merge(command.watermark);
    EraseCovered();
  }

  /// The log has committed a transaction without a stamp.
  void NoteUnstamped(int64_t date_ms) { unstamped_ms_ = date_ms; }

  const std::vector<Commit>& commits() const { return commits_; }
  const CommitWatermark& watermark() const { return watermark_; }
  size_t bytes() const { return bytes_; }
  uint64_t last_serial() const { return last_serial_; }
  /// Then checkpoints keep the form that older programs read.
  bool is_unused() const { return last_serial_ == 0; }
  /// The date of the last commit without a stamp that this replica has applied; 0: none. It matters
  /// only for seconds, and is no part of the replicated state.
  int64_t unstamped_ms() const { return unstamped_ms_; }

  static void Fields(auto& m, auto& v) {
    v(m.commits_), v(m.watermark_), v(m.last_serial_), v(m.bytes_);
  }
  friend bool operator==(const PendingCommits& a, const PendingCommits& b) {
    return a.commits_ == b.commits_ && a.watermark_ == b.watermark_ &&
           a.last_serial_ == b.last_serial_ && a.bytes_ == b.bytes_;
  }

 private:
  /// A quarter at a time, so that the cost of a commit stays constant.
  void ForceOldest() {
    const size_t count = (commits_.size() + 3) / 4;
    for (size_t i = 0; i < count; ++i) {
      watermark_.through.Raise(commits_[i].stamp);
      watermark_.forced_ms = std::max(watermark_.forced_ms, commits_[i].date_ms);
    }
    EraseCovered();
  }

  void EraseCovered() {
    std::erase_if(commits_,
                  [this](const Commit& one) { return watermark_.through.Covers(one.stamp); });
    if (commits_.size() <= commits_.capacity() / 8) commits_.shrink_to_fit();
    bytes_ = 0;
    for (const Commit& one : commits_) bytes_ += one.part.bytes();
  }

  std::vector<Commit> commits_;
  CommitWatermark watermark_;
  uint64_t last_serial_ = 0;
  size_t bytes_ = 0;  // of commits_
  int64_t unstamped_ms_ = 0;
};

}  // namespace jangada::server::bucket
