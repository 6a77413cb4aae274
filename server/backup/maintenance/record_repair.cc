#include "server/backup/maintenance/record_repair.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "base/for_each.h"
#include "server/bucket/block.h"

namespace jangada::server::backup {
namespace {

constexpr size_t kMostPartitions = 1'000;  // of one try
constexpr size_t kMostSearched =
    100'000;  // lost batches of a partition that one try frees to be given up
constexpr size_t kRepairReadBytes = 1 << 20;
/// Each try reads the heads of an hour's tails for each partition.
constexpr int64_t kLongestRecordPauseRounds = 120;

/// A damaged object only means that there is no copy.
Status UnlessDamage(const Error& error) { return IsDamage(error) ? Status() : Status(error); }

}  // namespace

RecordRepair::RecordRepair(const Context& context)
    : context_(context),
      backoff_(context.bucket.config().interval_ms * 1000,
               kLongestRecordPauseRounds * context.bucket.config().interval_ms * 1000) {}

storage::DamageTable& RecordRepair::damage() const {
  return context_.replicas.controller_host().context().store.damage();
}

void RecordRepair::Poll() {
  if (repairing_.is_set() || context_.bucket.ownership() != bucket::Ownership::kOwner) return;
  const size_t lost = damage().totals().lost;
  if (lost != std::exchange(lost_before_, lost)) {
    backoff_.Reset();
    try_at_us_ = 0;
  }
  if (lost == 0 || context_.executor.NowUs() < try_at_us_) return;
  const std::vector<storage::DamageTable::Loss> losses = damage().Losses(kMostPartitions);
  ForEach(
      context_.executor, losses.size(), 1,
      [this, losses](size_t i, Callback<Status> done) {
        RepairPartition(losses[i].group, std::move(done));
      },
      [this, hold = repairing_.Set()](const Status& status) {
        hold.Release();
        // A bucket that is away is tried in each round, so that the repair follows its return.
        if (status.ok()) try_at_us_ = context_.executor.NowUs() + backoff_.NextUs();
      });
}

void RecordRepair::RepairPartition(GroupId group, Callback<Status> done) {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  const auto topic = metadata->FindTopicOfGroup(group);
  if (topic == nullptr || topic->kind != TopicKind::kRecords) return done({});
  const PointQuery query{.backup = metadata->backup->id,
                         .generation = metadata->backup->generation,
                         .until_ms = context_.NowMs() + ClusterClock::kFarMs,
                         .locates = group};
  std::set<raft::Index> lost;
  for (const storage::DamagedEntry& entry : damage().Lost(group, 0, kMostSearched))
    lost.insert(entry.position.index);
  Steps<Search>({group})
      .Then([this, query](Search& search, const Next& next) {
        LoadPoint(context_, query, next.IntoIfFound(search.point));
      })
      .Then([this](Search& search, const Next& next) {
        const bool is_there = search.point && search.point->partitions.contains(search.group);
        is_there ? RepairNext(search, next) : next();
      })
      .Then([this, group, lost = std::move(lost)](const Next& next) {
        ShardReplicas& host = context_.replicas.HostOf(group);
        host.shard().Post([&host, group, lost] {
          if (Partition* partition = host.FindPartition(group)) partition->OnBucketSearched(lost);
        });
        next();
      })
      .Run(std::move(done));
}

void RecordRepair::RepairNext(Search& search, const Next& next) {
  const std::vector<storage::DamagedEntry> lost = damage().Lost(search.group, search.offset, 1);
  if (lost.empty() ||
      lost.front().base_offset >= search.point->partitions.at(search.group).backup->end_offset) {
    return next();
  }
  const int64_t end_offset = lost.front().end_offset;
  search.offset = std::max(search.offset, lost.front().base_offset);
  Steps<Copies>()
      .Then([this, &search](Copies& copies, const Next& read) { ReadCopies(search, copies, read); })
      .Then([this, &search, end_offset](Copies& copies, const Next& repaired) {
        search.offset =
            std::max({search.offset + 1, end_offset,
                      copies.batches.empty() ? 0 : bucket::EndOf(copies.batches.back())});
        ShardReplicas& host = context_.replicas.HostOf(search.group);
        host.shard().Post([&host, group = search.group, copies = std::move(copies),
                           done = PostedTo<Status>(context_.executor, repaired)]() mutable {
          Partition* partition = host.FindPartition(group);
          if (partition == nullptr) return done({});
          partition->RepairLost(std::move(copies.batches), copies.cleaned, std::move(done));
        });
      })
      .Run([this, &search, next](const Status& status) {
        status.ok() ? RepairNext(search, next) : next(status);
      });
}

void RecordRepair::ReadCopies(const Search& search, Copies& copies, const Next& next) {
  const RestorePoint& point = *search.point;
  const bucket::ChunkIndex& index = point.partitions.at(search.group).backup->chunks.index();
  if (search.offset < index.end_offset) {
    copies.cleaned = index.clean_point;
    const std::string folder =
        bucket::PartitionFolder(point.query.backup, point.image.FindTopicOfGroup(search.group)->id,
                                point.image.FindGroup(search.group)->partition);
    return context_.bucket.reader().Read(
        std::make_shared<const bucket::RemoteLog>(bucket::RemoteLog{folder, index.extents}),
        search.offset, kRepairReadBytes, bucket::ChunkReader::kNoDeadline, context_.executor,
        [&copies, next](Result<bucket::RemoteRecords> read) {
          if (!read.ok()) return next(UnlessDamage(read.error()));
          copies.batches = std::move(read->entries);
          next();
        });
  }
  const auto piece = std::ranges::find_if(point.pieces, [&search](const RestorePoint::Piece& one) {
    return one.base_offset <= search.offset && search.offset < one.end_offset;
  });
  if (piece == point.pieces.end()) return next();
  context_.store().Get({piece->place.key, piece->place.range}, context_.executor,
                       [&copies, next, crc = piece->place.crc](const Result<Bytes>& block) {
                         if (!block.ok()) return next(UnlessDamage(block.error()));
                         copies.batches =
                             bucket::DecodeBlock(*block, crc).value_or(std::vector<raft::Entry>());
                         next();
                       });
}

}  // namespace jangada::server::backup
