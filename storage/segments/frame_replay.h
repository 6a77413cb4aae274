// ReplayFrames: finds the frames that follow a position, and judges how the log ends: with a write
// that was torn and never acknowledged, or with damage to what was synced. Blocks; on the thread
// that opens the store.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "storage/segments/frame.h"
#include "storage/segments/segment_files.h"

namespace jangada::storage {

struct Replayed {
  LogPosition end;                              // of the last frame that was applied
  bool lost_frames = false;                     // frames behind it had been synced
  std::optional<uint64_t> mended_segment = {};  // the last in which a flipped bit was mended
};

using ApplyFrame = std::function<Status(std::string rows, const LogPosition& end)>;
/// Judges a frame's rows by their own checksums.
using RowsCheck = std::function<bool(std::string_view rows)>;

/// Calls `apply` for each frame after `from`, in order; each is durable by then. `synced`: frames
/// up to this number are known to have been synced. kIoError says nothing about the files;
/// kUnsupportedVersion: something newer wrote a frame. With `are_sound` it mends synced frames in
/// memory (storage/segments/frame_mending.h).
Result<Replayed> ReplayFrames(SegmentFiles& files, const LogPosition& from, uint64_t synced,
                              const ApplyFrame& apply, const RowsCheck& are_sound = {});

}  // namespace jangada::storage
