#include "server/peer/append_frame.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>

namespace jangada::server::wire {
namespace {

// The tags of peer.proto. Protobuf writes fields in the order of their numbers, and omits numbers
// that are 0 and bytes that are empty.
constexpr uint8_t VarintTag(int field) { return static_cast<uint8_t>(field << 3); }
constexpr uint8_t LengthTag(int field) { return static_cast<uint8_t>(field << 3 | 2); }

constexpr uint8_t kFrameMessage = LengthTag(5);
constexpr uint8_t kMessageGroup = VarintTag(1);
constexpr uint8_t kMessageTerm = VarintTag(2);
constexpr uint8_t kMessageAppend = LengthTag(7);
constexpr uint8_t kAppendPrev = LengthTag(1);
constexpr uint8_t kAppendEntry = LengthTag(2);
constexpr uint8_t kAppendCommit = VarintTag(3);
constexpr uint8_t kAppendCheckpoint = LengthTag(4);
constexpr uint8_t kPositionIndex = VarintTag(1);
constexpr uint8_t kPositionTerm = VarintTag(2);
constexpr uint8_t kEntryTerm = VarintTag(1);
constexpr uint8_t kEntryType = VarintTag(2);
constexpr uint8_t kEntryBaseOffset = VarintTag(3);
constexpr uint8_t kEntryRecordCount = VarintTag(4);
constexpr uint8_t kEntryPayload = LengthTag(5);
constexpr uint8_t kEntryMoreIndices = VarintTag(6);

uint64_t ZigZag(int64_t value) {
  return static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63);
}

int64_t UnZigZag(uint64_t value) { return static_cast<int64_t>(value >> 1 ^ (0 - (value & 1))); }

// ---- out ----

/// Counts what a FrameWriter would write.
struct SizeCounter {
  void Number(uint8_t, uint64_t value) {
    if (value != 0) Head(value);
  }
  void Payload(uint8_t, const Bytes& payload) {
    if (payload.empty()) return;
    Head(payload.size());
    bytes += payload.size();
    if (payload.size() >= kMinSentByReference) referenced += payload.size();
  }
  template <class Fields>
  void Message(uint8_t, Fields fields) {
    const size_t before = bytes;
    fields(*this);
    Head(bytes - before);
  }
  void Head(uint64_t value) { bytes += 1 + (std::bit_width(value | 1) + 6) / 7; }

  size_t bytes = 0;
  size_t referenced = 0;  // of those, in payloads that are not copied
};

class FrameWriter {
 public:
  explicit FrameWriter(size_t copied_bytes) { copied_.reserve(copied_bytes); }

  void Number(uint8_t tag, uint64_t value) {
    if (value != 0) Head(tag, value);
  }
  void Payload(uint8_t tag, const Bytes& payload) {
    if (payload.empty()) return;
    Head(tag, payload.size());
    if (payload.size() >= kMinSentByReference) {
      referenced_.emplace_back(copied_.size(), payload);
    } else {
      copied_.append(payload.view());
    }
  }
  template <class Fields>
  void Message(uint8_t tag, Fields fields) {
    SizeCounter size;
    fields(size);
    Head(tag, size.bytes);
    fields(*this);
  }

  std::vector<Bytes> Finish() && {
    const Bytes copied(std::move(copied_));
    std::vector<Bytes> pieces;
    pieces.reserve(2 * referenced_.size() + 1);
    size_t from = 0;
    for (auto& [at, payload] : referenced_) {
      pieces.push_back(copied.Slice(from, at - from));
      pieces.push_back(std::move(payload));
      from = at;
    }
    if (from < copied.size()) pieces.push_back(copied.Slice(from, copied.size() - from));
    return pieces;
  }

 private:
  void Head(uint8_t tag, uint64_t value) {
    copied_.push_back(static_cast<char>(tag));
    for (; value >= 0x80; value >>= 7) copied_.push_back(static_cast<char>(value | 0x80));
    copied_.push_back(static_cast<char>(value));
  }

