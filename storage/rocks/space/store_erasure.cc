#include "storage/rocks/space/store_erasure.h"

#include <set>
#include <utility>
#include <vector>

namespace jangada::storage {
namespace {

struct Erasure {
  const RocksDb& db;
  SpaceReclaimer* tables;
  Callback<Status> done;
  std::vector<Replaced> replaced = {};
  Status outcome = {};
};

void End(Erasure erasure) {
  if (erasure.outcome.ok()) erasure.outcome = DeleteReplaced(erasure.db, erasure.replaced);
  erasure.done(std::move(erasure.outcome));
}

void EraseTables(Erasure erasure) {
  SpaceReclaimer* const tables = erasure.tables;
  if (tables == nullptr) return End(std::move(erasure));
  tables->executor().Post([tables, erasure = std::move(erasure)]() mutable {
    const std::vector<Replaced> replaced = erasure.replaced;
    tables->eraser().Erase(replaced, [erasure = std::move(erasure)](Status status) mutable {
      if (erasure.outcome.ok()) erasure.outcome = std::move(status);
      End(std::move(erasure));
    });
  });
}

void EraseSegments(SegmentEraser& eraser, Erasure erasure, Result<std::vector<Replaced>> replaced) {
  if (!replaced.ok()) return erasure.done(replaced.error());
  erasure.replaced = *std::move(replaced);
  std::set<uint64_t> segments;
  for (const Replaced& one : erasure.replaced) {
    segments.insert(one.segments.begin(), one.segments.end());
  }
  eraser.Erase(std::move(segments), [erasure = std::move(erasure)](Status status) mutable {
    erasure.outcome = std::move(status);
    EraseTables(std::move(erasure));
  });
}

}  // namespace

void EraseDeletedRecords(const RocksDb& db, LogSyncer& writer, SegmentReclaimer& segments,
                         SpaceReclaimer* tables, Callback<Status> done) {
  writer.Run([&writer, &segments, erasure = Erasure{db, tables, std::move(done)}]() mutable {
    segments.executor().Post(
        [&segments, erasure = std::move(erasure), replaced = writer.CloseReplaced()]() mutable {
          EraseSegments(segments.eraser(), std::move(erasure), std::move(replaced));
        });
  });
}

}  // namespace jangada::storage
