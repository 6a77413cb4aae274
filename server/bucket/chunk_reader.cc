#include "server/bucket/chunk_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/posted_to.h"
#include "server/bucket/block.h"
#include "server/bucket/envelope.h"
#include "server/bucket/keys.h"

namespace jangada::server::bucket {
namespace {

constexpr size_t kBlocksAhead = 3;
constexpr int64_t kAnyTime = std::numeric_limits<int64_t>::min();

RemoteRecords RecordsFrom(const std::vector<raft::Entry>& block, const Footer& footer,
                          int64_t offset, size_t max_bytes) {
  RemoteRecords records;
  size_t bytes = 0;
  for (auto entry = std::ranges::upper_bound(block, offset, {}, EndOf); entry != block.end();
       ++entry) {
    bytes += entry->size();
    if (bytes > max_bytes && !records.entries.empty()) break;
    records.entries.push_back(*entry);
  }
  if (records.entries.empty()) return records;
  for (const storage::AbortedTransaction& one : footer.aborted) {
    if (one.marker_offset >= offset && one.first_offset < EndOf(records.entries.back())) {
      records.aborted.push_back(one);
    }
  }
  return records;
}

/// A page that named itself would be searched for ever.
bool HasOnlyLowerChildren(const Footer& footer, int32_t level) {
  return std::ranges::all_of(footer.page, [level](const Extent& one) { return one.level < level; });
}

}  // namespace

struct ChunkReader::Search {
  RemoteLogPtr log;
  int64_t offset = 0;
  Predicate wanted;
  Found done;
};

void ChunkReader::FindChunk(RemoteLogPtr log, int64_t offset, Predicate wanted, Executor& reply_to,
                            Found done) {
  auto search = std::make_unique<Search>(
      Search{std::move(log), offset, std::move(wanted), PostedTo(reply_to, std::move(done))});
  executor_.Post([this, search = std::move(search)]() mutable {
    const RemoteLogPtr searched = search->log;
    Descend(std::move(search), searched->extents);
  });
}

/// A page may satisfy the predicate only for a chunk before the offset; then the search goes on.
void ChunkReader::Descend(std::unique_ptr<Search> search, const std::vector<Extent>& extents) {
  const RemoteLogPtr log = search->log;
  for (const Extent& extent : extents) {
    if (extent.end_offset <= search->offset) continue;
    if (search->wanted && !search->wanted(extent)) {
      search->offset = extent.end_offset;
      continue;
    }
    if (!extent.is_page()) return search->done(std::optional(extent));
    const std::string key = ChunkKey(log->folder, extent.id);
    auto on_page = [this, key, level = extent.level,
                    search = std::move(search)](const Result<RangeCache::RangePtr>& page) mutable {
      if (!page.ok()) return search->done(page.error());
      if (!HasOnlyLowerChildren((*page)->footer, level)) return search->done(DamagedObject(key));
      Descend(std::move(search), (*page)->footer.page);
    };
    return cache_.ReadFooter(key, extent, std::move(on_page));
  }
  if (&extents == &log->extents) return search->done(std::optional<Extent>());
  Descend(std::move(search), log->extents);
}

void ChunkReader::FindCut(RemoteLogPtr log, int64_t offset, Executor& reply_to,
                          Callback<Result<IndexCut>> done) {
  executor_.Post(
      [this, log = std::move(log), offset, done = PostedTo(reply_to, std::move(done))]() mutable {
        DescendToCut(log, log->extents, offset, {}, std::move(done));
      });
}

void ChunkReader::DescendToCut(const RemoteLogPtr& log, const std::vector<Extent>& extents,
                               int64_t offset, IndexCut cut, Callback<Result<IndexCut>> done) {
  const auto removed = std::ranges::find_if(
      extents, [offset](const Extent& one) { return one.end_offset > offset; });
  if (removed == extents.end()) {
    return done(DamagedObject(ChunkKey(log->folder, cut.first_removed.id)));
  }
  for (auto kept = extents.begin(); kept != removed; ++kept) {
    // A page still names the chunks that another one has replaced.
    if (cut.kept.empty() || kept->end_offset > cut.kept.back().end_offset)
      cut.kept.push_back(*kept);
  }
  cut.first_removed = *removed;
  if (!removed->is_page()) return done(std::move(cut));
  const std::string key = ChunkKey(log->folder, removed->id);
  auto on_page = [this, log, offset, key, cut = std::move(cut),
                  done = std::move(done)](const Result<RangeCache::RangePtr>& page) mutable {
    if (!page.ok() && page.error().code != ErrorCode::kDataCorrupt) return done(page.error());
    if (page.ok() && HasOnlyLowerChildren((*page)->footer, cut.first_removed.level)) {
      return DescendToCut(log, (*page)->footer.page, offset, std::move(cut), std::move(done));
    }
    cut.damage = page.ok() ? DamagedObject(key) : page.error();
    done(std::move(cut));
  };
  cache_.ReadFooter(key, *removed, std::move(on_page));
}

void ChunkReader::FindBlock(const RemoteLogPtr& log, int64_t offset, int64_t timestamp_ms,
                            Placed done) {
  auto on_found = [this, log, offset, timestamp_ms,
                   done = std::move(done)](const Result<std::optional<Extent>>& found) mutable {
    if (!found.ok()) return done(found.error());
    const std::optional<Extent>& chunk = *found;
    if (!chunk) return done(std::optional<Place>());
    auto on_footer = [this, log, offset, timestamp_ms, chunk = *chunk,
                      done = std::move(done)](const Result<RangeCache::RangePtr>& read) mutable {
      if (!read.ok()) return done(read.error());
      const std::vector<Footer::Block>& blocks = (*read)->footer.blocks;
      for (size_t i = 0; i < blocks.size(); ++i) {
        if (blocks[i].end_offset <= offset || blocks[i].max_timestamp_ms < timestamp_ms) continue;
        return done(std::optional(Place{chunk, *read, i}));
      }
      FindBlock(log, chunk.end_offset, timestamp_ms, std::move(done));
    };
    cache_.ReadFooter(ChunkKey(log->folder, chunk->id), *chunk, std::move(on_footer));
  };
  const auto is_late = [timestamp_ms](const Extent& one) {
    return one.max_timestamp_ms >= timestamp_ms;
  };
  Descend(std::make_unique<Search>(Search{log, offset, is_late, std::move(on_found)}),
          log->extents);
}

void ChunkReader::SeekTime(RemoteLogPtr log, int64_t offset, int64_t timestamp_ms,
                           Executor& reply_to, Callback<Result<std::optional<int64_t>>> done) {
  auto on_placed = [offset, done = PostedTo(reply_to, std::move(done))](
                       const Result<std::optional<Place>>& found) mutable {
    if (!found.ok()) return done(found.error());
    const std::optional<Place>& place = *found;
    if (!place) return done(std::optional<int64_t>());
    const int64_t first = place->block == 0
                              ? place->chunk.base_offset
                              : place->footer->footer.blocks[place->block - 1].end_offset;
    done(std::optional(std::max(offset, first)));
  };
  executor_.Post([this, log = std::move(log), offset, timestamp_ms,
                  on_placed = std::move(on_placed)]() mutable {
    FindBlock(log, offset, timestamp_ms, std::move(on_placed));
  });
}

void ChunkReader::Read(RemoteLogPtr log, int64_t offset, size_t max_bytes, int64_t wait_us,
                       Executor& reply_to, Callback<Result<RemoteRecords>> done) {
  struct Answer {
    Callback<Result<RemoteRecords>> done;  // empty once it is given
    Executor::TimerId timer = 0;
  };
  auto answer = std::make_shared<Answer>(Answer{PostedTo(reply_to, std::move(done))});
  executor_.Post([this, log = std::move(log), offset, max_bytes, wait_us, answer] {
    const auto give = [this, answer](Result<RemoteRecords> records) {
      executor_.Cancel(answer->timer);
      if (answer->done) std::exchange(answer->done, nullptr)(std::move(records));
    };
    ReadAt(log, offset, max_bytes, give);
    if (!answer->done || wait_us == kNoDeadline) return;
    const auto time_up = [give] { give(RemoteRecords{.is_pending = true}); };
    if (wait_us == 0) return time_up();
    answer->timer = executor_.After(wait_us, time_up);
  });
}

void ChunkReader::ReadAt(const RemoteLogPtr& log, int64_t offset, size_t max_bytes,
                         Callback<Result<RemoteRecords>> done) {
  auto on_placed = [this, log, offset, max_bytes,
                    done = std::move(done)](const Result<std::optional<Place>>& found) mutable {
    if (!found.ok()) return done(found.error());
    const std::optional<Place>& place = *found;
    if (!place) return done(RemoteRecords());
    const std::vector<Footer::Block>& blocks = place->footer->footer.blocks;
    auto on_block = [footer = place->footer, offset, max_bytes,
                     done = std::move(done)](const Result<RangeCache::RangePtr>& block) mutable {
      if (!block.ok()) return done(block.error());
      done(RecordsFrom((*block)->entries, footer->footer, offset, max_bytes));
    };
    cache_.ReadBlock(ChunkKey(log->folder, place->chunk.id), blocks[place->block],
                     std::move(on_block));
    // A search asks for single batches, and does not go on.
    if (max_bytes > 1) ReadAhead(log, *place, kBlocksAhead);
  };
  FindBlock(log, offset, kAnyTime, std::move(on_placed));
}

void ChunkReader::ReadAhead(const RemoteLogPtr& log, const Place& place, size_t blocks) {
  if (blocks == 0 || !cache_.has_room()) return;
  FindBlock(log, place.footer->footer.blocks[place.block].end_offset, kAnyTime,
            [this, log, blocks](const Result<std::optional<Place>>& found) {
              const std::optional<Place> next = found.ok() ? *found : std::nullopt;
              if (!next) return;
              cache_.ReadBlock(ChunkKey(log->folder, next->chunk.id),
                               next->footer->footer.blocks[next->block], nullptr);
              ReadAhead(log, *next, blocks - 1);
            });
}

}  // namespace jangada::server::bucket
