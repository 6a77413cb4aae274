// SegmentTidier: chooses the segments whose survivors are copied forward, so that the number of
// files follows what is stored, and space returns on file systems where holes free none. The
// reclaimer then finds those segments dead. On the reclaimer's executor.
//
// 1. At most half of a chosen segment is live, and none of it has died for a while: what retention
//    is about to remove is not worth a copy.
// 2. Each segment that goes earns an eighth of its garbage as credit, and each copied byte spends
//    one. So such copies are at most an eighth of the traffic, unless the disk is short of space.
// 3. Small survivors that pin more than twice their size in spite of holes need no credit: their
//    copy frees more than it writes.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/rocks/space/entry_mover.h"
#include "storage/rocks/space/segment_census.h"

namespace jangada::storage {

class SegmentTidier {
 public:
  /// `census` outlives the tidier.
  SegmentTidier(const SpaceContext& context, SegmentCensus& census)
      : context_(context), census_(census), mover_(context) {}

  /// Begins to empty the segments that are due, most garbage first, unless some are being emptied.
  void Tidy(bool short_of_space);
  /// The segment is about to be retired.
  void OnDead(SegmentCensus::Segment& segment) { Earn(segment, 0); }
  bool busy() const { return mover_.busy(); }

 private:
  using Segment = SegmentCensus::Segment;

  /// Most garbage first; empty if they are not worth a pass yet.
  std::vector<uint64_t> Candidates(bool short_of_space) const;
  int64_t EarningOf(const Segment& segment, uint64_t live_bytes) const;
  void Earn(Segment& segment, uint64_t live_bytes);
  uint64_t segment_bytes() const { return context_.db.segment_options.segment_bytes; }

  const SpaceContext context_;
  SegmentCensus& census_;
  EntryMover mover_;
  int64_t credit_ = 0;
};

}  // namespace jangada::storage
