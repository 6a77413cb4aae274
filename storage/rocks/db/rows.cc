#include "storage/rocks/db/rows.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"

namespace jangada::storage {

std::string GroupKey(GroupId group) {
  std::string key;
  AppendBig<uint64_t>(&key, group.value());
  return key;
}

EntryKeyBytes FixedEntryKey(GroupId group, raft::Index index) {
  EntryKeyBytes key;
  StoreBig<uint64_t>(key.data(), group.value());
  StoreBig<uint64_t>(&key[sizeof(uint64_t)], index);
  return key;
}

std::string EntryKey(GroupId group, raft::Index index) {
  const EntryKeyBytes key = FixedEntryKey(group, index);
  return {key.data(), key.size()};
}

std::string SparseKey(GroupId group, int64_t base_offset, raft::Index index) {
  CHECK_GE(base_offset, 0);  // big-endian order is numeric order only without the sign bit
  std::string key = GroupKey(group);
  AppendBig<int64_t>(&key, base_offset);
  AppendBig<uint64_t>(&key, index);
  return key;
}

std::string MetaKey(GroupId group, MetaTag tag) {
  std::string key = GroupKey(group);
  key.push_back(static_cast<char>(tag));
  return key;
}

std::string MetaKey(GroupId group, MetaTag tag, raft::Index index) {
  std::string key = MetaKey(group, tag);
  AppendBig<uint64_t>(&key, index);
  return key;
}

std::string ErasedKey(GroupId group) {
  return MetaKey(kStoreRows, MetaTag::kErased, group.value());
}

std::optional<GroupId> GroupOfErasedKey(std::string_view key) {
  const size_t size = MetaKey(kStoreRows, MetaTag::kErased).size() + sizeof(uint64_t);
  if (key.size() != size) return std::nullopt;
  return GroupId(IndexOfKey(key));
}

GroupId GroupOfKey(std::string_view key) {
  CHECK_GE(key.size(), sizeof(uint64_t));
  return GroupId(LoadBig<uint64_t>(key.data()));
}

raft::Index IndexOfKey(std::string_view key) {
  CHECK_GE(key.size(), 2 * sizeof(uint64_t));
  return LoadBig<uint64_t>(key.data() + key.size() - sizeof(uint64_t));
}

namespace {

/// In the type byte.
constexpr uint8_t kInSegmentsBit = 0x80;
constexpr size_t kExtentSize = 20;

uint32_t EntryCrc(GroupId group, raft::Index index, std::string_view header_rest,
                  std::string_view payload) {
  const EntryKeyBytes key = FixedEntryKey(group, index);
  const uint32_t crc = ExtendCrc32c(Crc32c({key.data(), key.size()}), header_rest);
  return ExtendCrc32c(crc, payload);
}

/// `body`: what follows the header in the row.
std::array<char, kEntryHeaderSize> HeaderOf(GroupId group, const raft::Entry& entry, uint8_t flags,
                                            std::string_view body) {
  std::array<char, kEntryHeaderSize> header;
  StoreBig<uint8_t>(&header[4], static_cast<uint8_t>(entry.type) | flags);
  StoreBig<uint64_t>(&header[5], entry.term);
  StoreBig<int64_t>(&header[13], entry.base_offset);
  StoreBig<int32_t>(&header[21], entry.record_count);
  StoreBig<uint32_t>(&header[0],
                     EntryCrc(group, entry.index, {&header[4], kEntryHeaderSize - 4}, body));
  return header;
}

}  // namespace

std::array<char, kEntryHeaderSize> EntryHeader(GroupId group, const raft::Entry& entry) {
  return HeaderOf(group, entry, 0, entry.payload.view());
}

std::string EncodeEntryReference(GroupId group, const raft::Entry& entry,
                                 std::span<const Extent> extents) {
  std::string row(kEntryHeaderSize + extents.size() * kExtentSize, '\0');
  char* at = &row[kEntryHeaderSize];
  for (const Extent& extent : extents) {
    StoreBig(at, extent.segment);
    at += sizeof extent.segment;
    for (const uint32_t field : {extent.offset, extent.length, extent.crc}) {
      StoreBig(at, field);
      at += sizeof field;
    }
  }
  const auto header =
      HeaderOf(group, entry, kInSegmentsBit, std::string_view(row).substr(kEntryHeaderSize));
  std::copy(header.begin(), header.end(), row.begin());
  return row;
}

std::string EncodeGap(GroupId group, const raft::Entry& gap, int64_t first_offset) {
  std::string body;
  AppendBig<uint64_t>(&body, gap.span);
  AppendBig<int64_t>(&body, first_offset);
  const auto header = HeaderOf(group, gap, 0, body);
  return std::string(header.data(), header.size()) + body;
}

bool HoldsRecords(std::string_view key, std::string_view value) {
  constexpr size_t kTypeAt = sizeof(uint32_t);
  return GroupOfKey(key) != kStoreRows && value.size() > kEntryHeaderSize &&
         value[kTypeAt] == static_cast<char>(raft::EntryType::kRecords);
}

size_t EntryRow::size() const {
  if (extents.empty()) return entry.size();
  size_t bytes = raft::Entry::kOverhead;
  for (const Extent& extent : extents) bytes += extent.length;
  return bytes;
}

Result<EntryRow> DecodeEntry(GroupId group, raft::Index index, std::string_view value) {
  const auto damaged = [&] {
    return Error{ErrorCode::kDataCorrupt,
                 "entry " + std::to_string(index) + " of group " + std::to_string(group.value()) +
                     " fails its checksum; the replica must be repaired from its peers"};
  };
  if (value.size() < kEntryHeaderSize) return damaged();
  const std::string_view payload = value.substr(kEntryHeaderSize);
  const std::string_view header_rest = value.substr(4, kEntryHeaderSize - 4);
  if (LoadBig<uint32_t>(value.data()) != EntryCrc(group, index, header_rest, payload)) {
    return damaged();
  }
  ByteReader in(header_rest);
  EntryRow row;
  raft::Entry& entry = row.entry;
  entry.index = index;
  const auto type = in.Big<uint8_t>();
  entry.type = static_cast<raft::EntryType>(type & ~kInSegmentsBit);
  if (entry.type > raft::EntryType::kGap) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "entry " + std::to_string(index) + " of group " + std::to_string(group.value()) +
                     " has a type that this program does not know; run the version that wrote it"};
  }
  entry.term = in.Big<uint64_t>();
  entry.base_offset = in.Big<int64_t>();
  entry.record_count = in.Big<int32_t>();
  if (row.is_gap()) {
    ByteReader body(payload);
    entry.span = body.Big<uint64_t>();
    row.first_offset = body.Big<int64_t>();
    const bool fits = entry.span >= 1 && entry.span <= index && entry.record_count == 0;
    if (!body.AtEnd() || !fits || (type & kInSegmentsBit) != 0) return damaged();
    return row;
  }
  row.first_offset = entry.base_offset;
  if ((type & kInSegmentsBit) == 0) {
    entry.payload = Bytes::Copy(payload);
    return row;
  }
  if (payload.empty() || payload.size() % kExtentSize != 0) return damaged();
  for (ByteReader list(payload); list.remaining() > 0;) {
    row.extents.push_back(
        {list.Big<uint64_t>(), list.Big<uint32_t>(), list.Big<uint32_t>(), list.Big<uint32_t>()});
  }
  return row;
}

