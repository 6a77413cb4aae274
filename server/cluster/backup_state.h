// BackupState: which backup in the bucket is this cluster's, as the controller has decided it. An
// immutable part of ClusterMetadata; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/uuid.h"

namespace jangada::server {

/// Dates are milliseconds since 1970.
struct RestoreState {
  uint32_t source_generation = 0;
  int64_t until_ms = 0;         // no later tail is read
  int64_t positions_ms = 0;     // groups and queues go on from their last tails before it
  int64_t repeats_from_ms = 0;  // the oldest of those
  /// A restored group has its former id plus the shift, which is less than `end_group`.
  uint64_t group_shift = 0;
  uint64_t end_group = 0;
  /// Restored groups begin with it. Clients ignore a leader whose epoch is lower than one they
  /// know.
  uint64_t first_term = 0;
  bool skips_damaged = false;
  bool has_offsets = false;  // all consumer groups have theirs
  bool is_done = false;
  /// The date of each former node's last tail that counts. A tail may reach the bucket late, and
  /// all nodes must keep the same transactions. Empty: all up to `until_ms` count.
  std::map<NodeId, int64_t> last_tails = {};

  bool Covers(GroupId group) const {
    return group.value() > group_shift && group.value() < end_group;
  }
  /// A queue's id is a version of the metadata, and this cluster's versions begin again.
  uint64_t QueueIdOf(uint64_t former) const {
    constexpr uint64_t kVersionBits = 48;
    return former >> kVersionBits != 0 ? former
                                       : former | (uint64_t{source_generation} + 1) << kVersionBits;
  }
  static void Fields(auto& m, auto& v) {
    v(m.source_generation), v(m.until_ms), v(m.positions_ms), v(m.first_term), v(m.skips_damaged);
    v(m.repeats_from_ms);
  }
  friend bool operator==(const RestoreState&, const RestoreState&) = default;
};

struct BackupState {
  Uuid id = {};  // of the cluster that began the backup
  /// Counts the changes of the owner. This cluster owns the backup while the bucket knows no later
  /// generation.
  uint32_t generation = 0;
  uint32_t first_generation = 0;  // chunks of earlier ones are uploaded again
  bool is_read_only = false;      // it has not taken the backup over
  int64_t erase_ms = 0;           // what was deleted before this date is to leave the bucket now
  int64_t erased_ms = 0;          // the last such order that is carried out
  std::optional<RestoreState> restore = {};

  bool IsRestoring() const { return restore && !restore->is_done; }
  static void Fields(auto& m, auto& v) {
    v(m.id), v(m.generation), v(m.first_generation), v(m.is_read_only), v(m.erase_ms);
    v(m.erased_ms), v(m.restore);
  }
  friend bool operator==(const BackupState&, const BackupState&) = default;
};

/// One change of it: a request to the controller, and its record. Each may be repeated.
struct BackupChange {
  /// Never renumber: on disk. Each kind names the fields of `state` that it uses.
  enum class Kind : uint8_t {
    kBegin = 0,            // id
    kRestore = 1,          // all
    kTakeOver = 2,         // generation, first_generation
    kOffsetsRestored = 3,  // none
    kRestored = 4,         // none
    kErase = 5,            // erase_ms
    kErased = 6,           // erased_ms
  };
  Kind kind = Kind::kBegin;
  BackupState state = {};
  /// With kRestore: the metadata from the bucket. In the record its partitions are placed.
  std::string image = {};
  std::string token_key = {};  // with kRestore, in case the cluster has none

  static void Fields(auto& m, auto& v) { v(m.kind), v(m.state), v(m.image), v(m.token_key); }
  friend bool operator==(const BackupChange&, const BackupChange&) = default;
};

}  // namespace jangada::server
