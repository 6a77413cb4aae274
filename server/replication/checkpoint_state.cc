#include "server/replication/checkpoint_state.h"

#include <utility>

#include "base/coding.h"

namespace jangada::server {
namespace {

constexpr uint8_t kVersion = 1;

void AppendPosition(std::string* out, const raft::Position& position) {
  AppendBig<uint64_t>(out, position.index);
  AppendBig<uint64_t>(out, position.term);
}

raft::Position ReadPosition(ByteReader* in) {
  raft::Position position;
  position.index = in->Big<uint64_t>();
  position.term = in->Big<uint64_t>();
  return position;
}

Error Damaged() {
  return {ErrorCode::kDataCorrupt,
          "the state in a checkpoint is damaged; the group must be repaired from its peers"};
}

}  // namespace

Bytes EncodeCheckpointState(const CheckpointState& contents) {
  std::string out;
  AppendBig<uint8_t>(&out, kVersion);
  AppendPosition(&out, contents.base.meta.last);
  AppendBig<uint64_t>(&out, contents.base.meta.membership.index);
  AppendSized(&out, raft::EncodeMembership(contents.base.meta.membership.membership).view());
  AppendBig<int64_t>(&out, contents.base.next_offset);
  AppendPosition(&out, contents.applied);
  AppendBig<int64_t>(&out, contents.next_offset);
  out.append(contents.machine.view());
  return Bytes(std::move(out));
}

Result<CheckpointState> DecodeCheckpointState(const Bytes& bytes) {
  ByteReader in(bytes.view());
  const auto version = in.Big<uint8_t>();
  if (!in.ok()) return Damaged();
  if (version != kVersion) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "the state in a checkpoint has format version " + std::to_string(version) +
                     ", which this program does not know; run the version that wrote it"};
  }
  CheckpointState contents;
  contents.base.meta.last = ReadPosition(&in);
  contents.base.meta.membership.index = in.Big<uint64_t>();
  const auto membership = raft::DecodeMembership(in.Sized());
  contents.base.next_offset = in.Big<int64_t>();
  contents.applied = ReadPosition(&in);
  contents.next_offset = in.Big<int64_t>();
  if (!in.ok() || !membership) return Damaged();
  if (contents.applied.index < contents.base.meta.last.index) return Damaged();
  if (contents.base.next_offset < 0 || contents.next_offset < contents.base.next_offset)
    return Damaged();
  contents.base.meta.membership.membership = *membership;
  contents.machine = bytes.Slice(bytes.size() - in.remaining(), in.remaining());
  return contents;
}

storage::Checkpoint AtBase(const storage::Checkpoint& checkpoint, const CheckpointState& contents) {
  storage::Checkpoint at_base = checkpoint;
  at_base.meta = contents.base.meta;
  at_base.next_offset = contents.base.next_offset;
  return at_base;
}

}  // namespace jangada::server
