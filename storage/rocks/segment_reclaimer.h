// SegmentReclaimer: gives back the space in segments that no row refers to, by mark and sweep.
// Nothing is copied: a dead segment is recycled or removed, and one that long-lived entries keep
// alive gets holes. It also flushes the database often enough to keep a replay short.
//
// 1. What is live is read from the rows each time. There are no counts or free lists that a crash,
//    a truncation or an erasure could leave wrong; estimates only choose where to look.
// 2. Only sealed segments are touched, so what is dead stays dead.
// 3. The database is flushed between mark and sweep. So no replay needs a frame that is destroyed,
//    and no loss of frames brings back a row whose payload is.
//
// On an executor of its own: the writer never waits for it.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "storage/rocks/db/segment_rows.h"
#include "storage/rocks/log_syncer.h"

namespace jangada::storage {

class SegmentReclaimer {
 public:
  /// All outlive the reclaimer; the executor must have stopped before it is destroyed.
  struct Context {
    const RocksDb& db;
    DiskSpace& space;
    const ViewTable& views;
    const LogSyncer& writer;
    Executor& executor;
  };

  explicit SegmentReclaimer(const Context& context);

  /// Ends the round that runs soon. Any thread.
  void Cancel() { canceled_ = true; }
  /// Of the payloads in sealed segments, about. Any thread.
  int64_t live_bytes() const { return live_bytes_; }

 private:
  /// Estimates of a sealed segment.
  struct Segment {
    uint64_t held_entries = 0;  // in the ranges of its directory
    uint64_t live_bytes = 0;
    uint64_t kept_bytes = 0;  // its size; after a sweep, what live_bytes was then
    std::optional<uint64_t> held_when_marked;
    std::optional<int64_t> garbage_since_us;
    int64_t retry_at_us = 0;

    uint64_t garbage_bytes() const { return kept_bytes - std::min(kept_bytes, live_bytes); }
  };
  struct Marked {
    uint64_t segment;
    std::vector<Extent> live;  // by offset
  };
  /// The lowest index that each group wrote to a newer segment, which replaced those from there on.
  using Rewritten = std::unordered_map<GroupId, raft::Index>;

  void Run();
  /// True: there was work.
  Result<bool> RunRound();
  /// Renews the estimates: of all segments, or only of those that were sealed since the last time.
  Status Survey(uint64_t sealed_below, bool all);
  void Estimate(const SegmentDirectory& directory, Rewritten* rewritten, Segment* segment) const;
  bool IsShortOfSpace() const;
  /// The segments to sweep now, the dead ones first.
  std::vector<Marked> Mark(bool short_of_space);
  /// kNotFound: a row is missing or damaged, most likely because its log was trimmed just now.
  Result<std::vector<Extent>> LiveExtents(uint64_t segment) const;
  Status Sweep(const Marked& marked, bool short_of_space);
  void Report(const Error& error);
  int64_t NowUs() const { return context_.executor.NowUs(); }

  const Context context_;
  const SegmentOptions& options_;
  SegmentFiles& files_;
  std::atomic<bool> canceled_ = false;
  std::atomic<int64_t> live_bytes_ = 0;

  // Owned by the executor.
  std::map<uint64_t, Segment> segments_;
  uint64_t surveyed_below_ = 0;
  std::optional<uint64_t> surveyed_removals_;  // of the writer; nullopt: all need a survey
  int64_t next_survey_us_ = 0;
  uint64_t flushed_below_ = 0;
  int64_t next_sweep_us_ = 0;
  int64_t spares_until_us_ = 0;
  int64_t next_report_us_ = 0;
};

}  // namespace jangada::storage
