#include "server/broker/local_queues.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <utility>

#include "base/invalid.h"
#include "server/broker/group_broker.h"
#include "server/broker/partition_access.h"

namespace jangada::server {
namespace {

constexpr int64_t kLettersTimeoutUs = 5'000'000;

Status CheckHeartbeat(QueueHeartbeat& request) {
  TRY(CheckQueueName(request.queue));
  if (request.member.size() > kMaxQueueMemberBytes || request.epoch < QueueHeartbeat::kLeaves) {
    return Invalid("a worker's id has at most 256 bytes, and its epoch is -1 or more");
  }
  request.client_id.resize(std::min(request.client_id.size(), kMaxQueueMemberBytes));
  if (!request.topics) return {};
  std::vector<std::string>& topics = *request.topics;
  std::ranges::sort(topics);
  topics.erase(std::unique(topics.begin(), topics.end()), topics.end());
  if (topics.size() > kMaxTopicsOfQueue) return Invalid("a queue reads 100 topics at most");
  for (const std::string& topic : topics) TRY(CheckTopicName(topic));
  return {};
}

/// A partition whose leader has just changed may be told of twice.
QueueSurvey JoinSurveys(std::vector<QueueSurvey> parts, bool sums) {
  QueueSurvey all;
  for (QueueSurvey& part : parts) {
    std::ranges::move(part.backlogs, std::back_inserter(all.backlogs));
    if (!part.members.empty()) all.members = std::move(part.members);
    for (const auto& [queue, count] : part.member_counts) {
      all.member_counts[queue] = std::max(all.member_counts[queue], count);
    }
  }
  if (sums) {
    all.backlogs = SumByTopic(std::move(all.backlogs));
    return all;
  }
  const auto place = [](const QueueBacklog& one) { return std::tie(one.topic, one.partition); };
  std::ranges::sort(all.backlogs, {}, place);
  const auto repeated = std::ranges::unique(all.backlogs, {}, place);
  all.backlogs.erase(repeated.begin(), repeated.end());
  return all;
}

/// The topics of the queues that are not the same in `other`.
void AddChangedTopics(const QueueSet* queues, const ClusterMetadata& other,
                      std::set<GroupId>& keys) {
  if (queues == nullptr) return;
  for (const auto& [name, queue] : queues->by_name) {
    if (FindQueue(other, name) == queue) continue;
    for (const auto& [key, binding] : queue->topics) keys.insert(key);
  }
}

}  // namespace

LocalQueues::LocalQueues(QueueRouter::Context context)
    : router_(std::move(context), std::bind_front(&LocalQueues::Answer, this)) {}

void LocalQueues::OnMetadata(const ClusterMetadata& before, const ClusterMetadata& now) {
  if (before.queues == now.queues) return;
  std::set<GroupId> keys;
  AddChangedTopics(before.queues.get(), now, keys);
  AddChangedTopics(now.queues.get(), before, keys);
  for (const GroupId key : keys) {
    const auto topic = now.FindTopicOfGroup(key);
    if (topic == nullptr) continue;
    for (const PartitionInfo& info : topic->partitions) {
      ShardReplicas& host = replicas().HostOf(info.group);
      host.shard().Post([&host, group = info.group] {
        if (Partition* partition = host.FindPartition(group)) partition->queues().Follow();
      });
    }
  }
}

// ---- at a partition's leader ----

void LocalQueues::Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) {
  const TopicPartition where = request.worker.where;
  OnPartition(*broker().metadata(), replicas(), where, std::move(done),
              [request = std::move(request)](Partition& partition, auto reply) mutable {
                partition.queues().Acquire(std::move(request), std::move(reply));
              });
}

void LocalQueues::Watch(WatchQueue request, Callback<Result<bool>> done) {
  const TopicPartition where = request.worker.where;
  OnPartition(*broker().metadata(), replicas(), where, std::move(done),
              [request = std::move(request)](Partition& partition, auto reply) mutable {
                partition.queues().Watch(std::move(request), std::move(reply));
              });
}

void LocalQueues::Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done) {
  const TopicPartition where = request.worker.where;
  OnPartition(*broker().metadata(), replicas(), where, std::move(done),
              [request = std::move(request)](Partition& partition, auto reply) {
                partition.queues().Acknowledge(request, std::move(reply));
              });
}

void LocalQueues::AppendLetters(queue_calls::Letters letters, Callback<Result<QueueOutcome>> done) {
  ShardReplicas& host = replicas().HostOf(letters.target);
  host.shard().Post([&host, letters = std::move(letters), done = std::move(done)]() mutable {
    Partition* partition = host.FindPartition(letters.target);
    if (partition == nullptr || partition->in_trash()) {
      return done(Error{ErrorCode::kNotLeader, "the letters' partition is not led by that node"});
    }
    partition->AppendDeadLetters(
        {.batch = std::move(letters.batch), .timeout_us = kLettersTimeoutUs},
        [done = std::move(done)](const Result<ProduceResult>& produced) mutable {
          produced.ok() ? done(QueueOutcome()) : done(produced.error());
        });
  });
}

// ---- at any node ----

void LocalQueues::Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done) {
  if (const Status valid = CheckHeartbeat(request); !valid.ok()) {
    return done({GroupError::kInvalidRequest, valid.error().message});
  }
  const std::string queue = request.queue;
  broker().groups().FindCoordinator(
      queue, [this, request = std::move(request),
              done = std::move(done)](const FoundCoordinator& found) mutable {
        if (found.error != GroupError::kNone) return done({found.error});
        router_.Ask(found.node, std::move(request),
                    [done = std::move(done)](const Result<Bytes>& answer) mutable {
                      done(queue_calls::AssignmentIn(answer));
                    });
      });
}

