#include "server/backup/maintenance/missing_chunks.h"

#include <utility>

#include "base/for_each.h"
#include "base/steps.h"
#include "server/backup/maintenance/named_chunks.h"

namespace jangada::server::backup {
namespace {

void DropObsoleteOfPartition(const Context& context, const RestorePoint& newest,
                             MissingChunks& missing, Callback<Status> done) {
  if (newest.image.FindTopicOfGroup(missing.group) == nullptr) missing.chunks.clear();  // purged
  const auto partition = newest.partitions.find(missing.group);
  if (missing.chunks.empty() || partition == newest.partitions.end()) return done({});
  FindNamedChunks(context, missing.folder, newest.query.generation, partition->second,
                  [&missing, done = std::move(done)](const Result<NamedChunks>& named) mutable {
                    if (!named.ok()) return done(named.error());
                    std::erase_if(missing.chunks, [&named](const auto& chunk) {
                      return named->IsDead(chunk.first);
                    });
                    done({});
                  });
}

}  // namespace

void DropObsoleteChunks(const Context& context, const PointPtr& walked,
                        std::vector<MissingChunks>& missing, Callback<Status> done) {
  if (missing.empty()) return done({});
  Steps<PointPtr>()
      .Then([&context, walked](PointPtr& newest, const Next& next) {
        const PointQuery query{.backup = walked->query.backup,
                               .generation = walked->query.generation,
                               .until_ms = context.NowMs() + ClusterClock::kFarMs};
        LoadPoint(context, query, [&newest, walked, next](const Result<PointPtr>& point) {
          // A damaged backup may fall back to an older image, which proves nothing.
          const bool is_damaged =
              point.ok() ? (*point)->image_ms < walked->image_ms : IsDamage(point.error());
          is_damaged ? next.SkipRest() : next.Into(newest)(point);
        });
      })
      .Then([&context, &missing](const PointPtr& newest, const Next& next) {
        const auto drop = [&context, &missing, newest](size_t i, Callback<Status> dropped) {
          DropObsoleteOfPartition(context, *newest, missing[i], std::move(dropped));
        };
        ForEach(context.executor, missing.size(), 1, drop, next);
      })
      .Run(std::move(done));
}

}  // namespace jangada::server::backup
