// SegmentCensus: what is live in each sealed segment. It keeps estimates, which only choose where
// to look; what may be destroyed is read from the rows each time. So there are no counts or free
// lists that a crash, a truncation or an erasure could leave wrong. On the reclaimer's executor.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "storage/rocks/db/segment_rows.h"
#include "storage/rocks/space/space_context.h"

namespace jangada::storage {

class SegmentCensus {
 public:
  struct Segment {
    uint64_t length = 0;
    uint64_t held_entries = 0;  // in the ranges of its directory
    uint64_t live_bytes = 0;
    int64_t changed_at_us = 0;  // when contents() last did

    /// Where logs were rewritten, indices tell nothing: the rows of those uses are read.
    struct Measured {
      uint64_t held_entries = 0;
      uint64_t live_bytes = 0;
      bool is_stale = false;
    } measured = {};

    // Of the reclaimer.
    uint64_t kept_bytes = 0;  // its blocks; after a sweep, what live_bytes was then
    std::optional<uint64_t> held_when_marked = {};
    std::optional<int64_t> garbage_since_us = {};
    int64_t retry_at_us = 0;
    bool is_scattered = false;  // the last sweep left more than twice the live bytes

    // Of the tidier.
    enum class Move : uint8_t { kNone, kUnderWay, kDone } move = Move::kNone;
    bool has_earned = false;                       // credit for its garbage
    std::optional<uint64_t> held_when_dense = {};  // the estimate was too low then

    /// Changes whenever a payload in it dies, but for those that an uncompacted log replaces.
    uint64_t contents() const { return held_entries + measured.live_bytes; }
    uint64_t garbage_bytes() const { return kept_bytes - std::min(kept_bytes, live_bytes); }
  };

  /// `canceled` outlives the census.
  SegmentCensus(const SpaceContext& context, const std::atomic<bool>& canceled)
      : context_(context), canceled_(canceled) {}

  /// Whether segments were sealed since the last survey.
  bool HasGrown() const { return context_.writer.sealed_below() > surveyed_below_; }
  /// Adds the new segments. Renews all estimates if entries were removed since, but unless it is
  /// `urgent` no more often than takes a few percent of a core. After an error it has surveyed the
  /// segments that it could.
  Status Survey(bool urgent);

  /// Exactly; by offset. kNotFound: a row is missing or damaged, most likely because its log was
  /// trimmed just now.
  Result<std::vector<Extent>> LiveExtents(uint64_t segment) const;

  std::map<uint64_t, Segment>& segments() { return segments_; }
  const std::map<uint64_t, Segment>& segments() const { return segments_; }
  /// Of the payloads in sealed segments, about. Any thread.
  int64_t live_bytes() const { return live_bytes_; }

 private:
  /// The lowest index that each group appended to a newer segment, which truncated from there on.
  using Truncations = std::unordered_map<GroupId, raft::Index>;

  /// The newest first, the unsealed ones included.
  Result<std::vector<uint64_t>> ListSegments(bool all) const;
  /// Answers the uses that it has left out, because their logs were rewritten there.
  SegmentDirectory Estimate(const SegmentDirectory& directory, Truncations* truncations,
                            Segment* segment) const;
  /// Adds what is live of those uses. `rows` counts what it reads.
  Status Measure(uint64_t number, const SegmentDirectory& uses, Segment* segment,
                 int64_t* rows) const;
  void NoteRewrites();

  const SpaceContext context_;
  const std::atomic<bool>& canceled_;
  std::atomic<int64_t> live_bytes_ = 0;

  std::map<uint64_t, Segment> segments_;
  uint64_t surveyed_below_ = 0;
  std::optional<uint64_t> surveyed_removals_;  // of the writer; nullopt: all need a survey
  int64_t next_survey_us_ = 0;
};

}  // namespace jangada::storage
