#include "tests/sim/mirror_workload.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/mirror_broker.h"
#include "storage/record_batch/thin.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr int kMirroringProcesses = 2;
constexpr const char* kOwnValue = "own";

/// Four offsets, of which the source's compaction may have removed two.
storage::ImportedBatch SourceBatch(int64_t offset, bool is_thinned, int64_t now_ms) {
  constexpr int32_t kOffsets = 4;
  storage::BatchBuilder builder;
  for (int32_t i = 0; i < kOffsets; ++i) {
    builder.Add({.timestamp_ms = now_ms, .value = std::to_string(offset + i)});
  }
  Bytes batch = builder.Build().value();
  if (is_thinned) {
    batch = storage::ThinBatch(batch.view(), std::vector{1, 3}, kOffsets).value().bytes;
  }
  auto imported = storage::ImportBatch(batch.view()).value().value_or(storage::ImportedBatch());
  imported.base_offset = offset;
  return imported;
}

}  // namespace

MirrorWorkload::MirrorWorkload(ClientContext& context, Cluster& cluster)
    : context_(context),
      cluster_(cluster),
      random_(context.world.Stream(0x6d6972726f72)),
      routes_(context, context.world.Stream(0x6d6972726f7273)),
      race_(context, cluster) {
  if (!context.swarm.mirrors) return;
  cluster.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        const auto topic = metadata.FindTopic(where_.topic);
        if (topic == nullptr) return;
        topic_id_ = topic->id;
        generation_ = topic->mirror.generation;
        if (topic->partitions.front().group == group && entry.type == raft::EntryType::kRecords) {
          OnCommitted(group, entry);
        }
      });
}

void MirrorWorkload::Start() {
  if (!context_.swarm.mirrors) return;
  race_.Start();
  ChangeRole();
  for (int i = 0; i < kMirroringProcesses; ++i) Import({.where = where_});
  Produce();
  Read();
}

void MirrorWorkload::Finish() {
  finishing_ = true;
  race_.Finish();
}

void MirrorWorkload::Later(int64_t most_us, Callback<> step) {
  if (!finishing_) context_.world.After(LogUniform(random_, most_us / 8, most_us), std::move(step));
}

void MirrorWorkload::ChangeRole() {
  using Kind = server::MirrorChange::Kind;
  const bool is_mirror = server::IsMirrorGeneration(generation_);
  const server::MirrorChange change{.kind = is_mirror ? Kind::kPromote : Kind::kDemote,
                                    .topic = where_.topic};
  context_.client_network.Ask<Unit>(
      OneOf(cluster_.ids(), random_), context_.swarm.transactions.call_timeout_us,
      [change](server::Broker& broker, Callback<Result<Unit>> reply) {
        broker.mirrors().Change(change, AsUnit(std::move(reply)));
      },
      [this](const Result<Unit>&) {
        Later(server::IsMirrorGeneration(generation_) ? 3 * kSecond : kSecond,
              [this] { ChangeRole(); });
      });
}

server::ImportRequest MirrorWorkload::NextImport(const server::MirrorView& copy) {
  server::ImportRequest request{.where = where_, .expected_end = copy.end_offset};
  const auto hole = [this] { return random_.Chance(1, 3) ? LogUniform(random_, 1, 1'000) : 0; };
  int64_t next = copy.end_offset;
  if (random_.Chance(1, 8)) {
    request.start_offset = next - std::min(next, hole());
  } else {
    for (uint64_t left = random_.Below(3); left > 0; --left) {
      request.batches.push_back(SourceBatch(next + hole(), random_.Chance(1, 3), context_.NowMs()));
      next = request.batches.back().base_offset + request.batches.back().offsets;
    }
    next += hole();
  }
  request.end_offset = next;
  return request;
}

void MirrorWorkload::Import(server::ImportRequest request) {
  request.topic_id = topic_id_;
  routes_.Ask<server::ImportResult>(
      Target::Leader(where_),
      [request](server::Broker& broker, auto reply) {
        broker.mirrors().Import(request, std::move(reply));
      },
      [this, request](const Result<server::ImportResult>& result) {
        if (result.ok()) OnImported(request, *result);
        Later(300 * kMs,
              [this, next = result.ok() ? NextImport(result->state) : request] { Import(next); });
      });
}

void MirrorWorkload::OnImported(const server::ImportRequest& request,
                                const server::ImportResult& result) {
  if (!result.accepted) return;
  context_.reached.Count(Rare::kImportAccepted);
  // After a promotion the start is the topic's own business.
  const bool is_mirror =
      result.state.generation == generation_ && server::IsMirrorGeneration(generation_);
  if (is_mirror && result.state.start_offset < request.start_offset) {
    context_.judge.Fail("mirror",
                        "the copy starts at " + std::to_string(result.state.start_offset) +
                            ", and its source at " + std::to_string(request.start_offset));
  }
}

void MirrorWorkload::Produce() {
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = context_.NowMs(), .value = kOwnValue});
  const server::ProduceRequest request{.where = where_,
                                       .batch = builder.Build().value(),
                                       .timeout_us = context_.swarm.transactions.call_timeout_us};
  routes_.Ask<server::ProduceResult>(
      Target::Leader(where_),
      [request](server::Broker& broker, auto reply) { broker.Produce(request, std::move(reply)); },
      [this](const auto&) { Later(300 * kMs, [this] { Produce(); }); });
}

void MirrorWorkload::Read() {
  constexpr int64_t kFarthestBack = 2'000;
  const int64_t end = std::min(context_.committed_end(where_), int64_t{1} << 40);
  const int64_t offset = end - std::min(end, LogUniform(random_, 1, kFarthestBack));
  const server::FetchRequest request{.where = where_, .offset = offset, .abandoned = nullptr};
  routes_.Ask<server::FetchResult>(
      Target::Leader(where_),
      [request](server::Broker& broker, auto reply) { broker.Fetch(request, std::move(reply)); },
      [this](const Result<server::FetchResult>& fetched) {
        Later(kSecond, [this] { Read(); });
        if (!fetched.ok()) return;
        for (const server::FetchedBatch& batch : fetched->batches) {
          if (storage::ReadBatchHeader(batch.bytes.view()).value().record_count > 0) continue;
          context_.judge.Fail("mirror", "a reader is given a batch without records at " +
                                            std::to_string(batch.base_offset));
        }
      });
}

void MirrorWorkload::OnCommitted(GroupId group, const raft::Entry& entry) {
  const std::string_view batch = entry.payload.view();
  const storage::BatchHeader header = storage::ReadBatchHeader(batch).value();
  if (header.control() || header.record_count == 0) return;
  const uint64_t generation = cluster_.checker().StateOf(group).mirror().last.generation;
  const auto records = storage::DecodeRecords(batch, entry.base_offset).value();
  for (const storage::Record& record : records) {
    const bool is_own = record.value == kOwnValue;
    if (is_own == server::IsMirrorGeneration(generation) ||
        (!is_own && record.value != std::to_string(record.offset))) {
      context_.judge.Fail("mirror", "the record '" + record.value.value_or("") + "' is at offset " +
                                        std::to_string(record.offset) + " in generation " +
                                        std::to_string(generation));
    }
  }
}

}  // namespace jangada::sim
