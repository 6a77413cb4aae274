#include "tests/sim/queue_workload.h"

#include <algorithm>
#include <utility>

#include "server/broker/queue_broker.h"
#include "storage/record_batch/records.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr int64_t kQueueLookAgainUs = 200 * kMs;

}  // namespace

QueueWorkload::QueueWorkload(ClientContext& context, Cluster& cluster)
    : context_(context),
      cluster_(cluster),
      plan_(context.swarm.queues),
      random_(context.world.Stream(0x6a6f6273)),
      routes_(context, Random(random_.Next())),
      watch_(context, cluster),
      feeder_(context, cluster, watch_, Random(random_.Next())),
      remade_(context, cluster, Random(random_.Next())) {}

void QueueWorkload::Start() {
  if (!plan_.IsOn()) return;
  feeder_.Start();
  if (plan_.remakes) remade_.Start();
  for (int i = 0; i < plan_.workers; ++i) {
    workers_.push_back(
        std::make_unique<JobWorker>(context_, cluster_, watch_, Random(random_.Next())));
    workers_.back()->Start();
  }
}

void QueueWorkload::Settle() {
  accepted_when_settled_ = watch_.acceptances();
  watch_.progress().Calm();
  feeder_.Calm();
  remade_.Calm();
  for (const auto& worker : workers_) worker->Calm();
}

void QueueWorkload::AddProgressCounters(std::vector<ProgressCounter>* counters) const {
  if (!plan_.IsOn()) return;
  const auto needs = [this](const server::TopicPartition& where) {
    return where.topic == plan_.jobs().name || where.topic == plan_.letters().name ||
           where.topic == server::kGroupsTopic;
  };
  counters->push_back(
      {"the queue", needs, [this] { return static_cast<int64_t>(watch_.acceptances()); }});
}

void QueueWorkload::Finish() {
  feeder_.Finish();
  remade_.Finish();
}

void QueueWorkload::BeginEnd() {
  if (!plan_.IsOn()) return;
  why_not_ended_ = "the jobs cannot be read";
  jobs_.resize(cluster_.Metadata()->FindTopic(plan_.jobs().name)->partitions.size());
  ReadJobs(0);
}

void QueueWorkload::Read(const server::TopicPartition& where, int64_t offset, Records* records,
                         const std::function<void()>& then) {
  const auto go_on = [this, where, records, then](int64_t from) {
    context_.world.After(from < 0 ? kQueueLookAgainUs : 0,
                         [this, where, from, records, then] { Read(where, from, records, then); });
  };
  if (offset < 0) {
    records->clear();
    return routes_.Ask<server::ListedOffset>(
        Target::Leader(where),
        [where](server::Broker& broker, Callback<Result<server::ListedOffset>> reply) {
          broker.ListOffset(where, server::kEarliestOffset, std::move(reply));
        },
        [go_on](const auto& listed) { go_on(listed.ok() ? listed->offset : -1); });
  }
  routes_.Ask<server::FetchResult>(
      Target::Leader(where),
      [where, offset](server::Broker& broker, Callback<Result<server::FetchResult>> reply) {
        broker.Fetch({.where = where, .offset = offset}, std::move(reply));
      },
      [offset, records, then, go_on](const Result<server::FetchResult>& fetched) {
        if (!fetched.ok()) return go_on(-1);
        for (const server::FetchedBatch& batch : fetched->batches) {
          Records decoded = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
          std::erase_if(decoded, [offset](const auto& record) { return record.offset < offset; });
          std::ranges::move(decoded, std::back_inserter(*records));
        }
        const int64_t next = records->empty() ? offset : records->back().offset + 1;
        next < fetched->high_watermark ? go_on(next) : then();
      });
}

void QueueWorkload::ReadJobs(size_t partition) {
  if (partition == jobs_.size()) return AwaitRest();
  Read({plan_.jobs().name, static_cast<int32_t>(partition)}, -1, &jobs_[partition],
       [this, partition] { ReadJobs(partition + 1); });
}

void QueueWorkload::AwaitRest() {
  context_.client_network.Ask<server::QueueSurvey>(
      OneOf(cluster_.ids(), random_), 10 * kSecond,
      [](server::Broker& broker, Callback<Result<server::QueueSurvey>> reply) {
        broker.queues().Survey(kSimQueue,
                               [reply = std::move(reply)](server::QueueSurvey survey) mutable {
                                 reply(std::move(survey));
                               });
      },
      [this](const Result<server::QueueSurvey>& survey) {
        why_not_ended_ = survey.ok() ? WhyNotAtRest(survey->backlogs) : survey.error().message;
        if (!why_not_ended_.empty()) {
          return context_.world.After(kQueueLookAgainUs, [this] { AwaitRest(); });
        }
        why_not_ended_ = "the dead letters cannot be read";
        Read({plan_.letters().name, 0}, -1, &letters_, [this] { AwaitRemadeJobs(); });
      });
}

std::string QueueWorkload::WhyNotAtRest(const std::vector<server::QueueBacklog>& backlogs) const {
  if (backlogs.size() != jobs_.size()) return "not all partitions have the queue open";
  for (const server::QueueBacklog& backlog : backlogs) {
    const Records& jobs = jobs_[static_cast<size_t>(backlog.partition)];
    const auto far = std::ranges::count_if(jobs, [&](auto& job) { return watch_.IsFar(job); });
    const bool is_trimmed = std::ssize(jobs) < backlog.end_offset;
    const bool adds_up =
        is_trimmed || backlog.accepted_total + backlog.dead + far == backlog.end_offset;
    if (backlog.delayed == far && backlog.unfinished() == far && adds_up) continue;
    std::string why = "partition " + std::to_string(backlog.partition);
    for (const auto& [name, count] : {std::pair{"jobs", backlog.end_offset},
                                      {"due after the run", far},
                                      {"delayed", backlog.delayed},
                                      {"waiting", backlog.waiting},
                                      {"in flight", backlog.in_flight},
                                      {"dying", backlog.dying},
                                      {"dead", backlog.dead},
                                      {"accepted", backlog.accepted_total}}) {
      why += ", " + std::to_string(count) + " " + name;
    }
    return why + "; " + backlog.stall_detail;
  }
  return "";
}

void QueueWorkload::AwaitRemadeJobs() {
  if (cluster_.Metadata()->FindTopic(remade_.where().topic) == nullptr) return Judge();
  why_not_ended_ = "a job of the topic that was created again has reached no worker";
  Read(remade_.where(), -1, &remade_jobs_, [this] {
    const auto waits = [this](const auto& record) { return remade_.IsUndeliveredJob(record); };
    if (std::ranges::none_of(remade_jobs_, waits)) return Judge();
    context_.world.After(kQueueLookAgainUs, [this] { AwaitRemadeJobs(); });
  });
}

void QueueWorkload::Judge() {
  for (const storage::Record& letter : letters_) watch_.AddLetter(letter);
  for (size_t partition = 0; partition < jobs_.size(); ++partition) {
    for (const storage::Record& job : jobs_[partition]) {
      watch_.JudgeJob({plan_.jobs().name, static_cast<int32_t>(partition)}, job);
    }
  }
  why_not_ended_.clear();
}

}  // namespace jangada::sim
