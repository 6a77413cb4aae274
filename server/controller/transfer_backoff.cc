#include "server/controller/transfer_backoff.h"

#include "base/log.h"

namespace jangada::server {

bool TransferBackoff::TryBegin(GroupId group, NodeId to, int64_t now_us) {
  Transfer& transfer = transfers_[group];
  if (transfer.to != to) transfer = {.to = to};
  if (now_us < transfer.retry_at_us) return false;
  if (const int64_t failures = transfer.backoff.failures(); failures > 0) {
    log::Info("trying a failed transfer of leadership again group={} to={} failures={}",
              group.value(), to.value(), failures);
  }
  transfer.retry_at_us = now_us + transfer.backoff.NextUs();
  return true;
}

void TransferBackoff::OnLeader(GroupId group, NodeId leader) {
  const auto transfer = transfers_.find(group);
  if (transfer != transfers_.end() && transfer->second.to == leader) transfers_.erase(transfer);
}

}  // namespace jangada::server
