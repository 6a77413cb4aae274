#include "server/backup/maintenance/named_chunks.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace jangada::server::backup {
namespace {

class Walk : public std::enable_shared_from_this<Walk> {
 public:
  Walk(const Context& context, std::vector<bucket::RemoteLogPtr> logs, int64_t start,
       NamedChunks named, Callback<Result<NamedChunks>> done)
      : context_(context),
        logs_(std::move(logs)),
        start_(start),
        named_(std::move(named)),
        done_(std::move(done)) {}

  void Continue() {
    while (!logs_.empty()) {
      const std::vector<bucket::Extent>& extents = logs_.back()->extents;
      const auto next = std::ranges::upper_bound(extents, offset_, {}, &bucket::Extent::end_offset);
      if (next == extents.end()) {
        logs_.pop_back();
        offset_ = start_;
      } else if (!next->is_page()) {
        Take(*next);
      } else {
        return context_.bucket.reader().FindChunk(
            logs_.back(), offset_, nullptr, context_.executor,
            [self = shared_from_this(), page = *next](const auto& found) {
              self->OnFound(page, found);
            });
      }
    }
    done_(std::move(named_));
  }

 private:
  void Take(const bucket::Extent& chunk) {
    named_.chunks[chunk.id] = chunk;
    offset_ = chunk.end_offset;
  }

  void OnFound(const bucket::Extent& page, const Result<std::optional<bucket::Extent>>& found) {
    if (!found.ok() && found.error().code != ErrorCode::kDataCorrupt) return done_(found.error());
    if (!found.ok()) {
      named_.version.reset();
      named_.damage = found.error().message;
    }
    Take((found.ok() ? *found : std::nullopt).value_or(page));
    Continue();
  }

  const Context& context_;
  std::vector<bucket::RemoteLogPtr> logs_;
  const int64_t start_;
  int64_t offset_ = start_;
  NamedChunks named_;
  Callback<Result<NamedChunks>> done_;
};

}  // namespace

void FindNamedChunks(const Context& context, const std::string& folder, uint32_t generation,
                     const PartitionPoint& partition, Callback<Result<NamedChunks>> done) {
  if (!partition.chunks) return done(NamedChunks());
  const bucket::BucketState& state = *partition.chunks;
  std::vector<bucket::RemoteLogPtr> logs{
      std::make_shared<const bucket::RemoteLog>(bucket::RemoteLog{folder, state.index().extents})};
  if (const std::optional<bucket::ChunkIndex>& rewrite = state.rewrite()) {
    logs.push_back(
        std::make_shared<const bucket::RemoteLog>(bucket::RemoteLog{folder, rewrite->extents}));
  }
  NamedChunks named{.version = bucket::IndexVersion(generation, partition.term, state.serial())};
  std::make_shared<Walk>(context, std::move(logs), partition.log_start_offset, std::move(named),
                         std::move(done))
      ->Continue();
}

}  // namespace jangada::server::backup
