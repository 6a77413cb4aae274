#include "storage/segments/frame_replay.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/crc32c.h"
#include "storage/segments/frame_mending.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kChunkBytes = 1 << 20;
/// Between frames up to this size it is faster to read the payloads than to seek over them.
constexpr uint64_t kReadThroughBytes = 64 << 10;

using MaybeHeader = std::optional<FrameHeader>;

/// Reads the frames that have one salt.
class FrameReader {
 public:
  FrameReader(SegmentFiles& files, uint64_t salt, const RowsCheck& are_sound)
      : files_(files), salt_(salt), are_sound_(are_sound) {}

  const std::optional<uint64_t>& mended_segment() const { return mended_segment_; }

  Status ListFrom(uint64_t first_segment) {
    for (const uint64_t segment : files_.List()) {
      if (segment < first_segment) continue;
      TRY_ASSIGN(const SegmentFiles::Size size, files_.SizeOf(segment));
      lengths_[segment] = size.length;
    }
    return {};
  }

  bool Has(uint64_t segment) const { return lengths_.contains(segment); }

  Result<MaybeHeader> HeaderAfter(const LogPosition& end) {
    using Place = std::pair<uint64_t, uint64_t>;
    for (const auto& [segment, offset] : {Place(end.segment, end.offset), {end.segment + 1, 0}}) {
      TRY_ASSIGN(const std::string bytes, Read(segment, offset, kFrameHeaderSize));
      MaybeHeader header = DecodeFrameHeader(bytes);
      const bool needs_mending = !header && are_sound_;
      if (needs_mending) header = MendFrameHeader(bytes);
      if (!BelongsAt(header, segment, offset) || header->number != end.frame + 1) continue;
      if (needs_mending) mended_segment_ = segment;
      if (header->flags != 0) {
        return Error{ErrorCode::kUnsupportedVersion,
                     "segment " + std::to_string(segment) +
                         " has a frame that this program does not know; run the version that "
                         "wrote it"};
      }
      const bool enters_chunk =
          offset == 0 || offset / kChunkBytes != header->end().offset / kChunkBytes;
      if (enters_chunk && header->size() <= kReadThroughBytes) {
        files_.Prefetch(segment, offset, 2 * kChunkBytes);
      }
      return header;
    }
    return MaybeHeader();
  }

  /// nullopt: the trailer fails its check.
  Result<std::optional<std::string>> Rows(const FrameHeader& header) {
    const uint64_t size = header.trailer_bytes();
    TRY_ASSIGN(std::string trailer, Read(header.segment, header.end().offset - size, size));
    if (trailer.size() != size) return std::optional<std::string>();
    std::optional<std::string> sound = std::move(trailer);
    if (Crc32c(*sound) != header.trailer_crc) {
      TRY_ASSIGN(sound, Mend(header, *std::move(sound)));
    }
    if (sound) sound->erase(0, header.table_bytes());
    return sound;
  }

  /// For a frame whose sync may not have finished. False: it is torn. A whole one may be in the
  /// page cache only, and after a failed sync Linux calls such pages clean, so it is written again.
  Result<bool> MakeDurable(const FrameHeader& header) {
    TRY_ASSIGN(const std::string bytes, Read(header.segment, header.offset, header.size()));
    const std::string_view frame = bytes;
    if (frame.size() != header.size() || !frame.starts_with(EncodeFrameHeader(header)))
      return false;
    const std::string_view payloads = frame.substr(kFrameHeaderSize, header.payload_bytes);
    const std::string_view trailer = frame.substr(kFrameHeaderSize + header.payload_bytes);
    if (Crc32c(trailer) != header.trailer_crc) return false;
    if (!PayloadsMatch(payloads, trailer.substr(0, header.table_bytes()))) return false;
    TRY(files_.WriteAndSync(header.segment, header.offset, {&frame, 1}));
    return true;
  }