void LocalQueues::SurveyHere(std::string queue, Callback<QueueSurvey> done) {
  if (broker().metadata()->queues == nullptr) return done({});
  const auto ask = [this, queue](ShardReplicas& host) {
    QueueSurvey survey{.backlogs = host.QueueBacklogs(queue)};
    if (queue.empty()) survey.backlogs = SumByTopic(std::move(survey.backlogs));
    if (&host.shard() == &router_.home()) coordinator_.AddMembers(queue, survey);
    return survey;
  };
  replicas().AskAllShards<QueueSurvey>(
      ask, [sums = queue.empty(), done = std::move(done)](std::vector<QueueSurvey> parts) mutable {
        done(JoinSurveys(std::move(parts), sums));
      });
}

void LocalQueues::Survey(std::string queue, Callback<QueueSurvey> done) {
  if (broker().metadata()->queues == nullptr) return done({});
  const std::vector<NodeId> nodes = broker().LiveNodes();
  auto replies = Gather<QueueSurvey>(nodes.size(), [sums = queue.empty(), done = std::move(done)](
                                                       std::vector<QueueSurvey> parts) mutable {
    done(JoinSurveys(std::move(parts), sums));
  });
  for (size_t i = 0; i < nodes.size(); ++i) {
    router_.Ask(nodes[i], queue_calls::SurveyQuestion{queue},
                [reply = std::move(replies[i])](const Result<Bytes>& answer) mutable {
                  reply(queue_calls::SurveyIn(answer));
                });
  }
}

void LocalQueues::CheckIsEmpty(const std::string& queue, Callback<Status> done) {
  if (!IsQueue(*broker().metadata(), queue)) return done({});
  Survey(queue, [queue, done = std::move(done)](const QueueSurvey& survey) mutable {
    if (!survey.member_counts.contains(queue)) {
      return done(Error{
          ErrorCode::kUnavailable,
          "the coordinator of queue '" + queue +
              "' does not answer, or has just moved and does not know its workers yet; try again"});
    }
    if (survey.members.empty()) {
      const auto owes_letters = [](const QueueBacklog& one) { return one.dying > 0; };
      return done(std::ranges::any_of(survey.backlogs, owes_letters) ? LettersAreOwed() : Status());
    }
    done(Error{ErrorCode::kFailedPrecondition,
               "queue '" + queue +
                   "' has workers; stop them first. One that was killed is listed " +
                   "for share.session.timeout.ms"});
  });
}

void LocalQueues::Change(QueueChange change, Callback<Status> done) {
  if (const Status valid = CheckQueueName(change.name); !valid.ok()) {
    return done(valid);
  }
  const std::string name = change.name;
  const bool needs_no_workers = change.kind != QueueChange::Kind::kConfigure;
  auto submit = [this, change = std::move(change),
                 done = std::move(done)](const Status& allowed) mutable {
    if (!allowed.ok()) return done(allowed);
    router_.context().submit(request::AlterQueue{{}, std::move(change)}, std::move(done));
  };
  needs_no_workers ? CheckIsEmpty(name, std::move(submit)) : submit({});
}

void LocalQueues::Order(std::vector<QueueOrder> orders,
                        Callback<Result<std::vector<Result<QueueOutcome>>>> done) {
  if (orders.empty()) return done(std::vector<Result<QueueOutcome>>());
  const QueueOrder first = orders.front();
  auto carry = [this, orders = std::move(orders),
                done = std::move(done)](const Status& allowed) mutable {
    if (!allowed.ok()) return done(allowed.error());
    router_.OrderAll(std::move(orders), [done = std::move(done)](auto outcomes) mutable {
      done(std::move(outcomes));
    });
  };
  first.kind == QueueOrder::Kind::kReset ? CheckIsEmpty(first.queue, std::move(carry)) : carry({});
}

void LocalQueues::Pause(int64_t pause_us, Callback<> done) {
  Executor& home = router_.home();
  home.Post([&home, pause_us, done = std::move(done)]() mutable {
    home.After(pause_us, std::move(done));
  });
}

// ---- for other nodes, and for this one ----

void LocalQueues::AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply) {
  Result<queue_calls::Question> question = queue_calls::Decode(call);
  if (!question.ok()) return reply(question.error());
  Answer(*std::move(question), std::move(reply));
}

void LocalQueues::Answer(queue_calls::Question question, Callback<Result<Bytes>> reply) {
  auto encode = [reply = std::move(reply)](const auto& answer) mutable {
    reply(queue_calls::EncodeAnswer(answer));
  };
  if (auto* heartbeat = std::get_if<QueueHeartbeat>(&question)) {
    router_.home().Post(
        [this, request = std::move(*heartbeat), encode = std::move(encode)]() mutable {
          coordinator_.Heartbeat(std::move(request), std::move(encode));
        });
  } else if (const auto* survey = std::get_if<queue_calls::SurveyQuestion>(&question)) {
    SurveyHere(survey->queue, std::move(encode));
  } else if (const auto* order = std::get_if<QueueOrder>(&question)) {
    OnPartition<QueueOutcome>(*broker().metadata(), replicas(), order->where, std::move(encode),
                              [order = *order](Partition& partition, auto done) {
                                partition.queues().Execute(order, std::move(done));
                              });
  } else {
    AppendLetters(std::get<queue_calls::Letters>(std::move(question)), std::move(encode));
  }
}

}  // namespace jangada::server
