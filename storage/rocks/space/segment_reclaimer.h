// SegmentReclaimer: gives back the space in segments that no row refers to, by mark and sweep. A
// dead segment is recycled or removed. One that long-lived entries keep alive is emptied by the
// tidier, or else gets holes. It also flushes the database often enough to keep a replay short.
//
// 1. What is live is read from the rows each time (SegmentCensus).
// 2. Only sealed segments are touched, so what is dead stays dead.
// 3. The database is flushed between mark and sweep. So no replay needs a frame that is destroyed,
//    and no loss of frames brings back a row whose payload is.
//
// On an executor of its own: the writer never waits for it.
#pragma once

#include <atomic>
#include <vector>

#include "storage/rocks/space/segment_census.h"
#include "storage/rocks/space/segment_eraser.h"
#include "storage/rocks/space/segment_tidier.h"

namespace jangada::storage {

class SegmentReclaimer {
 public:
  explicit SegmentReclaimer(const SpaceContext& context);

  /// Ends the round that runs soon. Any thread.
  void Cancel() { canceled_ = true; }
  /// Of the payloads in sealed segments, about. Any thread.
  int64_t live_bytes() const { return census_.live_bytes(); }
  Executor& executor() const { return context_.executor; }
  /// On executor().
  SegmentEraser& eraser() { return eraser_; }

 private:
  using Segment = SegmentCensus::Segment;
  struct Marked {
    uint64_t segment;
    std::vector<Extent> live;  // by offset
  };

  void Run();
  /// True: there was work.
  Result<bool> RunRound();
  bool IsShortOfSpace() const;
  /// The segments to sweep now, the dead ones first.
  std::vector<Marked> Mark(bool short_of_space);
  Status Sweep(const Marked& marked, bool short_of_space);
  void Report(const Error& error);
  int64_t NowUs() const { return context_.executor.NowUs(); }

  const SpaceContext context_;
  const SegmentOptions& options_;
  SegmentFiles& files_;
  std::atomic<bool> canceled_ = false;

  // Owned by the executor.
  SegmentCensus census_;
  SegmentTidier tidier_;
  SegmentEraser eraser_;
  uint64_t flushed_below_ = 0;
  int64_t next_sweep_us_ = 0;
  int64_t spares_until_us_ = 0;
  int64_t next_report_us_ = 0;
};

}  // namespace jangada::storage
