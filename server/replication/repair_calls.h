// Repair calls: how a replica asks another for sound copies of its damaged entries (PeerCall
// "replica.entries"). Any member answers, whatever its role. Pure; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "server/replication/transport.h"

namespace jangada::server {

struct RepairRequest {
  GroupId group;
  /// Two logs that share this position share the entry (Log Matching).
  raft::Position first;
  raft::Index last = 0;
};

struct RepairAnswer {
  /// Of the first entry. Never renumber: these are on the wire.
  enum class Copy : uint8_t {
    kSound = 0,
    kDamaged = 1,
    kTrimmed = 2,    // so it was committed
    kNeverHeld = 3,  // or it was truncated: this replica does not vouch for it
    kRefilling = 4,  // it is not held, but this replica has lost entries
  };
  Copy copy = Copy::kDamaged;
  std::vector<raft::Entry> entries = {};  // kSound: from the first on, at least one
  // Of a compacted log.
  int64_t cleaned = 0;    // the donor has durably cleaned below this offset
  Bytes checkpoint = {};  // where entries were cleaned: one that covers them
  /// With kDamaged: the last of the neighbouring entries without a sound row; 0: not known.
  raft::Index last_damaged = 0;
};

bool IsRepairCall(const PeerCall& call);
PeerCall EncodeRepairRequest(const RepairRequest& request);
Result<RepairRequest> DecodeRepairRequest(const PeerCall& call);
Bytes EncodeRepairAnswer(const RepairAnswer& answer);
/// Checks each entry's CRC.
Result<RepairAnswer> DecodeRepairAnswer(const Bytes& bytes);

}  // namespace jangada::server
