// EntryMover: copies the live entries of some segments into the newest one, as replacements through
// the log syncer. Entries of one group go side by side and in order. It works in bursts, so that
// the copies lie close together, and rests in between. On the reclaimer's executor.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "storage/rocks/db/segment_rows.h"
#include "storage/rocks/space/space_context.h"

namespace jangada::storage {

class EntryMover {
 public:
  explicit EntryMover(const SpaceContext& context) : context_(context) {}

  bool busy() const { return static_cast<bool>(done_); }
  /// `uses`: of all those segments. An entry that is damaged stays where it is, and all that is
  /// left does when the disk has no space. REQUIRES: !busy().
  void Move(std::set<uint64_t> segments, std::vector<SegmentUse> uses, Callback<> done);

 private:
  void Step();
  /// The next rows of one group that have payloads in the segments, about as many as one write
  /// takes.
  std::vector<EntryRow> NextRows(GroupId group, const GroupView& view);
  /// Submits the entries that can be read, and answers the bytes of all.
  size_t Submit(GroupId group, uint64_t revision, std::vector<EntryRow> rows);
  void OnWritten(const Status& status);
  void EndStep();

  const SpaceContext context_;

  std::set<uint64_t> segments_;
  std::deque<std::pair<GroupId, raft::IndexRange>> ranges_;  // ascending, without overlaps
  Callback<> done_;
  size_t writes_under_way_ = 0;
  size_t burst_bytes_ = 0;  // since the last rest
};

}  // namespace jangada::storage
