// ConsumerBench: the members of the group "g" on a GroupsCluster, as Kafka's clients behave with
// either protocol. After each answer it checks that no two of them read one partition.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/groups/assignor.h"
#include "server/groups/consumer_protocol.h"
#include "tests/server/groups/groups_cluster.h"

namespace jangada::server::groups::testing {

using Partitions = std::set<TopicPartition>;

struct Consumer {
  enum class Kind : uint8_t { kIncremental, kEager, kCooperative };

  ConsumerHeartbeat says;  // with its present id and epoch
  Kind kind = Kind::kIncremental;
  bool runs = true;      // RunFor sends its heartbeats
  bool releases = true;  // else it reads on what is taken from it
  int answers_to_lose = 0;

  Partitions owned = {};
  Partitions assigned = {};
  ConsumerAnswer last = {};
  int fencings = 0;
  size_t partitions_paused = 0;

  bool says_all = true;
  bool reports = true;
  bool must_join = true;  // of a classic one
  bool waits = false;
  int64_t due_us = 0;
};

class ConsumerBench : public ::testing::Test {
 protected:
  static constexpr int64_t kSecond = GroupsCluster::kSecond;
  static constexpr int64_t kRebalanceMs = 20'000;

  Consumer& Add(const std::string& id, std::vector<std::string> topics = {"t"}) {
    return consumers_.emplace_back(Consumer{.says = {.group = "g",
                                                     .member_id = id,
                                                     .client_id = id,
                                                     .rebalance_timeout_ms = kRebalanceMs,
                                                     .topics = std::move(topics)}});
  }
  Consumer& AddClassic(const std::string& name, Consumer::Kind kind) {
    Consumer& consumer = Add(name);
    consumer.kind = kind;
    consumer.says.member_id.clear();
    return consumer;
  }

  /// One heartbeat, and its answer.
  GroupError Beat(Consumer& consumer) {
    cluster_.RunUntil([&consumer] { return !consumer.waits; });
    Send(consumer);
    cluster_.RunUntil([&consumer] { return !consumer.waits; });
    return consumer.last.error;
  }
  ConsumerAnswer Ask(const ConsumerHeartbeat& request) {
    return cluster_.Await<ConsumerAnswer>([&](Callback<ConsumerAnswer> done) {
      cluster_.leader().Reconcile(request, std::move(done));
    });
  }
  void Leave(Consumer& consumer, int32_t epoch = kLeaveEpoch) {
    Stop(consumer);
    if (consumer.kind == Consumer::Kind::kIncremental) {
      const ConsumerAnswer left =
          Ask({"g", consumer.says.member_id, epoch, consumer.says.instance_id});
      EXPECT_EQ(left.error, GroupError::kNone);
      return;
    }
    cluster_.leader().Leave({"g", {{consumer.says.member_id, {}}}}, [](const LeftGroup&) {});
  }
  void Stop(Consumer& consumer) {
    consumer.runs = false;
    if (consumer.kind == Consumer::Kind::kIncremental) {
      cluster_.RunUntil([&consumer] { return !consumer.waits; });
    }
    consumer.owned.clear();
  }

