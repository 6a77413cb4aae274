#include "server/replication/repair_calls.h"

#include <string>
#include <utility>

#include "base/crc32c.h"
#include "server/cluster/fields.h"

namespace jangada::server {
namespace {

constexpr const char* kEntriesMethod = "replica.entries";

struct WireRequest {
  RepairRequest request;
  static void Fields(auto& m, auto& v) {
    v(m.request.group), v(m.request.first.index), v(m.request.first.term), v(m.request.last);
  }
};

struct WireEntry {
  raft::Entry entry;  // without its payload
  std::string payload;
  uint32_t crc = 0;
  static void Fields(auto& m, auto& v) {
    v(m.entry.index), v(m.entry.term), v(m.entry.type), v(m.entry.base_offset);
    v(m.entry.record_count), v(m.payload), v(m.crc);
  }
};

struct WireCleaning {
  int64_t cleaned = 0;
  std::string checkpoint;
  std::vector<raft::Index> spans = {};  // of each entry
  static void Fields(auto& m, auto& v) { v(m.cleaned), v(m.checkpoint), v(m.spans); }
};

struct WireAnswer {
  RepairAnswer::Copy copy = RepairAnswer::Copy::kDamaged;
  std::vector<WireEntry> entries;
  std::vector<WireCleaning> cleaning = {};  // one where the log is compacted
  static void Fields(auto& m, auto& v) { v(m.copy), v(m.entries), v.Trailing(m.cleaning); }
};

}  // namespace

bool IsRepairCall(const PeerCall& call) { return call.method == kEntriesMethod; }

PeerCall EncodeRepairRequest(const RepairRequest& request) {
  return {kEntriesMethod, fields::Encode(WireRequest{request})};
}

Result<RepairRequest> DecodeRepairRequest(const PeerCall& call) {
  TRY_ASSIGN(const WireRequest wire, fields::Decode<WireRequest>(call.payload.view()));
  return wire.request;
}

Bytes EncodeRepairAnswer(const RepairAnswer& answer) {
  WireAnswer wire{.copy = answer.copy};
  if (answer.cleaned > 0 || !answer.checkpoint.empty()) {
    wire.cleaning.push_back({answer.cleaned, std::string(answer.checkpoint.view())});
  }
  for (const raft::Entry& entry : answer.entries) {
    if (!wire.cleaning.empty()) wire.cleaning.front().spans.push_back(entry.span);
    const std::string_view payload = entry.payload.view();
    wire.entries.push_back({entry, std::string(payload), Crc32c(payload)});
  }
  return fields::Encode(wire);
}

Result<RepairAnswer> DecodeRepairAnswer(const Bytes& bytes) {
  const Error broken{ErrorCode::kInvalidArgument, "a peer sent a broken copy of an entry"};
  TRY_ASSIGN(WireAnswer wire, fields::Decode<WireAnswer>(bytes.view()));
  const bool is_sound = wire.copy == RepairAnswer::Copy::kSound;
  if (wire.copy > RepairAnswer::Copy::kRefilling || is_sound == wire.entries.empty()) return broken;
  RepairAnswer answer{.copy = wire.copy};
  for (WireCleaning& cleaning : wire.cleaning) {
    if (cleaning.spans.size() != wire.entries.size()) return broken;
    for (size_t i = 0; i < wire.entries.size(); ++i) wire.entries[i].entry.span = cleaning.spans[i];
    answer.cleaned = cleaning.cleaned;
    answer.checkpoint = Bytes(std::move(cleaning.checkpoint));
  }
  for (WireEntry& one : wire.entries) {
    if (Crc32c(one.payload) != one.crc || one.entry.type > raft::EntryType::kGap) return broken;
    if (!raft::Follows(one.entry, one.entry.index - one.entry.span)) return broken;
    one.entry.payload = Bytes(std::move(one.payload));
    answer.entries.push_back(std::move(one.entry));
  }
  return answer;
}

}  // namespace jangada::server
