// Segment files as a disk may give them back. A replay applies only a prefix of the frames that
// were written, reports a loss if that is less than was synced, and believes no size that a header
// claims.
#include "base/check.h"
#include "base/coding.h"
#include "storage/segments/frame_replay.h"
#include "storage/segments/frame_writer.h"
#include "tests/fuzz/target.h"
#include "tests/storage/segments/mem_segment_files.h"

namespace jangada::fuzz {
namespace {

using storage::LogPosition;

constexpr uint64_t kFrames = 6;

/// kDamaged: segment, u16 offset and the bytes that land there. kSealed: the fields of one more
/// header, whose checksum is right, and what follows it.
enum Kind : uint8_t { kDamaged, kSealed, kKinds };

std::string RowsOf(uint64_t frame) { return "rows of frame " + std::to_string(frame); }

}  // namespace

void Run(std::string_view bytes) {
  storage::MemSegmentFiles files(1);
  const LogPosition start = storage::StartNewSegment(files, {}).value();
  storage::FrameWriter writer(files, {.segment_bytes = 400, .block_bytes = 64}, start);
  for (uint64_t frame = 1; frame <= kFrames; ++frame) {
    writer.Add(Bytes(std::string(60, 'p')));
    CHECK(writer.WriteAndSync(RowsOf(frame)).ok());
  }
  const LogPosition end = writer.position();
  ByteReader in(bytes);
  if (in.Big<uint8_t>() % kKinds == kDamaged) {
    const uint64_t segment = 1 + in.Big<uint8_t>() % end.segment;
    const uint64_t offset = in.Big<uint16_t>() % 512U;
    files.Overwrite(segment, offset, in.Take(in.remaining()));
  } else {
    std::string frame = storage::EncodeFrameHeader(
        {end.salt, kFrames + 1, end.segment, static_cast<uint32_t>(end.offset), 0,
         in.Big<uint32_t>(), in.Big<uint32_t>(), in.Big<uint32_t>(), in.Big<uint32_t>()});
    files.Overwrite(end.segment, end.offset, frame.append(in.Take(in.remaining())));
  }
  uint64_t applied = 0;
  const auto apply = [&](const std::string& rows, const LogPosition& position) {
    ++applied;
    CHECK_EQ(position.frame, applied);
    CHECK(applied > kFrames || rows == RowsOf(applied));
    return Status();
  };
  const storage::Replayed replayed = storage::ReplayFrames(files, start, kFrames, apply).value();
  CHECK_EQ(replayed.lost_frames, applied < kFrames);
  (void)storage::PayloadsMatch(bytes.substr(bytes.size() / 2), bytes.substr(0, bytes.size() / 2));
  if (const auto position = storage::DecodeLogPosition(bytes)) {
    CHECK(storage::EncodeLogPosition(*position) == bytes);
  }
}

std::vector<std::string> Seeds() {
  return {Seed(kDamaged, std::string("\0\0\x10", 3) + "header"),
          Seed(kDamaged, std::string("\1\0\x40", 3) + "payload"),
          Seed(kSealed, std::string(31, '\0')), Seed(kSealed, std::string(16, '\xff'))};
}

}  // namespace jangada::fuzz
