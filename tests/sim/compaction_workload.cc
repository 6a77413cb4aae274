#include "tests/sim/compaction_workload.h"

#include <utility>

#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

constexpr uint64_t kAskForPassUs = 12'000'000;

}  // namespace

CompactionWorkload::CompactionWorkload(ClientContext& context, Cluster& cluster)
    : context_(context),
      cluster_(cluster),
      plan_(context.swarm.compaction),
      random_(context.world.Stream(0x636c65616e)),
      routes_(context, Random(random_.Next())),
      watch_(context, cluster) {}

void CompactionWorkload::Start() {
  if (!plan_.IsOn()) return;
  using Kind = KeyedWriter::Kind;
  std::vector<Kind> kinds = {Kind::kPlain, Kind::kIdempotent};
  kinds.insert(kinds.end(), plan_.transactional_writers, Kind::kTransactional);
  for (const Kind kind : kinds) {
    writers_.push_back(
        std::make_unique<KeyedWriter>(context_, watch_, kind, Random(random_.Next())));
    writers_.back()->Start();
  }
  readers_.push_back(std::make_unique<KeyedReader>(context_, watch_, Random(random_.Next())));
  readers_.back()->Start();
  AskForPassLater();
}

void CompactionWorkload::AskForPassLater() {
  context_.world.After(static_cast<int64_t>(random_.Below(kAskForPassUs)), [this] {
    if (finished_) return;
    AskForPass(OneOf(plan_.Partitions(), random_));
    AskForPassLater();
  });
}

void CompactionWorkload::AskForPass(const server::TopicPartition& where) {
  const auto topic = cluster_.Metadata()->FindTopic(where.topic);
  if (topic != nullptr &&
      server::AwaitsCompaction(*topic)) {  // it was made before the upgrade's end
    return routes_.Ask<Unit>(
        Target::Leader(where),
        [where](server::Broker& broker, Callback<Result<Unit>> reply) {
          broker.StartCompaction(where.topic, AsUnit(std::move(reply)));
        },
        [](const Result<Unit>&) {});
  }
  routes_.Ask<int64_t>(
      Target::Leader(where),
      [where](server::Broker& broker, Callback<Result<int64_t>> reply) {
        broker.Compact(where, std::move(reply));
      },
      [](const Result<int64_t>&) {});
}

void CompactionWorkload::Settle() {
  for (const auto& writer : writers_) acknowledged_when_settled_.push_back(writer->acknowledged());
}

std::string CompactionWorkload::WhoIsNotServed() const {
  for (size_t i = 0; i < writers_.size(); ++i) {
    if (writers_[i]->acknowledged() > acknowledged_when_settled_[i]) continue;
    return "writer " + std::to_string(i) + " was told last: " + writers_[i]->last_error();
  }
  return "";
}

void CompactionWorkload::Finish() {
  finished_ = true;
  for (const auto& writer : writers_) writer->Finish();
}

std::string CompactionWorkload::WhyNotClean() {
  for (const server::TopicPartition& where : plan_.Partitions()) {
    const std::string why = watch_.WhyNotClean(where);
    if (why.empty()) continue;
    const CompactedLog& log = watch_.Of(where);
    const bool comes_unasked =
        plan_.topic().configs.contains("max.compaction.lag.ms") && log.points().clean_point > 0;
    if (log.points().clean_point < log.end() && !comes_unasked) AskForPass(where);
    return why;
  }
  return "";
}

void CompactionWorkload::BeginEnd() {
  ended_ = !plan_.IsOn();
  if (ended_) return;
  readers_.back()->Finish();
  readers_.push_back(std::make_unique<KeyedReader>(context_, watch_, Random(random_.Next())));
  readers_.back()->ReadToTheEnd([this] { ended_ = true; });
}

}  // namespace jangada::sim
