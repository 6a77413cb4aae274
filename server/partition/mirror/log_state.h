// What the log of a partition says about mirroring: a part of PartitionState, and the commands that
// change it. Never changes silently:
// docs/internals/storage-format.md. Plain values.
#pragma once

#include <cstdint>

#include "server/cluster/mirror_state.h"

namespace jangada::server {

struct MirrorCommand {
  uint64_t generation = 0;  // see MirrorState
  /// The copy has every record that the source had at this date; -1: not known.
  int64_t complete_ms = -1;
  /// Below this offset the copy may lack tombstones; 0: it lacks none.
  int64_t unverified_end = 0;

  static void Fields(auto& m, auto& v) { v(m.generation), v(m.complete_ms), v(m.unverified_end); }
  friend bool operator==(const MirrorCommand&, const MirrorCommand&) = default;
};

/// The source may have lost the records below `end`, so the copy keeps them.
struct KeepRecords {
  int64_t end = 0;

  static void Fields(auto& m, auto& v) { v(m.end); }
  friend bool operator==(const KeepRecords&, const KeepRecords&) = default;
};

/// The copy differs from its source at `offset` or earlier.
struct Divergence {
  uint64_t generation = 0;  // in which they were compared
  int64_t offset = 0;

  static void Fields(auto& m, auto& v) { v(m.generation), v(m.offset); }
  friend bool operator==(const Divergence&, const Divergence&) = default;
};

struct MirrorLogState {
  MirrorCommand last = {};
  int64_t promoted_at = -1;  // the log's end at its first promotion; -1: there was none
  int64_t kept_end = 0;      // see KeepRecords; a checkpoint has it before the other fields
  int64_t diverged_at = -1;  // see Divergence; -1: it has not. A checkpoint has it first of all

  void Apply(const Divergence& divergence) {
    if (divergence.generation == last.generation && diverged_at < 0 && divergence.offset >= 0)
      diverged_at = divergence.offset;
  }

  void Apply(const MirrorCommand& command, int64_t high_watermark) {
    if (command.generation < last.generation) return;
    if (command.generation > last.generation) {
      kept_end = 0;
      diverged_at = -1;
    }
    last = command;
    if (!IsMirrorGeneration(last.generation)) {
      if (promoted_at < 0) promoted_at = high_watermark;
    } else if (promoted_at == high_watermark) {
      promoted_at = -1;  // a promotion that is undone before the first write does not count
    }
  }

  static void Fields(auto& m, auto& v) { v(m.last), v(m.promoted_at); }
  friend bool operator==(const MirrorLogState&, const MirrorLogState&) = default;
};

}  // namespace jangada::server
