#include "server/broker/give_up.h"

#include <utility>

#include "server/transactions/coordinator.h"

namespace jangada::server {

void GiveUpLost(ShardReplicas& host, GroupId group, const LostRange& range, Callback<Status> done) {
  ReplicatedLog* const hosted = host.Find(group);
  if (hosted == nullptr) {
    return done(Error{ErrorCode::kNotLeader, "no replica of this partition runs here"});
  }
  Replica& replica = hosted->replica();
  if (range.first_index != 0) {
    return replica.GiveUpHidden(
        {{range.first_index, range.last_index}, range.base_offset, range.end_offset},
        std::move(done));
  }
  if (Partition* const partition = host.FindPartition(group)) {
    return partition->GiveUpLost(range.base_offset, range.end_offset, std::move(done));
  }
  if (host.FindTransactions(group) == nullptr || range.base_offset < range.end_offset) {
    return done(replica.CheckReadyLeader());
  }
  // The lost command may have fenced a producer.
  replica.Append(raft::EntryType::kCommand,
                 transactions::EncodeCommand(transactions::FenceCommand()), 0,
                 [done = std::move(done)](const Result<Proposed>& fenced) mutable {
                   done(fenced.ok() ? Status() : fenced.error());
                 });
}

}  // namespace jangada::server
