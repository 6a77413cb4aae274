// The positional messages (server/cluster/fields.h) of the repair calls. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/replication/repair_calls.h"

namespace jangada::server::repair_wire {

struct Request {
  RepairRequest request;
  static void Fields(auto& m, auto& v) {
    v(m.request.group), v(m.request.first.index), v(m.request.first.term), v(m.request.last);
  }
};

struct Entry {
  raft::Entry entry;  // without its payload
  std::string payload;
  uint32_t crc = 0;
  static void Fields(auto& m, auto& v) {
    v(m.entry.index), v(m.entry.term), v(m.entry.type), v(m.entry.base_offset);
    v(m.entry.record_count), v(m.payload), v(m.crc);
  }
};

struct Cleaning {
  int64_t cleaned = 0;  // in an answer without entries last_damaged, which older programs ignore
  std::string checkpoint;
  std::vector<raft::Index> spans = {};  // of each entry
  static void Fields(auto& m, auto& v) { v(m.cleaned), v(m.checkpoint), v(m.spans); }
};

struct Answer {
  RepairAnswer::Copy copy = RepairAnswer::Copy::kDamaged;
  std::vector<Entry> entries;
  std::vector<Cleaning> cleaning = {};  // one where the log is compacted
  static void Fields(auto& m, auto& v) { v(m.copy), v(m.entries), v.Trailing(m.cleaning); }
};

}  // namespace jangada::server::repair_wire
