// The rows of the store: how keys and values look in RocksDB. Bytes and values only, no I/O; any
// thread. Never changes silently: docs/internals/storage-format.md.
//
//   entries   group ‖ index                  → header ‖ the payload, or its extents in segments
//             (of a gap: its last index)     header ‖ span ‖ first offset
//   sparse    group ‖ base offset ‖ index    → the closed stretch that begins there
//   meta      group ‖ tag [‖ index]          → by tag
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "raft/types.h"
#include "storage/segments/frame.h"
#include "storage/sparse_index.h"

namespace jangada::storage {

/// Everything is in RocksDB.
inline constexpr uint32_t kFirstStoreFormat = 1;
/// From this format on, the segment log holds the payloads and replaces RocksDB's write-ahead log.
inline constexpr uint32_t kSegmentStoreFormat = 2;
/// The only format that is written. A store of an older one is raised to it while it opens.
inline constexpr uint32_t kNewestStoreFormat = 5;

/// Rows of the store itself stand behind every group's.
inline constexpr GroupId kStoreRows{~uint64_t{0}};

/// Never renumber: these are on disk.
enum class MetaTag : char {
  kAborted = 'A',      // ‖ offset of the marker
  kErasedBelow = 'B',  // kStoreRows only: u64 group
  kCheckpoint = 'C',
  kDamaged = 'D',
  kErased = 'E',  // ‖ group; kStoreRows only
  kFormat = 'F',  // kStoreRows only: u32 version
  kGroup = 'G',   // every group has this one
  kHardState = 'H',
  kDisk = 'I',  // kStoreRows only: id of the disk; may be missing
  kCleaned = 'K',
  kLostGroups = 'L',  // kStoreRows only
  kMembership = 'M',  // ‖ index
  kPosition = 'P',    // kStoreRows only, in every family
  kReplaced = 'R',    // ‖ group ‖ first index ‖ frame; kStoreRows only
  kSegment = 'S',     // ‖ segment; kStoreRows only
  kTermRun = 'T',     // ‖ first index
  kSegmentUse = 'U',  // ‖ segment ‖ group [‖ number]; kStoreRows only
  kRewritten = 'W',
  kZeroed = 'Z',  // ‖ segment; kStoreRows only
};

// ---- keys ----
std::string EntryKey(GroupId group, raft::Index index);
/// The same bytes without an allocation.
using EntryKeyBytes = std::array<char, 2 * sizeof(uint64_t)>;
EntryKeyBytes FixedEntryKey(GroupId group, raft::Index index);
std::string SparseKey(GroupId group, int64_t base_offset, raft::Index index);
std::string MetaKey(GroupId group, MetaTag tag);
std::string MetaKey(GroupId group, MetaTag tag, raft::Index index);
std::string ErasedKey(GroupId group);
/// The first key of a group in every column family; that of the next one ends its range.
std::string GroupKey(GroupId group);

GroupId GroupOfKey(std::string_view key);
/// nullopt: not made by ErasedKey.
std::optional<GroupId> GroupOfErasedKey(std::string_view key);
/// The last eight bytes: the index of an entry, a sparse row, a membership or a term run.
raft::Index IndexOfKey(std::string_view key);

// ---- entries ----
inline constexpr size_t kEntryHeaderSize = 25;
/// u32 CRC32C (of the key, the rest of the header and the payload) ‖ u8 type ‖ u64 term ‖ i64 base
/// offset ‖ i32 record count.
std::array<char, kEntryHeaderSize> EntryHeader(GroupId group, const raft::Entry& entry);
/// The row of an entry whose payload lies in `extents`: their list takes the payload's place.
std::string EncodeEntryReference(GroupId group, const raft::Entry& entry,
                                 std::span<const Extent> extents);

/// `first_offset`: where the gap begins, or kUnassignedOffset.
std::string EncodeGap(GroupId group, const raft::Entry& gap, int64_t first_offset);

/// Whether a row of `entries` holds a record batch itself, and not its extents. Checks nothing.
bool HoldsRecords(std::string_view key, std::string_view value);

struct EntryRow {
  raft::Entry entry;
  std::vector<Extent> extents;  // if there are any, the payload is still to be read from them
  /// Where its offsets begin. Of a gap that was written behind a damaged row, kUnassignedOffset.
  int64_t first_offset = raft::kUnassignedOffset;

  bool is_gap() const { return entry.type == raft::EntryType::kGap; }
  int64_t end_offset() const { return entry.base_offset + entry.record_count; }
  /// Entry::size() with the payload.
  size_t size() const;
};
/// kDataCorrupt if a check fails; kUnsupportedVersion: it is sound, and of a type that is not known
/// here. Copies the payload.
Result<EntryRow> DecodeEntry(GroupId group, raft::Index index, std::string_view value);

// ---- the others; nullopt for bytes that their encoders did not make ----
std::string EncodeStretch(const Stretch& stretch);
std::optional<Stretch> DecodeStretch(std::string_view key, std::string_view value);

/// Where the log begins, and what had gone before.
struct LogStart {
  raft::Index first_index = 1;
  int64_t base_offset = 0;
  int64_t bytes_before = 0;
  int64_t max_timestamp_ms = -1;
};
std::string EncodeLogStart(const LogStart& start);
std::optional<LogStart> DecodeLogStart(std::string_view value);

/// What rewrites have done to a log.
struct Rewritten {
  int64_t removed_bytes = 0;      // of its closed stretches, together
  raft::IndexRange indices = {};  // no entry outside of them has changed its size

  bool empty() const { return removed_bytes == 0 && indices.empty(); }
};
std::string EncodeRewritten(const Rewritten& rewritten);
std::optional<Rewritten> DecodeRewritten(std::string_view value);

std::string EncodeCleanedMark(const CleanedMark& mark);
std::optional<CleanedMark> DecodeCleanedMark(std::string_view value);

std::string EncodeHardState(const raft::HardState& state);
std::optional<raft::HardState> DecodeHardState(std::string_view value);

/// The value of kDamaged. Nothing there (so it was once written): votes may be forgotten.
std::string EncodeDamage(bool forgot_votes);
bool MayHaveForgottenVotes(std::string_view damage);

std::string EncodeTerm(raft::Term term);
std::optional<raft::Term> DecodeTerm(std::string_view value);

}  // namespace jangada::storage
