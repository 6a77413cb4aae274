// Cleaning calls: how a leader asks a member how far it has cleaned its copy (PeerCall
// "replica.cleaned"). Only leaders of compacted logs ask. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "server/replication/transport.h"

namespace jangada::server {

struct CleaningQuestion {
  GroupId group;
  static void Fields(auto& m, auto& v) { v(m.group); }
};

struct CleaningReport {
  int64_t cleaned = 0;       // durably, below this offset
  int32_t permille = 0;      // of the pass under way
  std::string failure = {};  // of the last pass; empty: it did not fail
  static void Fields(auto& m, auto& v) { v(m.cleaned), v(m.permille), v(m.failure); }
};

bool IsCleaningCall(const PeerCall& call);
PeerCall EncodeCleaningQuestion(GroupId group);
Result<GroupId> DecodeCleaningQuestion(const PeerCall& call);
Bytes EncodeCleaningReport(const CleaningReport& report);
Result<CleaningReport> DecodeCleaningReport(const Result<Bytes>& answer);

}  // namespace jangada::server
