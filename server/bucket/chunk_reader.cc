#include "server/bucket/chunk_reader.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "base/posted_to.h"
#include "server/bucket/block.h"
#include "server/bucket/envelope.h"
#include "server/bucket/keys.h"

namespace jangada::server::bucket {
namespace {

/// Blocks that are read ahead share a request until it has this size.
constexpr size_t kDownloadBytes = 3'500'000;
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

struct ChunkReader::Request {
  RemoteLogPtr log;
  int64_t offset = 0;
  size_t max_bytes = 0;
  RemoteReader reader;
  Callback<Result<RemoteRecords>> done;  // empty once it is answered
  Executor::TimerId timer = 0;
  bool has_waited = false;
  size_t blocks_in_download = 1;  // of those that are read ahead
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
                       Executor& reply_to, Callback<Result<RemoteRecords>> done,
                       RemoteReader reader) {
  auto request = std::make_shared<Request>(Request{
      std::move(log), offset, max_bytes, std::move(reader), PostedTo(reply_to, std::move(done))});
  executor_.Post([this, request, wait_us] {
    FindBlock(request->log, request->offset, kAnyTime,
              [this, request](const Result<std::optional<Place>>& found) {
                if (!found.ok()) return Answer(*request, found.error());
                const std::optional<Place>& place = *found;
                place ? ReadBlock(request, *place) : Answer(*request, RemoteRecords());
              });
    request->has_waited = static_cast<bool>(request->done);
    if (!request->done || wait_us == kNoDeadline) return;
    const auto time_up = [this, request] { Answer(*request, RemoteRecords{.is_pending = true}); };
    if (wait_us == 0) return time_up();
    request->timer = executor_.After(wait_us, time_up);
  });
}

void ChunkReader::ReadBlock(const RequestPtr& request, const Place& place) {
  const std::string key = ChunkKey(request->log->folder, place.chunk.id);
  if (quotas::DownloadGate* const gate = request->reader.gate.get()) {
    const auto bytes = static_cast<size_t>(place.listed().bytes);
    if (!cache_.MustDownload(key, place.listed())) {
      gate->NoteShared(bytes);
    } else if (!gate->AdmitNeeded(bytes, executor_.NowUs())) {
      return Answer(*request, RemoteRecords{.is_pending = true, .is_deferred = true});
    }
  }
  cache_.ReadBlock(
      key, place.listed(), [this, request, place](const Result<RangeCache::RangePtr>& block) {
        block.ok() ? OnBlock(request, place, **block) : Answer(*request, block.error());
      });
}

void ChunkReader::OnBlock(const RequestPtr& request, const Place& place,
                          const RangeCache::Range& block) {
  // The block stays unread for the request that follows this one.
  const CancellationToken* const abandoned = request->reader.abandoned.get();
  if (!request->done || (abandoned != nullptr && abandoned->cancelled())) {
    return Answer(*request, RemoteRecords{.is_pending = true});
  }
  const std::string& folder = request->log->folder;
  RemoteRecords records =
      RecordsFrom(block.entries, place.footer->footer, request->offset, request->max_bytes);
  const int64_t end = records.entries.empty() ? request->offset : EndOf(records.entries.back());
  const bool finishes = records.entries.empty() || end == EndOf(block.entries.back());
  const size_t ahead = read_ahead_.BlocksAfter(
      {folder, request->offset, end, finishes, request->has_waited}, executor_.NowUs());
  cache_.SetUnread(ChunkKey(folder, place.chunk.id), place.listed(), ahead > 0 && !finishes);
  Answer(*request, std::move(records));
  request->blocks_in_download = (ahead + 1) / 2;
  // A search asks for single batches, and soon ends.
  if (request->max_bytes > 1) ReadAhead(request, place, ahead);
}

void ChunkReader::ReadAhead(const RequestPtr& request, const Place& after, size_t blocks) {
  if (blocks == 0 || !cache_.HasRoomAhead()) return;
  auto on_found = [this, request, blocks](const Result<std::optional<Place>>& found) {
    const std::optional<Place> next = found.ok() ? *found : std::nullopt;
    if (!next) return;
    const std::string key = ChunkKey(request->log->folder, next->chunk.id);
    const std::span<const Footer::Block> rest =
        std::span(next->footer->footer.blocks).subspan(next->block);
    size_t count = 0;
    size_t bytes = 0;
    while (count < std::min(rest.size(), request->blocks_in_download) && bytes < kDownloadBytes &&
           cache_.MustDownload(key, rest[count])) {
      bytes += static_cast<size_t>(rest[count++].bytes);
    }
    if (count > 0) {
      quotas::DownloadGate* const gate = request->reader.gate.get();
      if (gate != nullptr && !gate->AdmitAhead(bytes, executor_.NowUs())) return;
      cache_.ReadAhead(key, rest.first(count));
    }
    ReadAhead(request, *next, blocks - 1);
  };
  FindBlock(request->log, after.listed().end_offset, kAnyTime, std::move(on_found));
}

void ChunkReader::Answer(Request& request, Result<RemoteRecords> records) {
  executor_.Cancel(request.timer);
  if (request.done) std::exchange(request.done, nullptr)(std::move(records));
}

}  // namespace jangada::server::bucket
