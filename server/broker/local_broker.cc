#include "server/broker/local_broker.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <utility>

#include "server/broker/idle_partitions.h"
#include "server/broker/limits.h"
#include "server/broker/partition_access.h"
#include "server/broker/partition_calls.h"
#include "server/cluster/inspection.h"
#include "server/controller/upgrade.h"

namespace jangada::server {
namespace {

Error NoLeader(const TopicPartition& where) {
  return {ErrorCode::kUnavailable, "partition " + std::to_string(where.partition) + " of topic \"" +
                                       where.topic + "\" has no leader; retry"};
}

std::optional<KnownLeader> AsKnownLeader(const std::optional<LeaderHint>& hint) {
  if (!hint) return std::nullopt;
  return KnownLeader{
      .node = hint->leader, .epoch = static_cast<int32_t>(hint->term), .lagging = hint->lagging};
}

PartitionView ViewOfController(const raft::RaftStatus& status, NodeId self) {
  PartitionView view{.group = kControllerGroup,
                     .leader = self,
                     .leader_epoch = status.term,
                     .from_leader = true,
                     .high_watermark = static_cast<int64_t>(status.commit)};
  view.replicas.push_back({.node = self,
                           .voter = status.membership.membership.IsVoter(self),
                           .live = true,
                           .caught_up = true,
                           .match_index = status.last.index});
  for (const raft::PeerStatus& peer : status.peers) {
    if (peer.node == self) continue;
    view.replicas.push_back({.node = peer.node,
                             .voter = peer.voter,
                             .live = peer.recently_active,
                             .caught_up = peer.recently_active && peer.match >= status.commit,
                             .match_index = peer.match});
  }
  return view;
}

/// Only the controller's leader answers. `controller` is null while the node has no cluster.
void DescribeController(Controller* controller, NodeId self, Callback<Result<PartitionView>> done) {
  if (controller == nullptr) {
    return done(Error{ErrorCode::kUnavailable, "this node has not found its cluster yet"});
  }
  controller->DescribeGroup(
      [self, done = std::move(done)](const Result<raft::RaftStatus>& status) mutable {
        if (!status.ok()) return done(status.error());
        done(ViewOfController(*status, self));
      });
}

/// Runs on the shard of `host`.
void FetchAt(ShardReplicas& host, GroupId group, PartitionFetch fetch) {
  constexpr int64_t kLongestEmptyWaitUs = 1'000'000;
  if (Partition* partition = host.FindPartition(group)) {
    return partition->Read(std::move(fetch.request), std::move(fetch.done));
  }
  if (!fetch.request.internal_is_empty) {
    return fetch.done(NoPartition(host, group, fetch.request.where));
  }
  host.shard().After(std::clamp<int64_t>(fetch.request.max_wait_us, 0, kLongestEmptyWaitUs),
                     [done = std::move(fetch.done)]() mutable { done(FetchResult{}); });
}

bool SameNodes(std::vector<NodeId> a, std::vector<NodeId> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

}  // namespace

LocalBroker::LocalBroker(const Context& context)
    : self_(context.config.self()),
      data_folder_(std::filesystem::absolute(context.config.data_dir).string()),
      replicas_(context.replicas),
      leaders_(context.leaders),
      metadata_(context.metadata),
      store_(context.store),
      transport_(context.transport),
      date_(context.date),
      groups_({.broker = *this,
               .replicas = context.replicas,
               .leaders = context.leaders,
               .metadata = context.metadata,
               .await_current_metadata = std::bind_front(&LocalBroker::AwaitCurrentMetadata, this),
               .partitions = static_cast<int32_t>(context.config.groups.partitions)}),
      transactions_({.broker = *this,
                     .replicas = context.replicas,
                     .leaders = context.leaders,
                     .metadata = context.metadata,
                     .transport = context.transport},
                    static_cast<int32_t>(context.config.transactions.partitions)),
      queues_({.broker = *this,
               .replicas = context.replicas,
               .leaders = context.leaders,
               .transport = context.transport,
               .submit = std::bind_front(&LocalBroker::Submit, this),
               .await_current_metadata = std::bind_front(&LocalBroker::AwaitCurrentMetadata, this),
               .is_metadata_current =
                   [this] {
                     const Controller* controller = controller_;
                     return controller != nullptr && controller->is_current();
                   }}),
      mirrors_({.replicas = context.replicas,
                .metadata = context.metadata,
                .submit = std::bind_front(&LocalBroker::Submit, this)}),
      handovers_(context.replicas.controller_host().shard(), context.leaders) {}

void LocalBroker::SetController(Controller* controller) { controller_ = controller; }

void LocalBroker::SetNodes(std::map<NodeId, NodeView> nodes,
                           std::vector<NodeId> controller_voters) {
  const std::lock_guard lock(nodes_mutex_);
  nodes_ = std::move(nodes);
  controller_voters_ = std::move(controller_voters);
}

void LocalBroker::SetCutOff(Status verdict) {
  const std::lock_guard lock(nodes_mutex_);
  is_cut_off_ = !verdict.ok();
  cut_off_ = std::move(verdict);
}

Result<GroupId> LocalBroker::GroupOf(const TopicPartition& where) const {
  return server::GroupOf(*metadata_.Get(), where);
}

template <class T, class Call>
void LocalBroker::OnPartition(const TopicPartition& where, Callback<Result<T>> done, Call call) {
  server::OnPartition(*metadata_.Get(), replicas_, where, std::move(done), std::move(call));
}

void LocalBroker::Produce(ProduceRequest request, Callback<Result<ProduceResult>> done) {
  const TopicPartition where = request.where;
  OnPartition(where, std::move(done),
              [request = std::move(request)](Partition& partition,
                                             Callback<Result<ProduceResult>> reply) mutable {
                partition.Append(std::move(request), std::move(reply));
              });
}

void LocalBroker::Fetch(FetchRequest request, Callback<Result<FetchResult>> done) {
  const Result<GroupId> group = GroupOf(request.where);
  if (!group.ok()) return done(group.error());
  ShardReplicas& host = replicas_.HostOf(*group);
  host.shard().RunOrPost([&host, group = *group,
                          fetch = PartitionFetch{std::move(request), std::move(done)}]() mutable {
    FetchAt(host, group, std::move(fetch));
  });
}

void LocalBroker::FetchAll(std::vector<PartitionFetch> fetches) {
  struct OfShard {
    ShardReplicas* host;
    std::vector<std::pair<GroupId, PartitionFetch>> fetches;
  };
  constexpr size_t kFetchesPerTask = 128;
  const auto hand_over = [](OfShard shard) {
    Executor& executor = shard.host->shard();
    PostWindow::AwaitRoom();
    executor.RunOrPost([shard = std::move(shard)]() mutable {
      for (auto& [group, fetch] : shard.fetches) FetchAt(*shard.host, group, std::move(fetch));
    });
  };
  std::vector<OfShard> shards;
  for (PartitionFetch& fetch : fetches) {
    const Result<GroupId> group = GroupOf(fetch.request.where);
    if (!group.ok()) {
      fetch.done(group.error());
      continue;
    }
    ShardReplicas* const host = &replicas_.HostOf(*group);
    auto shard = std::ranges::find(shards, host, &OfShard::host);
    if (shard == shards.end()) shard = shards.insert(shard, OfShard{host, {}});
    shard->fetches.emplace_back(*group, std::move(fetch));
    if (shard->fetches.size() == kFetchesPerTask) hand_over(std::exchange(*shard, {host, {}}));
  }
  for (OfShard& shard : shards) {
    if (!shard.fetches.empty()) hand_over(std::move(shard));
  }
}

void LocalBroker::FindIdle(std::vector<ReadPosition> positions, Callback<IdleEnds> done) {
  FindIdlePartitions(replicas_, std::move(positions), std::move(done));
}

void LocalBroker::WatchIdle(IdleWatch watch) { WatchIdlePartitions(replicas_, std::move(watch)); }

void LocalBroker::ListOffset(TopicPartition where, int64_t timestamp_ms,
                             Callback<Result<ListedOffset>> done) {
  OnPartition(where, std::move(done),
              [timestamp_ms](Partition& partition, Callback<Result<ListedOffset>> reply) {
                partition.ListOffset(timestamp_ms, std::move(reply));
              });
}

void LocalBroker::DeleteRecords(TopicPartition where, int64_t offset,
                                Callback<Result<int64_t>> done) {
  DeleteConsumedRecords(std::move(where), offset, /*wait_us=*/0, std::move(done));
}

void LocalBroker::DeleteConsumedRecords(TopicPartition where, int64_t offset, int64_t wait_us,
                                        Callback<Result<int64_t>> done) {
  OnPartition(where, std::move(done),
              [offset, wait_us](Partition& partition, Callback<Result<int64_t>> reply) {
                partition.DeleteRecords(offset, std::move(reply), wait_us);
              });
}

void LocalBroker::Compact(TopicPartition where, Callback<Result<int64_t>> done) {
  const auto topic = metadata_.Get()->FindTopic(where.topic);
  // The partition learns that its topic compacts a moment after the metadata does.
  auto answer = [compacts = topic && topic->compacts,
                 done = std::move(done)](Result<int64_t> point) mutable {
    if (compacts && !point.ok() && point.error().code == ErrorCode::kFailedPrecondition) {
      point = Error{ErrorCode::kUnavailable, "the topic's compaction is just being started; retry"};
    }
    done(std::move(point));
  };
  OnPartition<int64_t>(where, std::move(answer),
                       [](Partition& partition, Callback<Result<int64_t>> reply) {
                         partition.Compact(std::move(reply));
                       });
}

void LocalBroker::DescribePartition(TopicPartition where, Callback<Result<PartitionView>> done) {
  const ClusterMetadataPtr metadata = metadata_.Get();
  const Result<GroupId> group = server::GroupOf(*metadata, where);
  if (!group.ok()) return done(group.error());
  DescribeReplica(std::move(where), *metadata->FindGroup(*group), std::move(done));
}

void LocalBroker::DescribeReplica(TopicPartition where, const PartitionInfo& info,
                                  Callback<Result<PartitionView>> done) {
  PartitionView outside{.where = std::move(where), .group = info.group};
  outside.desired_replicas = info.replicas;
  if (const auto hint = leaders_.Find(info.group)) {
    outside.leader = hint->leader;
    outside.leader_epoch = hint->term;
  }
  replicas_.With(info.group, [outside = std::move(outside),
                              done = std::move(done)](ReplicatedLog* partition) mutable {
    if (partition == nullptr) {
      done(std::move(outside));
      return;
    }
    PartitionView view = partition->View();
    view.desired_replicas = std::move(outside.desired_replicas);
    if (!view.leader) view.leader = outside.leader;
    std::vector<NodeId> voters;
    for (const ReplicaView& replica : view.replicas) {
      if (replica.voter) voters.push_back(replica.node);
    }
    view.reassigning = view.from_leader && !SameNodes(voters, view.desired_replicas);
    done(std::move(view));
  });
}

void LocalBroker::TransferLeadership(TopicPartition where, NodeId to, Callback<Status> done) {
  const Result<GroupId> group = GroupOf(where);
  if (!group.ok()) {
    done(group.error());
    return;
  }
  replicas_.TransferLeadership(*group, to, std::move(done));
}

void LocalBroker::FindEpochEnd(TopicPartition where, int32_t epoch,
                               Callback<Result<EpochEnd>> done) {
  OnPartition(where, std::move(done),
              [epoch](Partition& partition, Callback<Result<EpochEnd>> reply) {
                partition.FindEpochEnd(epoch, std::move(reply));
              });
}

// ---- asked of any node ----

std::optional<NodeId> LocalBroker::LeaderElsewhere(const TopicPartition& where) const {
  const std::optional<NodeId> leader = LeaderOf(where);
  return leader == self_ ? std::nullopt : leader;
}

void LocalBroker::InspectPartition(TopicPartition where, Callback<Result<PartitionView>> done) {
  const ClusterMetadataPtr metadata = metadata_.Get();
  const PartitionInfo* info = FindInspected(*metadata, where);
  if (info == nullptr) return done(server::GroupOf(*metadata, where).error());
  if (const auto hint = leaders_.Find(info->group); hint && hint->leader != self_) {
    transport_.Call(hint->leader, peer_calls::Inspect(where), kForwardTryUs,
                    [done = std::move(done)](Result<Bytes> answer) mutable {
                      done(peer_calls::InspectAnswer(answer));
                    });
    return;
  }
  DescribeReplica(where, *info,
                  [where, done = std::move(done)](Result<PartitionView> view) mutable {
                    if (view.ok() && !view->from_leader) return done(NoLeader(where));
                    done(std::move(view));
                  });
}

void LocalBroker::InspectController(Callback<Result<PartitionView>> done) {
  const std::optional<NodeId> leader = ControllerLeader();
  if (!leader || *leader == self_) return DescribeController(controller_, self_, std::move(done));
  transport_.Call(*leader, peer_calls::Inspect(peer_calls::ControllerLog()), kForwardTryUs,
                  [done = std::move(done)](const Result<Bytes>& answer) mutable {
                    done(peer_calls::InspectAnswer(answer));
                  });
}

void LocalBroker::HandOver(TopicPartition where, NodeId to, Callback<Status> done) {
  if (const auto leader = LeaderElsewhere(where)) {
    transport_.Call(*leader, peer_calls::HandOver(where, to), kForwardTryUs,
                    [done = std::move(done)](Result<Bytes> answer) mutable {
                      done(peer_calls::HandOverAnswer(answer));
                    });
    return;
  }
  TransferLeadership(where, to, std::move(done));
}

void LocalBroker::AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply) {
  const Result<peer_calls::Question> question = peer_calls::DecodeQuestion(call);
  if (!question.ok()) return reply(question.error());
  if (question->hand_over_to) {
    TransferLeadership(question->where, *question->hand_over_to,
                       [reply = std::move(reply)](const Status& status) mutable {
                         reply(peer_calls::EncodeAnswer(status));
                       });
    return;
  }
  auto answer = [reply = std::move(reply)](const Result<PartitionView>& view) mutable {
    reply(peer_calls::EncodeAnswer(view));
  };
  if (question->where == peer_calls::ControllerLog()) {
    return DescribeController(controller_, self_, std::move(answer));
  }
  const ClusterMetadataPtr metadata = metadata_.Get();
  const PartitionInfo* info = FindInspected(*metadata, question->where);
  if (info == nullptr) return answer(server::GroupOf(*metadata, question->where).error());
  DescribeReplica(question->where, *info, std::move(answer));
}

std::optional<KnownLeader> LocalBroker::KnownLeaderOf(const TopicPartition& where) const {
  const Result<GroupId> group = GroupOf(where);
  return group.ok() ? AsKnownLeader(leaders_.Find(*group)) : std::nullopt;
}

std::optional<KnownLeader> LocalBroker::RecentLeaderOf(const TopicPartition& where) const {
  const Result<GroupId> group = GroupOf(where);
  return group.ok() ? AsKnownLeader(leaders_.FindRecent(*group)) : std::nullopt;
}

std::optional<NodeId> LocalBroker::ControllerLeader() const {
  // Whoever has not caught up with a leader does not speak for it: see status_map of the gRPC API.
  const Controller* controller = controller_;
  if (controller == nullptr || !controller->is_current()) return std::nullopt;
  const auto hint = leaders_.Find(kControllerGroup);
  return hint ? std::optional(hint->leader) : std::nullopt;
}

std::vector<NodeId> LocalBroker::ControllerVoters() const {
  const std::lock_guard lock(nodes_mutex_);
  return controller_voters_;
}

Status LocalBroker::CheckNotCutOff() const {
  if (!is_cut_off_) return {};
  const std::lock_guard lock(nodes_mutex_);
  return cut_off_;
}

std::vector<NodeId> LocalBroker::LiveNodes() const {
  const std::lock_guard lock(nodes_mutex_);
  std::vector<NodeId> live;
  for (const auto& [id, node] : nodes_) {
    if (node.live) live.push_back(id);
  }
  return live;
}

std::map<NodeId, NodeView> LocalBroker::Nodes() const {
  const std::lock_guard lock(nodes_mutex_);
  return nodes_;
}

UpgradeView LocalBroker::Upgrade() const { return ExamineUpgrade(*metadata_.Get(), Nodes()); }

int64_t LocalBroker::DateMs() const { return date_.NowMs(replicas_.controller_host().shard()); }

LogDirView LocalBroker::LogDir() const {
  const storage::LogStore::Usage usage = store_.usage();
  LogDirView view{.path = data_folder_,
                  .total_bytes = usage.disk_total_bytes,
                  .usable_bytes = usage.disk_free_bytes,
                  .replicas = {}};
  const ClusterMetadataPtr metadata = metadata_.Get();
  for (const auto& [name, topic] : metadata->topics) {
    for (const PartitionInfo& partition : topic->partitions) {
      const std::optional<int64_t> bytes = store_.LogBytes(partition.group);
      if (bytes) view.replicas.push_back({{name, partition.partition}, *bytes});
    }
  }
  return view;
}

template <class Done>
Controller* LocalBroker::Front(Done& done) const {
  Controller* controller = controller_;
  if (controller == nullptr) {
    done(Error{ErrorCode::kUnavailable,
               "this node has not found its cluster yet; try again, or ask another node"});
  }
  return controller;
}

void LocalBroker::Submit(request::Request request, Callback<Status> done) {
  if (Controller* front = Front(done)) front->Submit(std::move(request), std::move(done));
}

void LocalBroker::AwaitCurrentMetadata(int64_t timeout_us, Callback<Status> done) {
  if (Controller* front = Front(done)) front->AwaitCurrentMetadata(timeout_us, std::move(done));
}

void LocalBroker::CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done) {
  if (Controller* front = Front(done)) front->CreateTopic(std::move(request), std::move(done));
}

