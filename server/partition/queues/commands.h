// The decisions about queues that a partition's leader replicates. They
// never change silently: docs/internals/storage-format.md. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "base/ids.h"
#include "server/cluster/queue_view.h"

namespace jangada::server::queues {

/// Why a record goes to the dead-letter topic. Never renumber.
enum class DeadLetterReason : uint8_t { kNone = 0, kRejected = 1, kDeliveryLimitReached = 2 };

/// A record that is not finished. Whether a worker holds it is known only to the leader.
struct Unfinished {
  int32_t delivery_count = 0;  // of the deliveries that have failed
  /// Milliseconds since 1970; 0 means due now. A value of up to a year is a delay instead, which
  /// begins once a leader knows the date.
  int64_t due_ms = 0;
  DeadLetterReason dead_letter_reason = DeadLetterReason::kNone;
  /// Its worker ended the last failed delivery in good order.
  bool was_retried = false;
  /// A record that waits for its dead letter has no use for `was_retried`, so one field has both.
  static void Fields(auto& m, auto& v) {
    constexpr auto kRetried = DeadLetterReason{3};
    DeadLetterReason both = m.was_retried ? kRetried : m.dead_letter_reason;
    v(m.delivery_count), v(m.due_ms), v(both);
    if constexpr (!std::is_const_v<std::remove_reference_t<decltype(m)>>) {
      m.was_retried = both == kRetried;
      m.dead_letter_reason = m.was_retried ? DeadLetterReason::kNone : both;
    }
  }
  friend bool operator==(const Unfinished&, const Unfinished&) = default;
};

struct Change {
  /// Never renumber.
  enum class Kind : uint8_t {
    kAccept = 0,
    kSkip = 1,     // they hold no record that the queue may see
    kArchive = 2,  // the records are dead, and can be redriven
    kPut = 3,      // the records get the state `unfinished`, even if they were dead
    kExplain = 4,  // a worker has said why they are dead
  };
  Kind kind = Kind::kAccept;
  OffsetRange offsets;
  Unfinished unfinished = {};
  std::string reason = {};
  static void Fields(auto& m, auto& v) {
    v(m.kind), v(m.offsets);
    if (m.kind == Kind::kPut) v(m.unfinished);
    if (m.kind == Kind::kExplain) v(m.reason);
  }
  friend bool operator==(const Change&, const Change&) = default;
};

/// One batch of dead letters. It is logged before it is sent, so that a new leader sends the same
/// batch and the target drops the duplicate.
struct DeadLetterBatch {
  GroupId target;
  int64_t producer_id = 0;
  int32_t sequence = 0;
  int64_t date_ms = 0;
  bool copies_records = false;
  std::vector<int64_t> offsets;  // ascending; all have a dead-letter reason
  static void Fields(auto& m, auto& v) {
    v(m.target), v(m.producer_id), v(m.sequence), v(m.date_ms), v(m.copies_records), v(m.offsets);
  }
  friend bool operator==(const DeadLetterBatch&, const DeadLetterBatch&) = default;
};

/// A lock that a leader passes on to its successor. It is no part of the replicated state: a
/// leader that does not know it only delivers its records again.
struct HandedLock {
  OffsetRange offsets;
  std::string member;
  int64_t stream = 0;
  int64_t left_ms = 0;
  static void Fields(auto& m, auto& v) { v(m.offsets), v(m.member), v(m.stream), v(m.left_ms); }
  friend bool operator==(const HandedLock&, const HandedLock&) = default;
};

/// Begins a queue at `start`, or resets it to there. `id`: see QueueBinding.
struct OpenQueue {
  uint64_t id = 0;
  std::string name;
  int64_t start = 0;
  static void Fields(auto& m, auto& v) { v(m.id), v(m.name), v(m.start); }
  friend bool operator==(const OpenQueue&, const OpenQueue&) = default;
};

struct CloseQueue {
  uint64_t id = 0;
  static void Fields(auto& m, auto& v) { v(m.id); }
  friend bool operator==(const CloseQueue&, const CloseQueue&) = default;
};

/// The settlements of a queue's members that one command logs. Its fields take effect in their
/// order.
struct SettleQueue {
  uint64_t id = 0;
  int64_t next = 0;  // offsets below it that were never acquired become unfinished
  std::vector<Change> changes = {};
  bool ends_dead_letter_batch = false;
  std::optional<DeadLetterBatch> dead_letter_batch = {};
  bool forgets_gone = false;  // a redrive has reported the dead records that are gone
  /// They hold until the queue's next command.
  std::vector<HandedLock> locks = {};
  static void Fields(auto& m, auto& v) {
    v(m.id), v(m.next), v(m.changes), v(m.ends_dead_letter_batch), v(m.dead_letter_batch),
        v(m.forgets_gone);
    v.Trailing(m.locks);
  }
  friend bool operator==(const SettleQueue&, const SettleQueue&) = default;
};

}  // namespace jangada::server::queues
