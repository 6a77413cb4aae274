// FrameWriter: gathers payloads and appends them, with their rows, as one frame: one write from
// where they lie in memory, one sync. A frame is written only after the one before it was synced,
// which is how recovery tells damage from a torn write. Owned by the log syncer.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "raft/types.h"
#include "storage/segments/frame.h"
#include "storage/segments/segment_files.h"
#include "storage/segments/segment_options.h"

namespace jangada::storage {

/// Creates a segment beyond `after` and all others, and gives the position at its start: with a new
/// salt, and the frame number of `after`.
Result<LogPosition> StartNewSegment(SegmentFiles& files, const LogPosition& after);

class FrameWriter {
 public:
  /// REQUIRES: `start` is from StartNewSegment.
  FrameWriter(SegmentFiles& files, const SegmentOptions& options, const LogPosition& start);

  /// Where `payload` will lie after the next WriteAndSync. `crc`: its CRC32C; 0: it is computed
  /// here.
  Extent Add(Bytes payload, uint32_t crc = 0);
  /// kDiskFull: the call may be repeated. After any other error nothing may be written.
  Status WriteAndSync(std::string_view rows);

  /// The next frame begins a new segment. REQUIRES: nothing was added since the last WriteAndSync.
  void EndSegment();

  /// The blocks that the newest segment owns behind its last frame, or half as many: votes
  /// are written there when others have filled the disk.
  size_t reserve_bytes() const { return options_.segment_bytes / kReservesInSegment; }
  /// Added since the last WriteAndSync.
  size_t payload_bytes() const { return payload_bytes_; }
  /// The end of the last frame that is synced.
  const LogPosition& position() const { return position_; }
  const SegmentOptions& options() const { return options_; }

 private:
  static constexpr size_t kReservesInSegment = 8;

  /// The header of the next frame, as far as its place.
  FrameHeader NextHeader() const;
  /// The zeros to write behind a frame. They are no part of it: the next frame overwrites them.
  std::string_view Padding(const FrameHeader& header);
  void RenewReserve(const FrameHeader& header);

  SegmentFiles& files_;
  const SegmentOptions options_;
  const std::string zeros_;

  LogPosition position_;
  bool ends_segment_ = false;
  uint64_t padded_to_ = 0;         // in the newest segment
  uint64_t renew_reserve_at_ = 0;  // likewise
  std::vector<Bytes> payloads_;
  size_t payload_bytes_ = 0;
  std::string table_;  // of the trailer
};

/// Where the payloads of one write lie. They may be spread over several frames; the write counts
/// only with the last, which carries its rows.
class Placement {
 public:
  /// Adds up to `max_bytes` more of the payloads that belong in a segment. True: none is left.
  /// REQUIRES: the same `entries` in each call.
  bool Place(const std::vector<raft::Entry>& entries, size_t max_bytes, FrameWriter* frames);

  /// Of entries[entry]. Empty: its payload belongs in its row.
  std::span<const Extent> ExtentsOf(size_t entry) const;
  const std::vector<Extent>& extents() const { return extents_; }
  size_t bytes() const { return bytes_; }

 private:
  std::vector<Extent> extents_;
  std::vector<size_t> ends_;  // in extents_, of each entry that is done
  size_t partial_bytes_ = 0;  // placed of the next entry
  size_t bytes_ = 0;
};

}  // namespace jangada::storage
