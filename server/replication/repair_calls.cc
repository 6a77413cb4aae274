#include "server/replication/repair_calls.h"

#include <string>
#include <utility>

#include "base/crc32c.h"
#include "server/cluster/fields.h"
#include "server/replication/repair_messages.h"

namespace jangada::server {
namespace {

constexpr const char* kEntriesMethod = "replica.entries";

}  // namespace

bool IsRepairCall(const PeerCall& call) { return call.method == kEntriesMethod; }

PeerCall EncodeRepairRequest(const RepairRequest& request) {
  return {kEntriesMethod, fields::Encode(repair_wire::Request{request})};
}

Result<RepairRequest> DecodeRepairRequest(const PeerCall& call) {
  TRY_ASSIGN(const repair_wire::Request wire,
             fields::Decode<repair_wire::Request>(call.payload.view()));
  return wire.request;
}

Bytes EncodeRepairAnswer(const RepairAnswer& answer) {
  repair_wire::Answer wire{.copy = answer.copy};
  if (answer.last_damaged > 0) {
    wire.cleaning.push_back({static_cast<int64_t>(answer.last_damaged), ""});
  } else if (answer.cleaned > 0 || !answer.checkpoint.empty()) {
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
  TRY_ASSIGN(repair_wire::Answer wire, fields::Decode<repair_wire::Answer>(bytes.view()));
  const bool is_sound = wire.copy == RepairAnswer::Copy::kSound;
  if (wire.copy > RepairAnswer::Copy::kRefilling || is_sound == wire.entries.empty()) return broken;
  RepairAnswer answer{.copy = wire.copy};
  for (repair_wire::Cleaning& cleaning : wire.cleaning) {
    if (cleaning.spans.size() != wire.entries.size()) return broken;
    for (size_t i = 0; i < wire.entries.size(); ++i) wire.entries[i].entry.span = cleaning.spans[i];
    answer.cleaned = is_sound ? cleaning.cleaned : 0;
    answer.last_damaged = is_sound ? 0 : static_cast<raft::Index>(cleaning.cleaned);
    answer.checkpoint = Bytes(std::move(cleaning.checkpoint));
  }
  for (repair_wire::Entry& one : wire.entries) {
    if (Crc32c(one.payload) != one.crc || one.entry.type > raft::EntryType::kGap) return broken;
    if (!raft::Follows(one.entry, one.entry.index - one.entry.span)) return broken;
    one.entry.payload = Bytes(std::move(one.payload));
    answer.entries.push_back(std::move(one.entry));
  }
  return answer;
}

}  // namespace jangada::server
