// ReplayFrames: finds the frames that follow a position, and judges how the log ends: with a write
// that was torn and never acknowledged, or with damage to what was synced. Blocks; on the thread
// that opens the store.
#pragma once

#include <functional>
#include <string>

#include "storage/segments/frame.h"
#include "storage/segments/segment_files.h"

namespace jangada::storage {

struct Replayed {
  LogPosition end;           // of the last frame that was applied
  bool lost_frames = false;  // frames behind it had been synced
};

using ApplyFrame = std::function<Status(std::string rows, const LogPosition& end)>;

/// Calls `apply` for each frame after `from`, in order; each is durable by then. `synced`: frames
/// up to this number are known to have been synced. kIoError says nothing about the files;
/// kUnsupportedVersion: something newer wrote a frame.
Result<Replayed> ReplayFrames(SegmentFiles& files, const LogPosition& from, uint64_t synced,
                              const ApplyFrame& apply);

}  // namespace jangada::storage
