// TransactionTable: what the log of one shard of transactional ids results in, and the rules by
// which each command is judged. A pure function of committed entries: equal logs give equal tables,
// whether applied live, replayed after a restart or taken from a checkpoint. No clock: time comes
// in with entries only. Owned by a shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/bucket/pending_commits.h"
#include "server/quotas/user_shares.h"
#include "server/transactions/records.h"

namespace jangada::server::transactions {

/// The last epoch that a producer is given. The marker that ends it carries one more.
inline constexpr int16_t kLastEpoch = std::numeric_limits<int16_t>::max() - 1;
/// Of an id after a FenceCommand. No producer has this epoch, and the next gets a new producer id.
inline constexpr int16_t kFencedEpoch = kLastEpoch + 1;
/// Transactions of one id that are decided and wait for a participant. Beyond, none begins.
inline constexpr size_t kMaxDecided = 8;

struct Transaction {
  TransactionNumber number;
  int64_t start_ms = 0;
  std::vector<GroupId> participants;  // ascending

  /// `seen_us`: for how long this replica has seen it open, which a restart sets back. A difference
  /// of a second to its age by the date may be one between the nodes' clocks.
  int64_t AgeUs(int64_t seen_us, int64_t date_ms) const {
    const int64_t by_date_us = (date_ms - start_ms) * 1000;
    return by_date_us > seen_us + 1'000'000 ? by_date_us : seen_us;
  }
  static void Fields(auto& m, auto& v) { v(m.number), v(m.start_ms), v(m.participants); }
  friend bool operator==(const Transaction&, const Transaction&) = default;
};

struct Decided {
  Transaction transaction;
  ProducerIdentity marker;
  bool commit = false;
  static void Fields(auto& m, auto& v) { v(m.transaction), v(m.marker), v(m.commit); }
  friend bool operator==(const Decided&, const Decided&) = default;
};

/// How a transaction or an identity ended. Never renumber: these are on disk.
enum class Ending : uint8_t {
  kNone = 0,
  kCommitted = 1,
  kAborted = 2,
  kAbortedByOthers = 3,  // its time-out, or an operator
  kRenewed = 4,          // by its own producer's Init
  kReplaced = 5,         // by another producer's, or by a FenceCommand
};

struct KeptId {
  ProducerIdentity producer;
  int64_t timeout_ms = 0;
  int64_t used_ms = 0;
  std::optional<Transaction> ongoing;
  std::vector<Decided> decided;  // oldest first, until their markers are committed
  /// The identity before `producer`, and why it is no longer: a repeated request still names it.
  ProducerIdentity previous;
  Ending previous_ended = Ending::kNone;
  /// Of the last transaction that ended under `producer` and left its epoch as it was.
  Ending ended_in_epoch = Ending::kNone;
  std::string owner = {};  // see OwnedInitCommand; a checkpoint holds it apart

  bool IsOpen() const { return ongoing.has_value() || !decided.empty(); }
  static void Fields(auto& m, auto& v) {
    v(m.producer), v(m.timeout_ms), v(m.used_ms), v(m.ongoing), v(m.decided);
    v(m.previous), v(m.previous_ended), v(m.ended_in_epoch);
  }
  friend bool operator==(const KeptId&, const KeptId&) = default;
};

/// What a coordinator knows of a commit.
struct CommitDecision {
  TransactionNumber number;
  uint32_t id_checksum = 0;  // ids with the same one only make a restore abort more than it must
  std::vector<GroupId> participants;

  size_t bytes() const { return 32 + (4 * participants.size()); }
  static void Fields(auto& m, auto& v) { v(m.number), v(m.id_checksum), v(m.participants); }
  friend bool operator==(const CommitDecision&, const CommitDecision&) = default;
};

class TransactionTable {
 public:
  using Ids = std::map<std::string, KeptId, std::less<>>;
  /// By transactional id, oldest first. Each names only the participants that lack its marker.
  using Deferred = std::map<std::string, std::vector<Decided>, std::less<>>;

  /// `place`: of the command in the log. The errors are those of TransactionBroker; kUnavailable
  /// where it needed a spare producer id. A refused command decides nothing.
  Status Apply(const Command& command, TransactionNumber place);

  const Ids& ids() const { return ids_; }
  const KeptId* Find(std::string_view transactional_id) const;
  /// The id, if `producer` is its present identity.
  Result<const KeptId*> CheckProducer(std::string_view transactional_id,
                                      const ProducerIdentity& producer) const;
  /// Decisions that wait for deleted topics, which may come back (DeferCommand). They neither count
  /// as open nor expire with their ids.
  const Deferred& deferred() const { return deferred_; }
  /// Whether one of the participants lacks a deferred marker of the id.
  bool IsDeferredIn(std::string_view transactional_id,
                    const std::vector<GroupId>& participants) const;
  /// Deferred or not; nullptr if the transaction is ongoing, or has ended everywhere.
  const Decided* FindDecided(std::string_view transactional_id, TransactionNumber number) const;
  const bucket::PendingCommits<CommitDecision>& pending() const { return pending_; }
  /// What its markers say, but for the coordinator's epoch.
  TransactionEnd EndOf(const Decided& decided) const;
  /// What the table takes in memory, about; a checkpoint takes less.
  size_t bytes() const { return shares_.total(); }
  /// The same by owner.
  const quotas::UserShares& shares() const { return shares_; }
  /// The last restored cluster whose producers were fenced; zero: none.
  const Uuid& restored_cluster() const { return restored_cluster_; }

  /// Its own, versioned encoding.
  Bytes Encode() const;
  /// An empty `state` is that of a new shard. kDataCorrupt or kUnsupportedVersion.
  Status Restore(std::string_view state);

  friend bool operator==(const TransactionTable&, const TransactionTable&) = default;

 private:
  Status Do(const InitCommand& command, TransactionNumber place);
  Status Do(const OwnedInitCommand& command, TransactionNumber place);
  Status Do(const AddCommand& command, TransactionNumber place);
  Status Do(const EndCommand& command, TransactionNumber place);
  Status Do(const StampedEndCommand& command, TransactionNumber place);
  Status Do(const bucket::AdvanceWatermark& command, TransactionNumber place);
  Status Do(const AbortCommand& command, TransactionNumber place);
  Status Do(const CompleteCommand& command, TransactionNumber place);
  Status Do(const ExpireCommand& command, TransactionNumber place);
  Status Do(const DeferCommand& command, TransactionNumber place);
  Status Do(const FenceCommand& command, TransactionNumber place);
  /// Runs `change` on the id, once what `subject` calls completed is gone.
  Status Change(const Subject& subject, const std::function<Status(KeptId&)>& change);

  // 1. shares_ holds the size of each id under its owner, and deferred decisions under none.
  // 2. The numbers of an id's decided transactions ascend, and are below that of its ongoing one.
  Ids ids_;
  Deferred deferred_;
  quotas::UserShares shares_;
  Uuid restored_cluster_;
  bucket::PendingCommits<CommitDecision> pending_;
};

}  // namespace jangada::server::transactions
