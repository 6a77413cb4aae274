#include "server/broker/local_groups.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <type_traits>

#include "base/post_window.h"
#include "server/cluster/queue_set.h"
#include "server/groups/coordinator.h"
#include "server/groups/partition_of_group.h"

namespace jangada::server {
namespace {

template <class Answer>
Answer Refuse(GroupError error) {
  if constexpr (std::is_same_v<Answer, GroupError>) {
    return error;
  } else if constexpr (std::is_same_v<Answer, Result<OffsetErrors>>) {
    return Refuse<OffsetErrors>(error);
  } else {
    Answer answer;
    answer.error = error;
    return answer;
  }
}

/// A coordinator that is about to serve makes the list one that must be asked for again.
void AddGroups(GroupList part, GroupList& all) {
  if (part.error == GroupError::kLoading) all.error = part.error;
  std::ranges::move(part.groups, std::back_inserter(all.groups));
}

GroupList ListGroupsAt(ShardReplicas& host, GroupId shard) {
  const groups::Coordinator* coordinator = host.FindCoordinator(shard);
  return coordinator == nullptr ? GroupList() : coordinator->List();
}

constexpr int64_t kMetadataBarrierUs = 2'000'000;

}  // namespace

LocalGroups::LocalGroups(const Context& context)
    : context_(context),
      topic_({.name = kGroupsTopic,
              .kind = TopicKind::kGroups,
              .keeps = "consumer groups",
              .partitions = context.partitions},
             context.broker) {}

// ---- finding ----

std::optional<GroupId> OffsetsShardOf(const ClusterMetadata& metadata, const std::string& group) {
  const auto topic = metadata.FindTopic(kGroupsTopic);
  if (topic == nullptr || topic->kind != TopicKind::kGroups) return std::nullopt;
  const int32_t shard =
      groups::OffsetsPartitionOf(group, static_cast<int32_t>(topic->partitions.size()));
  return topic->partitions[static_cast<size_t>(shard)].group;
}

FoundCoordinator LocalGroups::KnownCoordinator(const std::string& group) const {
  if (group.size() > kMaxGroupIdBytes) return {.error = GroupError::kInvalidGroupId};
  const std::optional<GroupId> shard = OffsetsShardOf(*context_.metadata.Get(), group);
  const auto hint = shard ? context_.leaders.Find(*shard) : std::nullopt;
  if (!hint) return {.error = GroupError::kNotAvailable};
  return {.node = hint->leader};
}

void LocalGroups::FindCoordinator(std::string group, Callback<FoundCoordinator> done) {
  if (group.size() > kMaxGroupIdBytes || OffsetsShardOf(*context_.metadata.Get(), group))
    return done(KnownCoordinator(group));
  topic_.Make([this, group = std::move(group), done = std::move(done)](const Status&) mutable {
    done(KnownCoordinator(group));
  });
}

template <class Answer, class Call>
void LocalGroups::OnCoordinator(const std::string& group, Callback<Answer> done, Call call) {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  const std::optional<GroupId> shard = OffsetsShardOf(*metadata, group);
  if (!shard) return done(Refuse<Answer>(GroupError::kNotCoordinator));
  // These would create a consumer group under the name of a queue.
  constexpr bool kJoins =
      std::is_same_v<Answer, JoinedGroup> || std::is_same_v<Answer, ConsumerAnswer>;
  constexpr bool kWrites =
      std::is_same_v<Answer, OffsetErrors> || std::is_same_v<Answer, Result<OffsetErrors>>;
  if ((kJoins || kWrites) && IsQueue(*metadata, group)) {
    return done(
        Refuse<Answer>(kJoins ? GroupError::kInconsistentProtocol : GroupError::kGroupNotFound));
  }
  ShardReplicas& host = context_.replicas.HostOf(*shard);
  PostWindow::AwaitRoom();
  host.shard().Post(
      [&host, shard = *shard, done = std::move(done), call = std::move(call)]() mutable {
        groups::Coordinator* coordinator = host.FindCoordinator(shard);
        if (coordinator == nullptr) return done(Refuse<Answer>(GroupError::kNotCoordinator));
        call(*coordinator, std::move(done));
      });
}

// ---- calls ----

void LocalGroups::Join(JoinGroup request, Callback<JoinedGroup> done) {
  const std::string group = request.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<JoinedGroup> reply) mutable {
                  coordinator.Join(std::move(request), std::move(reply));
                });
}

