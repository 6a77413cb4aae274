// What the coordinator of transactions keeps in the log of its shard, as plain values. A command
// names the identity or the number that it expects and is judged when it is applied, so several may
// be under way. Their encoding never changes silently: docs/internals/storage-format.md. Pure; any
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/bucket/commit_watermark.h"
#include "server/partition/transaction_calls.h"

namespace jangada::server::transactions {

/// What every command about one id says.
struct Subject {
  std::string transactional_id;
  int64_t at_ms = 0;
  /// A producer id that was never used, for an id that is new or whose epochs run out; else -1.
  int64_t spare_producer_id = -1;
  /// The id's transactions up to this one have ended everywhere.
  TransactionNumber completed = {};
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.at_ms), v(m.spare_producer_id), v(m.completed);
  }
  friend bool operator==(const Subject&, const Subject&) = default;
};

/// Raises the epoch, and aborts what is ongoing.
struct InitCommand {
  Subject subject;
  int64_t timeout_ms = 0;
  std::optional<ProducerIdentity> current = {};
  static void Fields(auto& m, auto& v) { v(m.subject), v(m.timeout_ms), v(m.current); }
  friend bool operator==(const InitCommand&, const InitCommand&) = default;
};

/// The same, and the id takes that user's share from now on.
struct OwnedInitCommand : InitCommand {
  std::string owner;
  static void Fields(auto& m, auto& v) { InitCommand::Fields(m, v), v(m.owner); }
  friend bool operator==(const OwnedInitCommand&, const OwnedInitCommand&) = default;
};

/// Opens a transaction if none is ongoing.
struct AddCommand {
  Subject subject;
  ProducerIdentity producer;
  std::vector<GroupId> participants;
  static void Fields(auto& m, auto& v) { v(m.subject), v(m.producer), v(m.participants); }
  friend bool operator==(const AddCommand&, const AddCommand&) = default;
};

/// The producer's decision.
struct EndCommand {
  Subject subject;
  ProducerIdentity producer;
  bool commit = false;
  bool raises_epoch = true;
  static void Fields(auto& m, auto& v) {
    v(m.subject), v(m.producer), v(m.commit), v(m.raises_epoch);
  }
  friend bool operator==(const EndCommand&, const EndCommand&) = default;
};

/// The same, and a commit gets a stamp.
struct StampedEndCommand : EndCommand {
  GroupId coordinator;  // whose log this is
  int64_t date_ms = 0;  // as most nodes have it
  static void Fields(auto& m, auto& v) { EndCommand::Fields(m, v), v(m.coordinator), v(m.date_ms); }
  friend bool operator==(const StampedEndCommand&, const StampedEndCommand&) = default;
};

/// The decision of a time-out or an operator.
struct AbortCommand {
  Subject subject;
  TransactionNumber number;
  static void Fields(auto& m, auto& v) { v(m.subject), v(m.number); }
  friend bool operator==(const AbortCommand&, const AbortCommand&) = default;
};

/// Markers are committed.
struct CompleteCommand {
  struct Completed {
    std::string transactional_id;
    TransactionNumber through;
    static void Fields(auto& m, auto& v) { v(m.transactional_id), v(m.through); }
    friend bool operator==(const Completed&, const Completed&) = default;
  };
  std::vector<Completed> ids;
  static void Fields(auto& m, auto& v) { v(m.ids); }
  friend bool operator==(const CompleteCommand&, const CompleteCommand&) = default;
};

/// Ids that nobody has used since `used_ms` are forgotten. One that was used meanwhile stays.
struct ExpireCommand {
  struct Idle {
    std::string transactional_id;
    int64_t used_ms = 0;
    static void Fields(auto& m, auto& v) { v(m.transactional_id), v(m.used_ms); }
    friend bool operator==(const Idle&, const Idle&) = default;
  };
  std::vector<Idle> ids;
  static void Fields(auto& m, auto& v) { v(m.ids); }
  friend bool operator==(const ExpireCommand&, const ExpireCommand&) = default;
};

/// Decided transactions have ended everywhere but in `participants`, whose topics were deleted. The
/// decisions are kept for those, and the ids go on. A later command names fewer, and in the end
/// none.
struct DeferCommand {
  struct Remaining {
    std::string transactional_id;
    TransactionNumber number;
    std::vector<GroupId> participants;
    static void Fields(auto& m, auto& v) { v(m.transactional_id), v(m.number), v(m.participants); }
    friend bool operator==(const Remaining&, const Remaining&) = default;
  };
  std::vector<Remaining> ids;
  static void Fields(auto& m, auto& v) { v(m.ids); }
  friend bool operator==(const DeferCommand&, const DeferCommand&) = default;
};

/// The log went back in time, so producers may have come further than it knows. Aborts what is
/// ongoing and ends every identity.
struct FenceCommand {
  /// The id of the restored cluster, for which only the first command counts; zero: a recovery.
  Uuid restored_cluster;
  static void Fields(auto& m, auto& v) { v(m.restored_cluster); }
  friend bool operator==(const FenceCommand&, const FenceCommand&) = default;
};

/// Never reorder: the place is the kind on disk.
using Command = std::variant<InitCommand, AddCommand, EndCommand, AbortCommand, CompleteCommand,
                             ExpireCommand, DeferCommand, FenceCommand, OwnedInitCommand,
                             StampedEndCommand, bucket::AdvanceWatermark>;
static_assert(std::variant_size_v<Command> == 11,
              "programs without a new kind of command stop at it: give it a feature level");

Bytes EncodeCommand(const Command& command);
/// kUnsupportedVersion or kDataCorrupt.
Result<Command> DecodeCommand(std::string_view bytes);

/// The ids that the command names. A FenceCommand names none, and changes all.
std::vector<std::string_view> IdsOf(const Command& command);

}  // namespace jangada::server::transactions
