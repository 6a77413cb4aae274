// OpenTransaction: what a producer's present transaction holds, and what may happen to it next. It
// sends nothing itself. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/result.h"
#include "client/transactions/transaction_wire.h"

namespace jangada::client {

class OpenTransaction {
 public:
  /// Nodes take so many offsets in one call.
  static constexpr size_t kMaxOffsetsPerCall = 10'000;

  /// Counts a record until SettleRecord, or says why it is refused.
  Status AdmitRecord();
  void SettleRecord();
  bool has_unsettled_records() const;
  void AddOffsets(const GroupMembership& member, const std::vector<GroupOffset>& offsets);

  /// The transaction can only be aborted. False: it had failed before.
  bool Fail(const Error& why);
  /// Every call fails with `why` from now on.
  void Close(const Error& why);

  struct CommitStep {
    enum class Kind : uint8_t { kSendOffsets, kAwaitRecords, kSendDecision };
    Kind kind = Kind::kSendDecision;
    std::vector<OffsetsOfGroup> offsets = {};  // kSendOffsets: one entry a call
    uint64_t offsets_version = 0;
  };
  /// What a commit must do next, or why it cannot be. After kSendDecision nothing is admitted.
  Result<CommitStep> NextCommitStep();
  /// `stray`: a try got no answer, and may yet arrive.
  void OffsetsWereSent(uint64_t version, bool accepted, bool stray);
  /// The commit surely had no effect, so the transaction is open again.
  void Reopen();

  /// Nothing is admitted from now on. Fails where a commit may have had its effect.
  Status BeginAbort();
  /// The transaction has ended, and the next one is open.
  void BeginNext();

  /// Whether the cluster may hold something of a transaction that is not ended.
  bool has_begun() const;

 private:
  enum class Phase : uint8_t { kOpen, kCommitting, kAborting, kClosed };
  using Member = std::tuple<std::string, int32_t, std::string>;  // group, generation, member id

  // REQUIRES of these: mutex_ is held.
  Status Admit();
  std::vector<OffsetsOfGroup> OffsetsByCall() const;

  // Invariants:
  //  1. In kAborting and kClosed there is a failure; in kCommitting there is none.
  //  2. In kCommitting every record is acknowledged and all offsets are accepted.
  mutable std::mutex mutex_;
  Phase phase_ = Phase::kOpen;
  Status failure_;
  Status failure_of_next_;  // something was refused while this transaction was ending
  bool begun_ = false;
  int64_t unsettled_records_ = 0;
  std::map<Member, std::map<TopicPartition, GroupOffset>> offsets_;
  uint64_t offsets_version_ = 0;  // counts the changes of offsets_
  uint64_t accepted_version_ = 0;
  uint64_t stray_version_ = 0;  // 0: every try was answered
};

}  // namespace jangada::client