void LocalGroups::Sync(SyncGroup request, Callback<SyncedGroup> done) {
  const std::string group = request.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<SyncedGroup> reply) mutable {
                  coordinator.Sync(std::move(request), std::move(reply));
                });
}

void LocalGroups::Heartbeat(GroupMembership member, Callback<GroupError> done) {
  const std::string group = member.group;
  OnCoordinator(
      group, std::move(done),
      [member = std::move(member)](groups::Coordinator& coordinator, Callback<GroupError> reply) {
        coordinator.Heartbeat(member, std::move(reply));
      });
}

void LocalGroups::Leave(LeaveGroup request, Callback<LeftGroup> done) {
  const std::string group = request.group;
  OnCoordinator(
      group, std::move(done),
      [request = std::move(request)](groups::Coordinator& coordinator, Callback<LeftGroup> reply) {
        coordinator.Leave(request, std::move(reply));
      });
}

void LocalGroups::Reconcile(ConsumerHeartbeat request, Callback<ConsumerAnswer> done) {
  const std::string group = request.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<ConsumerAnswer> reply) mutable {
                  coordinator.Reconcile(std::move(request), std::move(reply));
                });
}

void LocalGroups::Commit(CommitOffsets request, Callback<OffsetErrors> done) {
  const std::string group = request.member.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<OffsetErrors> reply) mutable {
                  coordinator.Commit(std::move(request), std::move(reply));
                });
}

void LocalGroups::Stage(StageOffsets request, Callback<Result<OffsetErrors>> done) {
  const std::string group = request.commit.member.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<Result<OffsetErrors>> reply) mutable {
                  coordinator.Stage(std::move(request), std::move(reply));
                });
}

/// A consumer that is told "no offset" resets its position, and it may have heard of an undeletion
/// before this node. So offsets of a topic in the trash are read again with current metadata.
void LocalGroups::Fetch(FetchOffsets request, Callback<FetchedOffsets> done) {
  const auto asked = std::make_shared<const FetchOffsets>(std::move(request));
  const auto read = [this, asked](Callback<FetchedOffsets> then) {
    OnCoordinator(asked->group, std::move(then),
                  [asked](groups::Coordinator& coordinator, Callback<FetchedOffsets> reply) {
                    coordinator.Fetch(*asked, std::move(reply));
                  });
  };
  read([this, read, done = std::move(done)](FetchedOffsets first) mutable {
    if (first.error != GroupError::kUnknownTopic) return done(std::move(first));
    auto read_again = [read, done = std::move(done)](const Status& current) mutable {
      if (!current.ok()) return done(Refuse<FetchedOffsets>(GroupError::kLoading));
      read([done = std::move(done)](FetchedOffsets second) mutable {
        if (second.error == GroupError::kUnknownTopic) second.error = GroupError::kNone;
        done(std::move(second));
      });
    };
    context_.await_current_metadata(kMetadataBarrierUs, std::move(read_again));
  });
}

void LocalGroups::Delete(DeleteOffsets request, Callback<OffsetErrors> done) {
  const std::string group = request.group;
  OnCoordinator(group, std::move(done),
                [request = std::move(request)](groups::Coordinator& coordinator,
                                               Callback<OffsetErrors> reply) mutable {
                  coordinator.Delete(std::move(request), std::move(reply));
                });
}

void LocalGroups::Describe(std::string group, Callback<GroupDescription> done) {
  OnCoordinator(group, std::move(done),
                [group](groups::Coordinator& coordinator, Callback<GroupDescription> reply) {
                  coordinator.Describe(group, std::move(reply));
                });
}

void LocalGroups::DeleteGroup(std::string group, Callback<GroupError> done) {
  OnCoordinator(group, std::move(done),
                [group](groups::Coordinator& coordinator, Callback<GroupError> reply) {
                  coordinator.DeleteGroup(group, std::move(reply));
                });
}

void LocalGroups::List(Callback<GroupList> done) {
  const bool knows_all_topics = context_.broker.KnowsAllTopics();
  const auto topic = context_.metadata.Get()->FindTopic(kGroupsTopic);
  if (topic == nullptr && !knows_all_topics) {
    return done({.error = GroupError::kLoading, .groups = {}});
  }
  context_.replicas.AskEachPartition<GroupList>(
      topic.get(), &ListGroupsAt, [done = std::move(done)](std::vector<GroupList> lists) mutable {
        GroupList all;
        for (GroupList& list : lists) AddGroups(std::move(list), all);
        done(std::move(all));
      });
}

}  // namespace jangada::server
