#include "client/transactions/open_transaction.h"

#include <utility>

#include "base/check.h"

namespace jangada::client {

Status OpenTransaction::Admit() {
  if (phase_ == Phase::kClosed) return failure_;
  if (phase_ != Phase::kOpen) {
    failure_of_next_ = Error{ErrorCode::kInvalidTransactionState,
                             "records or offsets came while a transaction was being ended, and "
                             "were refused; send none until Commit or Abort has succeeded"};
    return failure_of_next_;
  }
  if (!failure_.ok()) {
    return Error{ErrorCode::kTransactionAborted,
                 "the transaction can only be aborted: " + failure_.error().message};
  }
  begun_ = true;
  return {};
}

Status OpenTransaction::AdmitRecord() {
  const std::lock_guard lock(mutex_);
  TRY(Admit());
  ++unsettled_records_;
  return {};
}

void OpenTransaction::SettleRecord() {
  const std::lock_guard lock(mutex_);
  --unsettled_records_;
}

bool OpenTransaction::has_unsettled_records() const {
  const std::lock_guard lock(mutex_);
  return unsettled_records_ > 0;
}

void OpenTransaction::AddOffsets(const GroupMembership& member,
                                 const std::vector<GroupOffset>& offsets) {
  const std::lock_guard lock(mutex_);
  if (offsets.empty() || !Admit().ok()) return;
  auto& of_member = offsets_[{member.group, member.generation, member.member_id}];
  for (const GroupOffset& offset : offsets) of_member[offset.where] = offset;
  ++offsets_version_;
}

bool OpenTransaction::Fail(const Error& why) {
  const std::lock_guard lock(mutex_);
  if (!failure_.ok()) return false;
  // To the caller of Commit, kTimeout would mean that the commit may yet succeed.
  failure_ = why.code == ErrorCode::kTimeout ? Error{ErrorCode::kUnavailable, why.message} : why;
  if (phase_ == Phase::kCommitting) phase_ = Phase::kOpen;
  return true;
}

void OpenTransaction::Close(const Error& why) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(phase_, Phase::kClosed) != Phase::kClosed) failure_ = why;
}

std::vector<OffsetsOfGroup> OpenTransaction::OffsetsByCall() const {
  std::vector<OffsetsOfGroup> calls;
  for (const auto& [member, offsets] : offsets_) {
    const auto& [group, generation, member_id] = member;
    size_t count = 0;
    for (const auto& [where, offset] : offsets) {
      if (count++ % kMaxOffsetsPerCall == 0) {
        calls.push_back({.member = {group, member_id, generation}, .offsets = {}});
      }
      calls.back().offsets.push_back(offset);
    }
  }
  return calls;
}

Result<OpenTransaction::CommitStep> OpenTransaction::NextCommitStep() {
  using Kind = CommitStep::Kind;
  const std::lock_guard lock(mutex_);
  // A stray try could arrive last, and put its older offsets in place of the newer ones.
  if (failure_.ok() && stray_version_ != 0 && stray_version_ != offsets_version_) {
    failure_ = Error{ErrorCode::kUnavailable,
                     "offsets were added while the fate of earlier ones was unknown; abort the "
                     "transaction, and do its work again"};
  }
  TRY(failure_);
  if (accepted_version_ != offsets_version_) {
    return CommitStep{.kind = Kind::kSendOffsets,
                      .offsets = OffsetsByCall(),
                      .offsets_version = offsets_version_};
  }
  if (unsettled_records_ > 0) return CommitStep{.kind = Kind::kAwaitRecords};
  phase_ = Phase::kCommitting;
  return CommitStep{.kind = Kind::kSendDecision};
}

void OpenTransaction::OffsetsWereSent(uint64_t version, bool accepted, bool stray) {
  const std::lock_guard lock(mutex_);
  if (accepted) accepted_version_ = version;
  if (stray) stray_version_ = version;
}

void OpenTransaction::Reopen() {
  const std::lock_guard lock(mutex_);
  CHECK(phase_ == Phase::kCommitting);
  phase_ = Phase::kOpen;
}

Status OpenTransaction::BeginAbort() {
  const std::lock_guard lock(mutex_);
  if (phase_ == Phase::kClosed) return failure_;
  if (phase_ == Phase::kCommitting) {
    return Error{ErrorCode::kInvalidTransactionState,
                 "the transaction may have been committed; call Commit again to find out"};
  }
  phase_ = Phase::kAborting;
  failure_ = Error{ErrorCode::kTransactionAborted,
                   "the transaction is being aborted; call Abort until it succeeds"};
  return {};
}

void OpenTransaction::BeginNext() {
  const std::lock_guard lock(mutex_);
  if (phase_ == Phase::kClosed) return;
  CHECK_EQ(unsettled_records_, 0);
  phase_ = Phase::kOpen;
  failure_ = std::exchange(failure_of_next_, {});
  begun_ = false;
  offsets_.clear();
  offsets_version_ = accepted_version_ = stray_version_ = 0;
}

bool OpenTransaction::has_begun() const {
  const std::lock_guard lock(mutex_);
  return begun_;
}

}  // namespace jangada::client
