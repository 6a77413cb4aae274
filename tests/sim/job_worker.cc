#include "tests/sim/job_worker.h"

#include <utility>

#include "server/broker/queue_broker.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

using server::AcknowledgeType;
using server::QueueBroker;
using server::QueueWorkerRef;

constexpr int64_t kJobWatchUs = 300 * kMs;
constexpr int64_t kLongJobUs = 8 * kSecond;
constexpr int64_t kRenewEveryUs = kSimLockMs * kMs / 3;

}  // namespace

JobWorker::JobWorker(ClientContext& context, Cluster& cluster, QueueWatch& watch, Random random)
    : context_(context),
      cluster_(cluster),
      watch_(watch),
      plan_(context.swarm.queues),
      random_(random),
      routes_(context, Random(random_.Next())),
      member_("worker-" + std::to_string(context.recorder.NewProcess())) {}

template <class T>
void JobWorker::Ask(const server::TopicPartition& where, AtLeader<T> ask, Done<T> done) {
  const auto at_node = [this, where, ask = std::move(ask)](SimNode& node,
                                                           Callback<Result<T>> reply) {
    QueueWatch::Arrival arrival{context_.world.now_us()};
    const auto topic = node.broker().metadata()->FindTopic(where.topic);
    if (topic != nullptr && where.partition < std::ssize(topic->partitions)) {
      const GroupId group = topic->partitions[static_cast<size_t>(where.partition)].group;
      if (server::Replica* replica = node.FindReplica(group)) arrival.term = replica->status().term;
      if (const server::Partition* partition = node.FindPartition(group)) {
        arrival.is_at_leader = cluster_.LeaderOf(group) == node.id();
        arrival.log_start_offset = partition->core().state().log_start_offset();
      }
    }
    ask(node.broker().queues(), arrival, std::move(reply));
  };
  routes_.Call<T>(
      Target::Leader(where),
      [this, at_node](NodeId to, Done<T> answered) {
        context_.client_network.AskNode<T>(
            to, context_.swarm.transactions.call_timeout_us + kJobWatchUs, at_node,
            std::move(answered), /*outlives_caller=*/true);
      },
      std::move(done));
}

void JobWorker::Think() {
  const auto most_us = static_cast<uint64_t>(is_calm_ ? 20 * kMs : 2 * plan_.think_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this] {
    const auto topic = cluster_.Metadata()->FindTopic(plan_.jobs().name);
    if (topic == nullptr) return Think();
    const auto partition = static_cast<int32_t>(random_.Below(topic->partitions.size()));
    Acquire({kSimQueue, member_, {topic->name, partition}, stream_});
  });
}

void JobWorker::Acquire(const QueueWorkerRef& worker) {
  using Acquired = server::AcquiredRecords;
  const server::AcquireRecords request{.worker = worker,
                                       .max_records = static_cast<int64_t>(random_.Between(1, 20)),
                                       .is_exact = random_.Chance(1, 2),
                                       .max_bytes = random_.Chance(1, 4) ? size_t{1} : 1 << 20};
  Ask<Acquired>(
      worker.where,
      [this, request](QueueBroker& queues, auto arrival, Callback<Result<Acquired>> reply) {
        watch_.progress().OnAcquiring(request.worker.where.partition);
        queues.Acquire(request, [this, where = request.worker.where, arrival,
                                 reply = std::move(reply)](Result<Acquired> acquired) mutable {
          watch_.progress().OnAcquireEnded(where.partition, arrival.at_us);
          if (acquired.ok()) watch_.OnAcquired(where, arrival, *acquired);
          reply(std::move(acquired));
        });
      },
      [this, worker](const Result<Acquired>& acquired) {
        if (!acquired.ok()) return context_.world.After(50 * kMs, [this] { Think(); });
        if (acquired->ranges.empty()) return Watch(worker);
        for (const server::AcquiredRange& range : acquired->ranges) Begin(worker, range);
        Think();
      });
}

void JobWorker::Watch(const QueueWorkerRef& worker) {
  Ask<bool>(
      worker.where,
      [worker](QueueBroker& queues, auto, Callback<Result<bool>> reply) {
        queues.Watch({worker, kJobWatchUs}, std::move(reply));
      },
      [this, worker](const Result<bool>& has_jobs) {
        has_jobs.ok() && *has_jobs ? Acquire(worker) : Think();
      });
}