void LocalBroker::DeleteTopic(std::string name, Callback<Status> done) {
  if (Controller* front = Front(done)) front->DeleteTopic(std::move(name), std::move(done));
}

void LocalBroker::CreatePartitions(NewPartitions request, Callback<Status> done) {
  if (Controller* front = Front(done)) front->CreatePartitions(std::move(request), std::move(done));
}

void LocalBroker::AlterTopicConfigs(std::string topic,
                                    std::map<std::string, std::optional<std::string>> changes,
                                    Callback<Status> done) {
  if (Controller* front = Front(done)) {
    front->AlterTopicConfigs(std::move(topic), std::move(changes), std::move(done));
  }
}

void LocalBroker::StartCompaction(std::string topic, Callback<Status> done) {
  const auto known = metadata_.Get()->FindTopic(topic);
  if (known && known->compacts) return done(Status());
  Submit(request::StartCompaction{{}, std::move(topic)}, std::move(done));
}

void LocalBroker::InitProducer(Callback<Result<ProducerIdentity>> done) {
  if (Controller* front = Front(done)) front->InitProducer(std::move(done));
}

void LocalBroker::MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                                Callback<Status> done) {
  if (Controller* front = Front(done)) {
    front->MovePartition(std::move(where), std::move(replicas), std::move(done));
  }
}

void LocalBroker::AddNode(NodeId node, Callback<Status> done) {
  if (Controller* front = Front(done)) front->AddNode(node, std::move(done));
}

void LocalBroker::RemoveNode(NodeId node, Callback<Status> done) {
  if (Controller* front = Front(done)) front->RemoveNode(node, std::move(done));
}

void LocalBroker::FinalizeUpgrade(Callback<Result<uint32_t>> done) {
  if (Controller* front = Front(done)) front->FinalizeUpgrade(std::move(done));
}

}  // namespace jangada::server
