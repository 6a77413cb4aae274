#include "server/replication/pending_proposals.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"

namespace jangada::server {
namespace {

Error NotInTheLog() {
  return {
      ErrorCode::kNotLeader,
      "another leader's entry took this one's place, so it was not appended; send it again to the "
      "present leader"};
}

}  // namespace

void PendingProposals::Add(const Proposed& where, int64_t deadline_us, Done done) {
  if (!pending_.empty()) {
    const raft::Position& last = pending_.back().where.position;
    CHECK_GE(where.position.term, last.term);
    CHECK(where.position.term > last.term || where.position.index > last.index);
  }
  earliest_deadline_us_ =
      pending_.empty() ? deadline_us : std::min(earliest_deadline_us_, deadline_us);
  pending_.push_back({where, deadline_us, std::move(done)});
}

PendingProposals::Pending PendingProposals::TakeFront() {
  Pending front = std::move(pending_.front());
  pending_.pop_front();
  return front;
}

void PendingProposals::OnApplied(raft::Position applied) {
  // Terms never go back along a log. So once an entry of a later term is applied, whatever was
  // proposed in an earlier one and did not come before it is not in the log and never will be.
  while (!pending_.empty()) {
    const raft::Position at = pending_.front().where.position;
    if (at.term > applied.term || (at.term == applied.term && at.index > applied.index)) return;
    Pending front = TakeFront();
    if (at == applied) {
      front.done(front.where);
    } else {
      front.done(NotInTheLog());
    }
  }
}

void PendingProposals::OnInstalled(raft::Index index) {
  while (!pending_.empty() && pending_.front().where.position.index <= index) {
    Pending front = TakeFront();
    front.done(
        Error{ErrorCode::kTimeout,
              "this node fell behind before the outcome was known; the records may or may not "
              "have been appended"});
  }
}

void PendingProposals::Hasten(int64_t deadline_us) {
  for (Pending& pending : pending_) {
    pending.deadline_us = std::min(pending.deadline_us, deadline_us);
  }
  earliest_deadline_us_ = std::min(earliest_deadline_us_, deadline_us);
}

void PendingProposals::OnTime(int64_t now_us) {
  if (pending_.empty() || now_us < earliest_deadline_us_) return;
  std::vector<Pending> overdue;
  CompactQueue<Pending> in_time;
  for (Pending& pending : pending_) {
    if (pending.deadline_us <= now_us) {
      overdue.push_back(std::move(pending));
      continue;
    }
    earliest_deadline_us_ = in_time.empty() ? pending.deadline_us
                                            : std::min(earliest_deadline_us_, pending.deadline_us);
    in_time.push_back(std::move(pending));
  }
  pending_ = std::move(in_time);
  for (Pending& pending : overdue) {
    pending.done(Error{ErrorCode::kTimeout,
                       "no majority of the replicas answered in time; it may still be appended"});
  }
}

std::optional<int64_t> PendingProposals::next_deadline_us() const {
  if (pending_.empty()) return std::nullopt;
  return earliest_deadline_us_;
}

void PendingProposals::FailAll(const Error& error) {
  CompactQueue<Pending> all = std::move(pending_);
  pending_.clear();
  for (Pending& pending : all) pending.done(error);
}

}  // namespace jangada::server