std::string EncodeStretch(const Stretch& stretch) {
  std::string value;
  AppendBig<uint64_t>(&value, stretch.next);
  AppendBig<int64_t>(&value, stretch.end_offset);
  AppendBig<int64_t>(&value, stretch.bytes_before);
  AppendBig<int64_t>(&value, stretch.bytes);
  AppendBig<int64_t>(&value, stretch.max_timestamp_ms);
  if (stretch.removed_bytes != 0) AppendBig<int64_t>(&value, stretch.removed_bytes);
  return value;
}

std::optional<Stretch> DecodeStretch(std::string_view key, std::string_view value) {
  if (key.size() != 3 * sizeof(uint64_t)) return std::nullopt;
  Stretch stretch;
  stretch.base_offset = LoadBig<int64_t>(key.data() + sizeof(uint64_t));
  stretch.first = IndexOfKey(key);
  ByteReader in(value);
  stretch.next = in.Big<uint64_t>();
  stretch.end_offset = in.Big<int64_t>();
  stretch.bytes_before = in.Big<int64_t>();
  stretch.bytes = in.Big<int64_t>();
  stretch.max_timestamp_ms = in.Big<int64_t>();
  if (in.remaining() == sizeof(int64_t)) {
    stretch.removed_bytes = in.Big<int64_t>();
    if (stretch.removed_bytes == 0) return std::nullopt;
  }
  if (!in.AtEnd()) return std::nullopt;
  return stretch;
}