  int64_t NowUs() { return cluster_.executor(1).NowUs(); }
  bool RunUntil(const std::function<bool()>& condition, int64_t limit_us = 30 * kSecond) {
    for (const int64_t end_us = NowUs() + limit_us; NowUs() < end_us; cluster_.RunFor(5'000)) {
      if (condition()) return true;
      for (Consumer& consumer : consumers_) {
        if (consumer.runs && !consumer.waits && consumer.due_us <= NowUs()) Send(consumer);
      }
    }
    return false;
  }
  void RunFor(int64_t us) {
    RunUntil([] { return false; }, us);
  }
  /// Until the group is stable, and those that run read so many partitions.
  bool Settles(size_t partitions = 4) {
    return RunUntil([&] {
      size_t read = 0;
      for (const Consumer& one : consumers_) {
        if (!one.runs) continue;
        if (one.waits || !IsAtRest(one)) return false;
        read += one.owned.size();
      }
      return read == partitions && Describe().state == GroupState::kStable;
    });
  }

  GroupDescription Describe() { return cluster_.Describe(cluster_.AwaitLeader(), "g"); }
  GroupError Commit(const Consumer& consumer, int32_t epoch, const TopicPartition& where) {
    const GroupMembership member{"g", epoch, consumer.says.member_id, consumer.says.instance_id};
    return cluster_.Commit(cluster_.AwaitLeader(), member, where.topic, where.partition, 7).error;
  }
  void KillCoordinator() {
    const int leader = cluster_.AwaitLeader();
    cluster_.Crash(leader);
    for (Consumer& consumer : consumers_) {
      consumer.waits = false;
      consumer.says_all = true;
    }
    cluster_.AwaitLeader(leader);
    cluster_.Start(leader);
  }

  std::deque<Consumer> consumers_;  // above the cluster, which holds their callbacks
  GroupsCluster cluster_;

 private:
  static bool IsAtRest(const Consumer& one) {
    if (one.kind != Consumer::Kind::kIncremental) return !one.must_join;
    return !one.says_all && !one.reports && !one.last.awaits_more;
  }

  void Own(Consumer& consumer, const Partitions& partitions) {
    for (const TopicPartition& where : consumer.owned) {
      if (!partitions.contains(where)) ++consumer.partitions_paused;
    }
    for (const TopicPartition& where : partitions) {
      if (consumer.owned.contains(where)) continue;
      for (const Consumer& other : consumers_) {
        EXPECT_FALSE(other.owned.contains(where))
            << consumer.says.client_id << " got partition " << where.partition << " of "
            << other.says.client_id;
      }
    }
    consumer.owned = partitions;
  }

  void Send(Consumer& consumer) {
    Coordinator& coordinator = cluster_.leader();
    consumer.waits = true;
    if (consumer.kind != Consumer::Kind::kIncremental) return SendClassic(coordinator, consumer);
    const ConsumerHeartbeat& says = consumer.says;
    ConsumerHeartbeat request =
        consumer.says_all ? says : ConsumerHeartbeat{"g", says.member_id, says.epoch};
    request.viewer = says.viewer;
    if (consumer.says_all || consumer.reports) {
      std::vector<PartitionsOfTopic> owned;
      for (const TopicPartition& where : consumer.owned) {
        owned.push_back({ids_.at(where.topic), {}, {where.partition}});
      }
      request.owned = std::move(owned);
    }
    coordinator.Reconcile(request, [this, &consumer](ConsumerAnswer answer) {
      if (consumer.answers_to_lose > 0) {
        --consumer.answers_to_lose;
        answer = {GroupError::kNotAvailable};
      }
      Hear(consumer, answer);
    });
  }

  void Hear(Consumer& consumer, const ConsumerAnswer& answer) {
    consumer.waits = consumer.reports = false;
    consumer.last = answer;
    consumer.says_all = answer.error != GroupError::kNone;
    consumer.due_us = NowUs() + (consumer.says_all ? 100 : answer.interval_ms) * 1000;
    if (answer.error == GroupError::kUnknownMember || answer.error == GroupError::kFencedEpoch) {
      ++consumer.fencings;
      consumer.says.epoch = kJoinEpoch;
      consumer.assigned.clear();
      return Own(consumer, {});
    }
    if (answer.error != GroupError::kNone) return;
    consumer.says.epoch = answer.epoch;
    if (answer.assignment) {
      consumer.assigned.clear();
      for (const PartitionsOfTopic& topic : *answer.assignment) {
        ids_[topic.name] = topic.id;
        for (const int32_t number : topic.partitions)
          consumer.assigned.insert({topic.name, number});
      }
    }
    if (consumer.assigned == consumer.owned || !consumer.releases) return;
    Own(consumer, consumer.assigned);
    consumer.reports = true;
    consumer.due_us = 0;
  }

  // ---- classic members; each step follows in the next turn of RunUntil ----

  void SendClassic(Coordinator& coordinator, Consumer& consumer) {
    const GroupMembership member{"g", consumer.says.epoch, consumer.says.member_id, {}};
    if (const auto sync = syncs_.extract(&consumer)) {
      return coordinator.Sync(sync.mapped(), [this, &consumer](const SyncedGroup& synced) {
        if (!HearClassic(consumer, synced.error) || !consumer.runs) return;
        const auto list =
            DecodeAssignment(synced.assignment).value_or(std::vector<TopicPartition>());
        const Partitions assigned(list.begin(), list.end());
        consumer.must_join = !std::ranges::includes(assigned, consumer.owned);
        Own(consumer, assigned);
      });
    }
    if (!consumer.must_join) {
      return coordinator.Heartbeat(member, [this, &consumer](GroupError error) {
        HearClassic(consumer, error);
        if (!consumer.must_join) consumer.due_us = NowUs() + kSecond / 2;
      });
    }
    if (consumer.kind == Consumer::Kind::kEager) Own(consumer, {});
    JoinGroup join = GroupsCluster::Asks("g", member.member_id);
    join.client_id = consumer.says.client_id;
    join.must_know_its_id = true;
    join.protocols[0].metadata = EncodeSubscription(
        {.topics = {"t"}, .owned = {consumer.owned.begin(), consumer.owned.end()}});
    coordinator.Join(join, [this, &consumer](const JoinedGroup& joined) {
      if (joined.error == GroupError::kMemberIdRequired) consumer.says.member_id = joined.member_id;
      if (!HearClassic(consumer, joined.error)) return;
      consumer.says.epoch = joined.generation;
      syncs_[&consumer] = {.group = "g",
                           .generation = joined.generation,
                           .member_id = joined.member_id,
                           .assignments = Divide(joined.members)};
    });
  }

  bool HearClassic(Consumer& consumer, GroupError error) {
    consumer.waits = false;
    if (error == GroupError::kNone) return true;
    consumer.must_join = true;
    if (error != GroupError::kUnknownMember && error != GroupError::kIllegalGeneration)
      return false;
    if (!consumer.owned.empty()) ++consumer.fencings;
    if (error == GroupError::kUnknownMember) consumer.says.member_id.clear();
    Own(consumer, {});
    return false;
  }

  /// As a cooperative leader: a partition that moves goes to nobody at first.
  static std::vector<SyncGroup::Assignment> Divide(
      const std::vector<JoinedGroup::Member>& members) {
    std::vector<AssignedMember> asking;
    std::map<TopicPartition, std::string> owners;
    for (const JoinedGroup::Member& member : members) {
      const Subscription says = DecodeSubscription(member.metadata).value_or(Subscription());
      asking.push_back({member.member_id, says.topics, says.owned});
      for (const TopicPartition& where : says.owned) owners[where] = member.member_id;
    }
    std::vector<SyncGroup::Assignment> assignments;
    for (auto& entry : Assign(asking, {{"t", 4}})) {
      std::erase_if(entry.second, [&](const TopicPartition& where) {
        return owners.contains(where) && owners.at(where) != entry.first;
      });
      assignments.push_back({entry.first, EncodeAssignment(entry.second)});
    }
    return assignments;
  }

  std::map<std::string, Uuid> ids_;
  std::map<const Consumer*, SyncGroup> syncs_;  // that are to be sent
};

}  // namespace jangada::server::groups::testing
