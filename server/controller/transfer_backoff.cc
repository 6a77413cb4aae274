#include "server/controller/transfer_backoff.h"

#include <string>

#include "base/log.h"

namespace jangada::server {

bool TransferBackoff::TryBegin(GroupId group, NodeId to, int64_t now_us) {
  Transfer& transfer = transfers_[group];
  if (transfer.to != to || transfer.has_succeeded) transfer = {.to = to};
  if (now_us < transfer.retry_at_us) return false;
  const int64_t failures = transfer.backoff.failures();
  const uint64_t times = failures > 0 ? retries_.Note(std::to_string(to.value()), now_us) : 0;
  if (times > 0) {
    log::Info("trying a failed transfer of leadership again group={} to={} failures={} times={}",
              group.value(), to.value(), failures, times);
  }
  transfer.began_us = now_us;
  transfer.retry_at_us = now_us + transfer.backoff.NextUs();
  return true;
}

void TransferBackoff::OnRoleChange(GroupId group, const raft::RoleChange& change, int64_t now_us) {
  const auto found = transfers_.find(group);
  if (found == transfers_.end()) return;
  Transfer& transfer = found->second;
  if (change.leader == transfer.to) transfer.has_succeeded = true;
  // A leader that hands over on purpose causes no pre-vote.
  if (change.role == raft::Role::kPreCandidate && now_us - transfer.began_us < kProbationUs) {
    transfer.has_succeeded = false;
    transfer.retry_at_us = now_us + transfer.backoff.last_us();
  }
}

}  // namespace jangada::server