std::string EncodeLogStart(const LogStart& start) {
  std::string value;
  AppendBig<uint64_t>(&value, start.first_index);
  AppendBig<int64_t>(&value, start.base_offset);
  AppendBig<int64_t>(&value, start.bytes_before);
  AppendBig<int64_t>(&value, start.max_timestamp_ms);
  return value;
}

std::optional<LogStart> DecodeLogStart(std::string_view value) {
  ByteReader in(value);
  LogStart start;
  start.first_index = in.Big<uint64_t>();
  start.base_offset = in.Big<int64_t>();
  start.bytes_before = in.Big<int64_t>();
  start.max_timestamp_ms = in.Big<int64_t>();
  if (!in.AtEnd()) return std::nullopt;
  return start;
}

std::string EncodeRewritten(const Rewritten& rewritten) {
  std::string value;
  AppendBig<int64_t>(&value, rewritten.removed_bytes);
  AppendBig<uint64_t>(&value, rewritten.indices.first);
  AppendBig<uint64_t>(&value, rewritten.indices.last);
  return value;
}

std::optional<Rewritten> DecodeRewritten(std::string_view value) {
  ByteReader in(value);
  const Rewritten rewritten{in.Big<int64_t>(), {in.Big<uint64_t>(), in.Big<uint64_t>()}};
  if (!in.AtEnd()) return std::nullopt;
  return rewritten;
}

std::string EncodeCleanedMark(const CleanedMark& mark) {
  std::string value;
  for (const int64_t field : {mark.clean_point, mark.first_expiring, mark.ended_ms,
                              mark.duration_ms, mark.removed_records}) {
    AppendBig(&value, field);
  }
  return value;
}

std::optional<CleanedMark> DecodeCleanedMark(std::string_view value) {
  ByteReader in(value);
  const CleanedMark mark{.clean_point = in.Big<int64_t>(),
                         .first_expiring = in.Big<int64_t>(),
                         .ended_ms = in.Big<int64_t>(),
                         .duration_ms = in.Big<int64_t>(),
                         .removed_records = in.Big<int64_t>()};
  if (!in.AtEnd()) return std::nullopt;
  return mark;
}

std::string EncodeHardState(const raft::HardState& state) {
  std::string value;
  AppendBig<uint64_t>(&value, state.term);
  AppendBig<uint8_t>(&value, state.vote.has_value() ? 1 : 0);
  AppendBig<int32_t>(&value, state.vote.value_or(NodeId()).value());
  return value;
}

std::optional<raft::HardState> DecodeHardState(std::string_view value) {
  ByteReader in(value);
  raft::HardState state;
  state.term = in.Big<uint64_t>();
  const bool voted = in.Big<uint8_t>() != 0;
  const NodeId vote(in.Big<int32_t>());
  if (voted) state.vote = vote;
  if (!in.AtEnd()) return std::nullopt;
  return state;
}

std::string EncodeDamage(bool forgot_votes) { return {forgot_votes ? '\1' : '\0'}; }

bool MayHaveForgottenVotes(std::string_view damage) { return damage != std::string_view("\0", 1); }

std::string EncodeTerm(raft::Term term) {
  std::string value;
  AppendBig<uint64_t>(&value, term);
  return value;
}

std::optional<raft::Term> DecodeTerm(std::string_view value) {
  if (value.size() != sizeof(raft::Term)) return std::nullopt;
  return LoadBig<raft::Term>(value.data());
}

}  // namespace jangada::storage