  std::string copied_;
  std::vector<std::pair<size_t, Bytes>> referenced_;  // each with its place in copied_
};

template <class Out>
void WriteAppend(const raft::AppendRequest& request, Out& out) {
  out.Message(kAppendPrev, [&](auto& fields) {
    fields.Number(kPositionIndex, request.prev.index);
    fields.Number(kPositionTerm, request.prev.term);
  });
  for (const raft::Entry& entry : request.entries) {
    out.Message(kAppendEntry, [&](auto& fields) {
      fields.Number(kEntryTerm, entry.term);
      fields.Number(kEntryType, static_cast<uint64_t>(entry.type));
      fields.Number(kEntryBaseOffset, ZigZag(entry.base_offset));
      fields.Number(kEntryRecordCount, static_cast<uint64_t>(entry.record_count));
      fields.Payload(kEntryPayload, entry.payload);
      fields.Number(kEntryMoreIndices, entry.span - 1);
    });
  }
  out.Number(kAppendCommit, request.commit);
  out.Payload(kAppendCheckpoint, request.checkpoint);
}

template <class Out>
void WriteFrame(const std::vector<Outgoing>& batch, Out& out) {
  for (const Outgoing& item : batch) {
    const auto& message = std::get<raft::Message>(item.content);
    const auto& request = std::get<raft::AppendRequest>(message.body);
    out.Message(kFrameMessage, [&](auto& fields) {
      fields.Number(kMessageGroup, item.group.value());
      fields.Number(kMessageTerm, message.term);
      fields.Message(kMessageAppend, [&](auto& body) { WriteAppend(request, body); });
    });
  }
}

bool IsAppend(const Outgoing& item) {
  const auto* message = std::get_if<raft::Message>(&item.content);
  return message != nullptr && std::holds_alternative<raft::AppendRequest>(message->body);
}

// ---- in ----

/// Reads the fields that are asked for, in that order; one that is not next reads as absent. After
/// a failure all are absent.
class FrameReader {
 public:
  explicit FrameReader(std::span<const FramePiece> pieces) : pieces_(pieces) {
    for (const FramePiece& piece : pieces) left_ += piece.bytes.size();
  }

  uint64_t Number(uint8_t tag, uint64_t max = std::numeric_limits<uint64_t>::max()) {
    if (!TakeTag(tag)) return 0;
    const uint64_t value = Varint();
    return Require(value <= max) ? value : 0;
  }

  Bytes Payload(uint8_t tag, bool may_share) {
    const size_t size = TakeTag(tag) ? Length() : 0;
    if (size == 0) return {};
    if (may_share && Unread().size() >= size && pieces_.front().owner != nullptr) {
      const std::string_view shared = Take(size);
      return Bytes(pieces_.front().owner, shared);
    }
    auto copy = std::make_shared_for_overwrite<char[]>(size);
    const std::string_view copied(copy.get(), size);
    for (size_t filled = 0; filled < size;) {
      const std::string_view part = Take(size - filled);
      std::memcpy(copy.get() + filled, part.data(), part.size());
      filled += part.size();
    }
    return Bytes(std::move(copy), copied);
  }

  /// `read_fields` must read all of the message. False: it is absent, or reading has failed.
  template <class ReadFields>
  bool Message(uint8_t tag, ReadFields read_fields) {
    if (!TakeTag(tag)) return false;
    const size_t size = Length();
    const size_t behind = std::exchange(left_, size) - size;
    read_fields();
    return Require(std::exchange(left_, behind) == 0);
  }

  /// Fails unless `condition` holds. False: reading has failed, now or earlier.
  bool Require(bool condition) { return ok_ = ok_ && condition; }
  bool HasReadAll() const { return ok_ && left_ == 0; }

 private:
  /// The rest of the first piece that has one. REQUIRES: left_ > 0.
  std::string_view Unread() {
    for (; at_ == pieces_.front().bytes.size(); at_ = 0) pieces_ = pieces_.subspan(1);
    return pieces_.front().bytes.substr(at_);
  }

  /// At least one byte. REQUIRES: 0 < most <= left_.
  std::string_view Take(size_t most) {
    const std::string_view part = Unread().substr(0, most);
    at_ += part.size();
    left_ -= part.size();
    return part;
  }

