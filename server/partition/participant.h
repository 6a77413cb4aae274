// Participant: the part that the leader of a partition, or of a shard of groups, plays in
// transactions. It lets a transaction begin in the log only with its coordinator's word, writes the
// markers that the coordinator sends, and asks about transactions that stay open for too long. So
// whatever is open here is ended by somebody.
//
// It judges by what the log will hold once all that this leader has proposed is applied. On the
// replica's shard; a `done` may run before its call returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/partition/open_transactions.h"
#include "server/partition/requests.h"
#include "server/partition/transaction_calls.h"
#include "server/replication/replica.h"
#include "storage/record_batch/marker.h"

namespace jangada::server {

inline constexpr size_t kMaxOpenTransactions = 5'000;

/// Who says that it writes in a transaction.
struct TransactionClaim {
  std::string transactional_id;
  ProducerIdentity producer;
  bool adds = true;  // see InTransaction
  friend bool operator==(const TransactionClaim&, const TransactionClaim&) = default;
};

class Participant {
 public:
  struct Options {
    GroupId group;
    TransactionCalls* calls = nullptr;  // outlives it; without them no transaction begins
    // How the log writes a beginning, which is a command, and an end.
    Bytes (*encode_begin)(const BeginTransaction&) = nullptr;
    Bytes (*encode_end)(const storage::Marker&) = nullptr;
    raft::EntryType end_type = raft::EntryType::kCommand;
    /// See FindLostCommit; may be empty.
    std::function<void(const OpenTransaction&, Callback<Result<bool>>)> find_lost_commit = {};
    /// Whether the log's offsets belong to the source of a mirror; may be empty.
    std::function<bool()> is_mirror = {};
    int64_t max_timeout_ms = 0;  // for a transaction whose beginning was given up
  };

  /// Both outlive it; `replica` is not used before OnLeaderReady.
  Participant(const Options& options, const ReplicaContext& context, Replica* replica)
      : options_(options), context_(context), replica_(replica) {}
  ~Participant();
  Participant(const Participant&) = delete;
  Participant& operator=(const Participant&) = delete;

  void OnLeaderReady(const OpenTransactions& applied);
  void OnLeadershipLost();

  /// Whether what is proposed now is known to belong to the claimed transaction.
  bool IsOpen(const TransactionClaim& claim) const;
  bool HasOpen(int64_t producer_id) const { return proposed_.Find(producer_id) != nullptr; }
  /// nullptr: the producer has no open transaction.
  const OpenTransaction* FindOpen(int64_t producer_id) const { return proposed_.Find(producer_id); }
  /// Asks the coordinator, and proposes the beginning. After an OK the caller looks at IsOpen
  /// again. The coordinator's refusals, kNotLeader, and kThrottled for whatever may pass.
  void Join(const TransactionClaim& claim, Callback<Status> done);
  /// Records of the producer were proposed.
  void OnProposed(int64_t producer_id, int64_t base_offset, int64_t end_offset) {
    proposed_.NoteRecords(producer_id, base_offset, end_offset);
  }

  /// `done` once the marker is committed. After an error the coordinator sends it again, which does
  /// not make this leader write it again.
  void End(const TransactionEnd& end, Callback<Status> done);
  /// See TransactionBroker::AbortOpen.
  void Abort(const ProducerIdentity& producer, Callback<Status> done);

  uint64_t orphans_aborted() const { return orphans_aborted_; }

 private:
  struct Joining {
    TransactionClaim claim;
    Callback<Status> done;
  };
  /// A question that is under way. The first who waits has asked it.
  struct Asking {
    std::vector<Joining> waiting;
    TransactionNumber ended;  // the highest whose marker has passed meanwhile
  };
  /// How long an open transaction has been known to this leader.
  struct Watched {
    int64_t inquire_at_us = 0;
    bool inquiring = false;
  };
  /// The last marker that this leader has proposed for a producer.
  struct ProposedMarker {
    TransactionNumber number;
    raft::Index index = 0;
    int64_t asked_us = 0;  // when its coordinator last sent it
  };

  void OnAnswer(int64_t producer_id, const Result<Admission>& answer);
  Status Begin(const TransactionClaim& claim, const Admission& admission, TransactionNumber ended);
  void NameIfUnnamed(const TransactionClaim& claim, const Admission& admission);
  /// The answer to a marker that is in this leader's log already; nullopt if it is not.
  std::optional<Status> AnswerRepeatedMarker(const TransactionEnd& end);
  void WriteMarker(const TransactionEnd& end, Callback<Status> done);
  /// An error: the entry was refused, and `done` is not called.
  Status Propose(raft::EntryType type, Bytes payload, Callback<Status> done);

  void Watch(const BeginTransaction& begun);
  void ArmTimer();
  void Inquire(int64_t producer_id);
  using OrphanStep = void (Participant::*)(const BeginTransaction&, Callback<Status>);
  /// Aborts it, unless its commit marker was lost: then `if_committed` takes over.
  void EndOrphan(const BeginTransaction& begun, OrphanStep if_committed, Callback<Status> done);
  void RefuseAbort(const BeginTransaction& begun, Callback<Status> done);
  void CommitAgain(const BeginTransaction& begun, Callback<Status> done);
  void AbortOrphan(const BeginTransaction& begun, Callback<Status> done);
  /// nullptr: it has ended.
  const OpenTransaction* FindStillOpen(const BeginTransaction& begun) const;
  /// `done` is dropped if this replica has stopped leading since.
  void Ask(TransactionQuestion question, Callback<Result<Admission>> done);

  // Constant after construction.
  const Options options_;
  const ReplicaContext& context_;
  Replica* const replica_;

  // Where it is the ready leader; else empty. All by producer id.
  // 1. watched_ has the producers of proposed_.
  OpenTransactions proposed_;
  std::map<int64_t, Watched> watched_;
  /// Transactions that were open when this replica began to lead, until their coordinators confirm
  /// them. A recovered log may lack the marker of one, and an old client's next has the same epoch.
  std::set<int64_t> unconfirmed_;
  std::map<int64_t, Asking> asking_;
  std::map<std::pair<int64_t, TransactionNumber>, std::vector<Callback<Status>>> ending_;
  std::map<int64_t, ProposedMarker> markers_;  // until their coordinators stop sending them
  std::shared_ptr<bool> leadership_;
  Executor::TimerId timer_ = 0;

  uint64_t orphans_aborted_ = 0;
};

}  // namespace jangada::server
