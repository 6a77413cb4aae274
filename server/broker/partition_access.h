// How a call reaches the partition that it names, on the shard that owns it. Any thread.
#pragma once

#include <utility>

#include "base/post_window.h"
#include "server/broker/replica_manager.h"

namespace jangada::server {

/// Where a partition's data is, or kUnknownTopic.
Result<GroupId> GroupOf(const ClusterMetadata& metadata, const TopicPartition& where);

Error NotForClients(const TopicPartition& where);
/// Why `host` has no partition for `group`. On its shard.
Error NoPartition(ShardReplicas& host, GroupId group, const TopicPartition& where);

/// Runs `call(partition, done)` on the partition's shard, or answers why it cannot.
template <class T, class Call>
void OnPartition(const ClusterMetadata& metadata, ReplicaManager& replicas,
                 const TopicPartition& where, Callback<Result<T>> done, Call call) {
  const Result<GroupId> group = GroupOf(metadata, where);
  if (!group.ok()) return done(group.error());
  ShardReplicas& host = replicas.HostOf(*group);
  PostWindow::AwaitRoom();
  // A Kafka connection lives on a shard's thread: for what that shard leads, no other is woken.
  host.shard().RunOrPost(
      [&host, group = *group, where, done = std::move(done), call = std::move(call)]() mutable {
        Partition* partition = host.FindPartition(group);
        if (partition == nullptr) return done(NoPartition(host, group, where));
        call(*partition, std::move(done));
      });
}

}  // namespace jangada::server
