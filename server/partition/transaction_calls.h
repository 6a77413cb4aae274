// What the coordinator of a transaction and its participants tell each other. A participant is a
// partition, or a shard of consumer groups, and is named by its Raft group, whose id is never given
// twice. Plain values, and the two directions of calls, which the broker carries.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/producer_identity.h"
#include "storage/record_batch/marker.h"

namespace jangada::server {

/// The place in its coordinator's log of the command that opened a transaction. Later transactions
/// of an id have higher numbers, so a marker that comes late or twice ends no other one.
struct TransactionNumber {
  uint64_t term = 0;
  uint64_t index = 0;
  static void Fields(auto& m, auto& v) { v(m.term), v(m.index); }
  friend auto operator<=>(const TransactionNumber&, const TransactionNumber&) = default;
};

/// A participant's question. The coordinator answers it linearizably.
struct TransactionQuestion {
  /// Never renumber: these are on the wire.
  enum class Kind : uint8_t {
    kAdd = 0,     // add the participant to the producer's transaction, which may begin with that
    kVerify = 1,  // has the producer added it?
    // Of the transaction `number`; kNotFound where it is neither ongoing nor decided.
    kInquire = 2,
    kAbort = 3,
  };
  Kind kind = Kind::kAdd;
  std::string transactional_id;
  ProducerIdentity producer;
  TransactionNumber number = {};
  static void Fields(auto& m, auto& v) {
    v(m.kind), v(m.transactional_id), v(m.producer), v(m.number);
  }
  friend auto operator<=>(const TransactionQuestion&, const TransactionQuestion&) = default;
};

/// The transaction that the participant belongs to.
struct Admission {
  TransactionNumber number;
  int64_t timeout_ms = 0;
  static void Fields(auto& m, auto& v) { v(m.number), v(m.timeout_ms); }
};

/// The coordinator's decision, once it is committed.
struct TransactionEnd {
  ProducerIdentity producer;  // as the marker names it
  TransactionNumber number;
  bool commit = false;
  int32_t coordinator_epoch = 0;
  storage::CommitStamp stamp = {};  // it travels beside the fields
  static void Fields(auto& m, auto& v) {
    v(m.producer), v(m.number), v(m.commit), v(m.coordinator_epoch);
  }
  friend auto operator<=>(const TransactionEnd&, const TransactionEnd&) = default;
};

/// Each call is made on the shard of the group `from`, and is one attempt. `done` runs on that
/// shard, in a later turn.
class TransactionCalls {
 public:
  virtual ~TransactionCalls() = default;

  /// The errors are those of TransactionBroker.
  virtual void Ask(GroupId from, TransactionQuestion question,
                   Callback<Result<Admission>> done) = 0;
  /// True: the marker is committed there, or the participant is gone for good.
  virtual void End(GroupId from, GroupId participant, const TransactionEnd& end,
                   Callback<bool> done) = 0;
};

}  // namespace jangada::server
