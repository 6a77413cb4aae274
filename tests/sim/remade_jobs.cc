#include "tests/sim/remade_jobs.h"

#include <algorithm>
#include <utility>

#include "server/broker/queue_broker.h"
#include "storage/record_batch/records.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr const char* kRemadeQueue = "remade";
constexpr int64_t kRemadeJobs = 3;  // of a batch

}  // namespace

RemadeJobs::RemadeJobs(ClientContext& context, Cluster& cluster, Random random)
    : context_(context),
      cluster_(cluster),
      random_(random),
      routes_(context, Random(random_.Next())),
      where_{std::string(kChurnPrefix) + "jobs", 0} {}

template <class T>
void RemadeJobs::AskAnyNode(std::function<void(server::Broker&, Callback<Result<T>>)> ask) {
  context_.client_network.Ask<T>(OneOf(cluster_.ids(), random_), 10 * kSecond, std::move(ask),
                                 [this](const Result<T>&) { StepLater(); });
}

void RemadeJobs::StepLater() {
  context_.world.After(static_cast<int64_t>(random_.Between(100 * kMs, 900 * kMs)),
                       [this] { Step(); });
}

/// No call is sure to have had its effect, so each step begins with a look at the cluster.
void RemadeJobs::Step() {
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  const auto topic = metadata->FindTopic(where_.topic);
  if (topic == nullptr) {
    if (is_finished_) return;
    server::CreateTopic request;
    request.name = where_.topic;
    request.partitions = 1;
    request.replication_factor = std::min(context_.swarm.nodes, 3);
    return AskAnyNode<Uuid>([request](server::Broker& broker, Callback<Result<Uuid>> reply) {
      broker.CreateTopic(request, std::move(reply));
    });
  }
  if (std::exchange(topic_id_, topic->id) != topic->id) {
    if (!delivered_.empty()) context_.reached.Count(Rare::kQueueTopicRemade);
    has_written_ = has_accepted_former_ = holds_jobs_ = false;
  }
  const auto queue = server::FindQueue(*metadata, kRemadeQueue);
  if (queue == nullptr || !queue->topics.contains(server::KeyOf(*topic))) return Bind();
  if (!has_written_ && !is_finished_) return Write();
  if (!has_accepted_former_ && !is_finished_) return AcceptFormerJobs();
  if (is_calm_ || !holds_jobs_ || random_.Chance(7, 8)) return Acquire();
  AskAnyNode<Unit>([name = where_.topic](server::Broker& broker, Callback<Result<Unit>> reply) {
    broker.DeleteTopic(name, AsUnit(std::move(reply)));
  });
}

void RemadeJobs::Bind() {
  using Answer = server::QueueAssignment;
  const server::QueueHeartbeat request{.queue = kRemadeQueue,
                                       .topics = std::vector{where_.topic},
                                       .start_ms = server::kEarliestOffset};
  AskAnyNode<Answer>([request](server::Broker& broker, Callback<Result<Answer>> reply) {
    broker.queues().Heartbeat(
        request, [reply = std::move(reply)](Answer answer) mutable { reply(std::move(answer)); });
  });
}

void RemadeJobs::Write() {
  storage::BatchBuilder builder(Compression::kNone);
  for (int64_t i = 0; i < kRemadeJobs; ++i) {
    storage::Record job{.timestamp_ms = context_.NowMs()};
    job.value = std::to_string(context_.recorder.NewValue());
    sent_.insert(*job.value);
    builder.Add(job);
  }
  const server::ProduceRequest request{.where = where_,
                                       .batch = builder.Build().value(),
                                       .timeout_us = context_.swarm.transactions.call_timeout_us};
  routes_.Ask<server::ProduceResult>(
      Target::Leader(where_),
      [request](server::Broker& broker, Callback<Result<server::ProduceResult>> reply) {
        broker.Produce(request, std::move(reply));
      },
      [this](const Result<server::ProduceResult>& written) {
        has_written_ = written.ok();
        StepLater();
      });
}

void RemadeJobs::AcceptFormerJobs() {
  const server::AcknowledgeRecords request{{kRemadeQueue, "worker", where_, 1},
                                           {{{0, kRemadeJobs}}}};
  routes_.Ask<server::Acknowledged>(
      Target::Leader(where_),
      [request](server::Broker& broker, Callback<Result<server::Acknowledged>> reply) {
        broker.queues().Acknowledge(request, std::move(reply));
      },
      [this](const Result<server::Acknowledged>& answer) {
        has_accepted_former_ = answer.ok();
        StepLater();
      });
}

void RemadeJobs::Acquire() {
  using Acquired = Result<server::AcquiredRecords>;
  const server::AcquireRecords request{{kRemadeQueue, "worker", where_, 1}, kRemadeJobs};
  routes_.Ask<server::AcquiredRecords>(
      Target::Leader(where_),
      [this, request](server::Broker& broker, Callback<Acquired> reply) {
        broker.queues().Acquire(request,
                                [this, reply = std::move(reply)](Acquired acquired) mutable {
                                  if (acquired.ok()) OnAcquired(*acquired);
                                  reply(std::move(acquired));
                                });
      },
      [this](const Acquired&) { StepLater(); });
}

void RemadeJobs::OnAcquired(const server::AcquiredRecords& acquired) {
  for (const server::FetchedBatch& batch : acquired.batches) {
    const auto jobs = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
    for (const server::AcquiredRange& range : acquired.ranges) {
      for (const storage::Record& job : jobs) {
        if (range.offsets.Within({job.offset, job.offset + 1}).empty()) continue;
        holds_jobs_ = true;
        if (!delivered_.insert(job.value.value_or("")).second || range.delivery_count == 1)
          continue;
        context_.judge.Fail("remade-job", "offset " + std::to_string(job.offset) + " of " +
                                              where_.topic +
                                              " has lost deliveries that no worker got");
      }
    }
  }
}

}  // namespace jangada::sim
