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
    Acquire({kSimQueue, member_, {topic->name, partition}});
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
        queues.Acquire(request, [this, where = request.worker.where, arrival,
                                 reply = std::move(reply)](Result<Acquired> acquired) mutable {
          if (acquired.ok()) watch_.OnAcquired(where, arrival, *acquired);
          reply(std::move(acquired));
        });
      },
      [this, worker](const Result<Acquired>& acquired) {
        if (!acquired.ok()) return context_.world.After(50 * kMs, [this] { Think(); });
        if (acquired->ranges.empty()) return Watch(worker);
        for (const server::AcquiredRange& range : acquired->ranges) {
          for (int64_t first = range.offsets.first; first < range.offsets.end;) {
            const auto left = static_cast<uint64_t>(range.offsets.end - first);
            const int64_t end = first + static_cast<int64_t>(random_.Between(1, left));
            Work(worker, {std::exchange(first, end), end});
          }
        }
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

void JobWorker::Work(const QueueWorkerRef& worker, server::OffsetRange offsets) {
  if (is_calm_) return Settle(worker, offsets);
  if (random_.Chance(1, 16)) return;
  auto work_us = static_cast<int64_t>(random_.Below(20 * kMs));
  if (random_.Chance(1, 6)) work_us += kSimLockMs * kMs - 15 * kMs;
  context_.world.After(work_us, [this, worker, offsets] { Settle(worker, offsets); });
}

void JobWorker::Settle(const QueueWorkerRef& worker, server::OffsetRange offsets) {
  using Answer = server::Acknowledged;
  server::Acknowledgement one{offsets, AcknowledgeType::kAccept};
  if (!is_calm_ && random_.Chance(1, 2)) {
    one.type = OneOf<AcknowledgeType>(
        {AcknowledgeType::kRelease, AcknowledgeType::kRelease, AcknowledgeType::kReject,
         AcknowledgeType::kRenew, AcknowledgeType::kReturn},
        random_);
  }
  if (one.type == AcknowledgeType::kRelease && random_.Chance(1, 2))
    one.delay_ms = random_.Below(6'000);
  const server::AcknowledgeRecords request{worker, {one}, !is_calm_ && random_.Chance(1, 30)};
  watch_.OnAcknowledging(request);
  Ask<Answer>(
      worker.where,
      [this, request](QueueBroker& queues, auto arrival, Callback<Result<Answer>> reply) {
        queues.Acknowledge(request, [this, request, arrival,
                                     reply = std::move(reply)](Result<Answer> answer) mutable {
          if (answer.ok()) watch_.OnAcknowledged(request, arrival, *answer);
          reply(std::move(answer));
        });
      },
      [this, worker, one](const Result<Answer>& answer) {
        const bool goes_on =
            answer.ok() ? one.type == AcknowledgeType::kRenew : random_.Chance(1, 2);
        if (goes_on || random_.Chance(1, 20)) Work(worker, one.offsets);
      });
}

}  // namespace jangada::sim
