// A PeerFrame of append requests, written and read without Protobuf, which would copy each payload
// twice on the way out and once on the way in. The bytes are exactly those of wire::EncodeFrame, so
// nodes of every release read them. Whatever else a frame holds is left to wire.h. Any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "server/peer/outbox.h"

namespace jangada::server::wire {

/// A smaller payload is copied into the frame, which costs less than a piece of its own.
inline constexpr size_t kMinSentByReference = 4 << 10;

/// The frame in pieces; large payloads are pieces that share the memory of their entries.
/// nullopt: `batch` holds something other than append requests.
std::optional<std::vector<Bytes>> EncodeAppendFrame(const std::vector<Outgoing>& batch);

/// A part of a received frame.
struct FramePiece {
  std::string_view bytes;
  /// Keeps `bytes` alive. Null: they are valid during the call only.
  std::shared_ptr<const void> owner;
};

/// A record batch that lies within one piece with an owner shares its memory; other payloads are
/// copied, because state machines may keep them for ever.
/// nullopt: not a frame of well-formed append requests as EncodeAppendFrame writes it.
std::optional<std::vector<std::pair<GroupId, raft::Message>>> DecodeAppendFrame(
    NodeId from, NodeId to, std::span<const FramePiece> pieces);

/// Gives the entries of a request that was received in `term` their indices. False: they break a
/// rule that the Raft core relies on.
bool CheckAndNumberEntries(raft::Term term, raft::AppendRequest* request);

}  // namespace jangada::server::wire