  bool TakeTag(uint8_t tag) {
    if (!ok_ || left_ == 0 || static_cast<uint8_t>(Unread().front()) != tag) return false;
    Take(1);
    return true;
  }

  /// Only in its shortest form: Protobuf accepts some longer ones and refuses others.
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; Require(left_ > 0); shift += 7) {
      const auto byte = static_cast<uint8_t>(Take(1).front());
      if (!Require((shift == 0 || byte != 0) && (shift < 63 || byte == 1))) break;
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    return 0;
  }

  size_t Length() {
    const uint64_t length = Varint();
    return Require(length <= left_) ? length : 0;
  }

  std::span<const FramePiece> pieces_;
  size_t at_ = 0;    // in the first of pieces_
  size_t left_ = 0;  // of the innermost message; never more than pieces_ hold
  bool ok_ = true;
};

raft::Entry ReadEntry(FrameReader& in) {
  raft::Entry entry;
  entry.term = in.Number(kEntryTerm);
  entry.type = static_cast<raft::EntryType>(in.Number(kEntryType, UINT8_MAX));
  entry.base_offset = UnZigZag(in.Number(kEntryBaseOffset));
  entry.record_count = static_cast<int32_t>(in.Number(kEntryRecordCount, INT32_MAX));
  entry.payload = in.Payload(kEntryPayload, entry.type == raft::EntryType::kRecords);
  entry.span = in.Number(kEntryMoreIndices) + 1;
  return entry;
}

raft::AppendRequest ReadAppend(FrameReader& in) {
  raft::AppendRequest request;
  in.Message(kAppendPrev, [&] {
    request.prev.index = in.Number(kPositionIndex);
    request.prev.term = in.Number(kPositionTerm);
  });
  while (in.Message(kAppendEntry, [&] { request.entries.push_back(ReadEntry(in)); })) {
  }
  request.commit = in.Number(kAppendCommit);
  request.checkpoint = in.Payload(kAppendCheckpoint, /*may_share=*/false);
  return request;
}

bool IsWellFormed(const raft::Entry& entry) {
  const int32_t count = entry.record_count;
  return entry.type <= raft::EntryType::kGap && count >= 0 &&
         (count == 0 || entry.type == raft::EntryType::kRecords) &&
         entry.base_offset >= raft::kUnassignedOffset &&
         entry.base_offset <= std::numeric_limits<int64_t>::max() - count;
}

}  // namespace

std::optional<std::vector<Bytes>> EncodeAppendFrame(const std::vector<Outgoing>& batch) {
  if (!std::all_of(batch.begin(), batch.end(), IsAppend)) return std::nullopt;
  SizeCounter size;
  WriteFrame(batch, size);
  FrameWriter writer(size.bytes - size.referenced);
  WriteFrame(batch, writer);
  return std::move(writer).Finish();
}

std::optional<std::vector<std::pair<GroupId, raft::Message>>> DecodeAppendFrame(
    NodeId from, NodeId to, std::span<const FramePiece> pieces) {
  FrameReader in(pieces);
  std::vector<std::pair<GroupId, raft::Message>> messages;
  const auto read_message = [&] {
    const GroupId group(in.Number(kMessageGroup));
    const raft::Term term = in.Number(kMessageTerm);
    raft::AppendRequest request;
    const bool is_append = in.Message(kMessageAppend, [&] { request = ReadAppend(in); });
    if (!in.Require(is_append && CheckAndNumberEntries(term, &request))) return;
    messages.emplace_back(
        group, raft::Message{.from = from, .to = to, .term = term, .body = std::move(request)});
  };
  while (in.Message(kFrameMessage, read_message)) {
  }
  if (!in.HasReadAll()) return std::nullopt;
  return messages;
}

bool CheckAndNumberEntries(raft::Term term, raft::AppendRequest* request) {
  raft::Position last = request->prev;
  for (raft::Entry& entry : request->entries) {
    // A leader's log holds no term above its own, and terms never go back along it.
    if (!IsWellFormed(entry) || entry.term < last.term || entry.term > term) return false;
    entry.index = last.index + entry.span;
    if (!raft::Follows(entry, last.index)) return false;
    last = entry.position();
  }
  return true;
}

}  // namespace jangada::server::wire