  /// Whether a header lies anywhere behind `end` that proves that the next frame was synced.
  Result<bool> HasLaterFrame(const LogPosition& end) {
    const std::string prefix = FramePrefix(salt_);
    for (const auto& [segment, length] : lengths_) {
      if (segment < end.segment) continue;
      const uint64_t first = segment == end.segment ? end.offset : 0;
      for (uint64_t offset = first; offset < length; offset += kChunkBytes) {
        files_.Prefetch(segment, offset, 2 * kChunkBytes);
        TRY_ASSIGN(const std::string bytes, Read(segment, offset, kChunkBytes + kFrameHeaderSize));
        const std::string_view chunk = bytes;
        for (size_t at = chunk.find(prefix); at != chunk.npos; at = chunk.find(prefix, at + 1)) {
          const MaybeHeader header = DecodeFrameHeader(chunk.substr(at));
          if (BelongsAt(header, segment, offset + at) && header->number > end.frame + 1)
            return true;
        }
      }
    }
    return false;
  }

 private:
  bool BelongsAt(const MaybeHeader& header, uint64_t segment, uint64_t offset) const {
    return header && header->salt == salt_ && header->segment == segment &&
           header->offset == offset;
  }

  Result<std::optional<std::string>> Mend(const FrameHeader& header, std::string trailer) {
    if (!are_sound_) return std::optional<std::string>();
    TRY_ASSIGN(const std::string payloads,
               Read(header.segment, header.offset + kFrameHeaderSize, header.payload_bytes));
    const auto is_sound = [&](std::string_view bytes) {
      return PayloadsMatch(payloads, bytes.substr(0, header.table_bytes())) &&
             are_sound_(bytes.substr(header.table_bytes()));
    };
    std::optional<std::string> mended =
        MendTrailer(std::move(trailer), header.trailer_crc, is_sound);
    if (mended) mended_segment_ = header.segment;
    return mended;
  }

  /// As much of the range as the file has.
  Result<std::string> Read(uint64_t segment, uint64_t offset, uint64_t size) {
    const auto length = lengths_.find(segment);
    if (length == lengths_.end() || offset >= length->second) return std::string();
    std::string bytes(std::min(size, length->second - offset), '\0');
    TRY_ASSIGN(const size_t read, files_.Read(segment, offset, bytes));
    bytes.resize(read);
    return bytes;
  }

  SegmentFiles& files_;
  const uint64_t salt_;
  const RowsCheck& are_sound_;
  std::map<uint64_t, uint64_t> lengths_;
  std::optional<uint64_t> mended_segment_;
};

}  // namespace

Result<Replayed> ReplayFrames(SegmentFiles& files, const LogPosition& from, uint64_t synced,
                              const ApplyFrame& apply, const RowsCheck& are_sound) {
  FrameReader reader(files, from.salt, are_sound);
  TRY(reader.ListFrom(from.segment));
  LogPosition end = from;
  TRY_ASSIGN(MaybeHeader header, reader.HeaderAfter(end));
  while (header) {
    TRY_ASSIGN(std::optional<std::string> rows, reader.Rows(*header));
    if (!rows) break;
    TRY_ASSIGN(const MaybeHeader next, reader.HeaderAfter(header->end()));
    // The payloads of a synced frame are checked when they are read: damage there costs one group.
    const bool was_synced = next.has_value() || header->number <= synced;
    if (!was_synced) {
      TRY_ASSIGN(const bool is_whole, reader.MakeDurable(*header));
      if (!is_whole) break;
    }
    end = header->end();
    TRY(apply(*std::move(rows), end));
    header = next;
  }
  // A position names a segment only after its file is durable.
  if (end.frame < synced || !reader.Has(end.segment)) return Replayed{end, true};
  TRY_ASSIGN(const bool lost_frames, reader.HasLaterFrame(end));
  return Replayed{end, lost_frames, reader.mended_segment()};
}

}  // namespace jangada::storage