void JobWorker::Begin(const QueueWorkerRef& worker, const server::AcquiredRange& range) {
  for (int64_t first = range.offsets.first; first < range.offsets.end;) {
    const QueueWatch::Kind kind = watch_.KindOf(worker.where.partition, first);
    const auto left = static_cast<uint64_t>(range.offsets.end - first);
    const int64_t limit = first + static_cast<int64_t>(random_.Between(1, left));
    int64_t end = first + 1;
    while (end < limit && watch_.KindOf(worker.where.partition, end) == kind) ++end;
    Work({worker,
          {{std::exchange(first, end), end}, range.delivery_count},
          kind,
          context_.world.now_us()});
  }
}

void JobWorker::Work(const Task& task) {
  if (is_calm_) return Settle(task);
  if (task.kind == QueueWatch::Kind::kLong) {
    return context_.world.After(kRenewEveryUs, [this, task] { Settle(task); });
  }
  if (random_.Chance(1, 16)) return;
  auto work_us = static_cast<int64_t>(random_.Below(20 * kMs));
  if (random_.Chance(1, 6)) work_us += kSimLockMs * kMs - 15 * kMs;
  context_.world.After(work_us, [this, task] { Settle(task); });
}

server::Acknowledgement JobWorker::Decide(const Task& task) {
  server::Acknowledgement one{task.range.offsets, AcknowledgeType::kAccept};
  if (stream_ != 0) one.delivery_count = task.range.delivery_count;
  if (task.kind == QueueWatch::Kind::kAlwaysFails) {
    one.type = AcknowledgeType::kRelease;
    one.reason = "it always fails";
  } else if (is_calm_) {
    return one;
  } else if (task.kind == QueueWatch::Kind::kLong) {
    if (context_.world.now_us() - task.began_us < kLongJobUs) one.type = AcknowledgeType::kRenew;
  } else if (random_.Chance(1, 2)) {
    one.type = OneOf<AcknowledgeType>(
        {AcknowledgeType::kRelease, AcknowledgeType::kRelease, AcknowledgeType::kReject,
         AcknowledgeType::kRenew, AcknowledgeType::kReturn},
        random_);
    const bool may_delay =
        one.type == AcknowledgeType::kRelease || one.type == AcknowledgeType::kReturn;
    if (may_delay && random_.Chance(1, 2)) one.delay_ms = random_.Below(6'000);
  }
  return one;
}

void JobWorker::Settle(const Task& task) {
  using Answer = server::Acknowledged;
  const server::Acknowledgement one = Decide(task);
  const bool leaves = !is_calm_ && task.kind == QueueWatch::Kind::kOrdinary &&
                      random_.Chance(1, stream_ == 0 ? 30 : 300);
  const server::AcknowledgeRecords request{task.worker, {one}, leaves};
  watch_.OnAcknowledging(request);
  Ask<Answer>(
      task.worker.where,
      [this, request](QueueBroker& queues, auto arrival, Callback<Result<Answer>> reply) {
        for (const server::Acknowledgement& sent : request.acknowledgements) {
          if (sent.type != server::AcknowledgeType::kAccept) continue;
          watch_.progress().OnAccepting(request.worker.where.partition, sent.offsets);
        }
        queues.Acknowledge(request, [this, request, arrival,
                                     reply = std::move(reply)](Result<Answer> answer) mutable {
          if (answer.ok()) watch_.OnAcknowledged(request, arrival, *answer);
          reply(std::move(answer));
        });
      },
      [this, task, renews = one.type == AcknowledgeType::kRenew](const Result<Answer>& answer) {
        const bool is_long = task.kind == QueueWatch::Kind::kLong;
        if (is_long && answer.ok() && !answer->not_held.empty()) return;
        const bool goes_on = answer.ok() ? renews : (is_long && renews) || random_.Chance(1, 2);
        if (goes_on || random_.Chance(1, 20)) Work(task);
      });
}

}  // namespace jangada::sim
