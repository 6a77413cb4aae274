#include "server/bucket/range_cache.h"

#include "server/bucket/block.h"
#include "server/bucket/envelope.h"

namespace jangada::server::bucket {
namespace {

constexpr size_t kMaxWaitingReaders = 20'000;
constexpr size_t kSlotBytes = 512;
/// The reader of a block that is unread for so long has probably gone.
constexpr int64_t kUnreadUs = 30'000'000;
/// Of a decoded footer, for each of its encoded bytes.
constexpr size_t kFooterExpansion = 4;

}  // namespace

void RangeCache::ReadFooter(const std::string& key, const Extent& extent, Done done) {
  auto decode = [key, extent](const Bytes& bytes, Result<Range>* range) {
    Result<Footer> footer = DecodeFooter(bytes.view(), extent, key);
    *range = footer.ok() ? Result<Range>(Range{*std::move(footer), {}}) : footer.error();
  };
  Read({key, extent.footer_at}, extent.footer_bytes, std::move(decode), std::move(done));
}

RangeCache::Decoder RangeCache::DecoderOf(const std::string& key, const Footer::Block& block) {
  return [key, crc = block.crc](const Bytes& bytes, Result<Range>* range) {
    std::optional<std::vector<raft::Entry>> entries = DecodeBlock(bytes, crc);
    *range = entries ? Result<Range>(Range{{}, *std::move(entries)}) : DamagedObject(key);
  };
}

void RangeCache::ReadBlock(const std::string& key, const Footer::Block& block, Done done) {
  Read({key, block.position}, block.bytes, DecoderOf(key, block), std::move(done));
}

void RangeCache::ReadAhead(const std::string& key, std::span<const Footer::Block> blocks) {
  Download& download = queue_.emplace_back();
  for (const Footer::Block& block : blocks) {
    slots_.emplace(download.emplace_back(key, block.position),
                   Slot{.size = block.bytes, .decode = DecoderOf(key, block)});
  }
  DownloadNext();
}

void RangeCache::SetUnread(const std::string& key, const Footer::Block& block, bool is_unread) {
  const auto found = slots_.find({key, block.position});
  if (found != slots_.end() && found->second.range != nullptr) Use(found->second, is_unread);
}

bool RangeCache::MustDownload(const std::string& key, const Footer::Block& block) const {
  const Name name{key, block.position};
  return !slots_.contains(name) && failed_.Check(name, executor_.NowUs()).ok();
}

bool RangeCache::HasRoomAhead() {
  while (!unread_.empty() && slots_.at(unread_.front()).used_us + kUnreadUs < executor_.NowUs()) {
    Use(slots_.at(unread_.front()), /*is_unread=*/false);
  }
  // The rest of the cache is for the blocks that readers ask for themselves.
  return queue_.empty() && unread_bytes_ + downloading_bytes_ < max_bytes_ / 4;
}

void RangeCache::Read(Name name, int64_t size, Decoder decode, Done done) {
  auto found = slots_.find(name);
  if (found != slots_.end() && found->second.range != nullptr) {
    Use(found->second, found->second.is_unread);
    return done(found->second.range);
  }
  if (waiting_ >= kMaxWaitingReaders) {
    return done(Error{ErrorCode::kUnavailable, "too many readers wait for the bucket; try again"});
  }
  if (found == slots_.end()) {
    const Status may_try = failed_.Check(name, executor_.NowUs());
    if (!may_try.ok()) return done(may_try.error());
    found = slots_.emplace(name, Slot{.size = size, .decode = std::move(decode)}).first;
    queue_.push_back({std::move(name)});
  }
  found->second.waiting.push_back(std::move(done));
  ++waiting_;
  DownloadNext();
}

void RangeCache::DownloadNext() {
  while (!queue_.empty() && downloading_bytes_ <= max_bytes_ / 4) {
    const Download download = std::move(queue_.front());
    queue_.pop_front();
    const auto& [key, position] = download.front();
    const int64_t size = download.back().second + slots_.at(download.back()).size - position;
    downloading_bytes_ += static_cast<size_t>(size);
    store_.Get({key, storage::ByteRange{position, size}}, executor_,
               [this, download](const Result<Bytes>& bytes) { OnDownloaded(download, bytes); });
  }
}

void RangeCache::OnDownloaded(const Download& download, const Result<Bytes>& bytes) {
  for (const Name& name : download) {
    if (!bytes.ok()) {
      OnDecoded(name, ErrorOfRead(name.first, bytes.error()));
      continue;
    }
    Slot& slot = slots_.at(name);
    const Bytes part = bytes->Slice(static_cast<size_t>(name.second - download.front().second),
                                    static_cast<size_t>(slot.size));
    // A part is copied, or it would keep its neighbours in memory when they are evicted.
    auto decode = [decode = std::move(slot.decode), part, is_part = download.size() > 1]() mutable {
      Result<Range> range = Range();
      decode(is_part ? Bytes(part.ToString()) : part, &range);
      return range;
    };
    RunAside(workers_, CallerKeyOf("bucket"), executor_, std::move(decode),
             [this, name](Result<Range> decoded) { OnDecoded(name, std::move(decoded)); });
  }
}

void RangeCache::OnDecoded(const Name& name, Result<Range> decoded) {
  Slot& slot = slots_.at(name);
  std::vector<Done> waiting = std::move(slot.waiting);
  waiting_ -= waiting.size();
  downloading_bytes_ -= static_cast<size_t>(slot.size);
  const Result<RangePtr> range =
      decoded.ok() ? Result<RangePtr>(std::make_shared<Range>(*std::move(decoded)))
                   : decoded.error();
  if (range.ok()) {
    failed_.NoteSuccess(name);
    Keep(name, *range);
  } else {
    failed_.NoteFailure(name, range.error(), executor_.NowUs());
    slots_.erase(name);
  }
  DownloadNext();
  for (Done& done : waiting) done(range);
}

void RangeCache::Keep(const Name& name, RangePtr range) {
  Slot& slot = slots_.at(name);
  const auto size = static_cast<size_t>(slot.size);
  const size_t entries = range->entries.capacity();
  const bool is_block = entries > 0;
  slot.range = std::move(range);
  slot.bytes =
      kSlotBytes + (is_block ? size + (entries * sizeof(raft::Entry)) : kFooterExpansion * size);
  // First, so that it stays even if it is larger than the cache.
  while (bytes_ > 0 && bytes_ + slot.bytes > max_bytes_ - (max_bytes_ / 4)) Evict();
  bytes_ += slot.bytes;
  slot.used = read_.insert(read_.end(), name);
  Use(slot, /*is_unread=*/is_block);
}

void RangeCache::Use(Slot& slot, bool is_unread) {
  if (slot.is_unread) unread_bytes_ -= slot.bytes;
  if (is_unread) unread_bytes_ += slot.bytes;
  std::list<Name>& list = is_unread ? unread_ : read_;
  list.splice(list.end(), slot.is_unread ? unread_ : read_, slot.used);
  slot.is_unread = is_unread;
  slot.used_us = executor_.NowUs();
}

/// Footers are among the ranges that were read, and every read needs one: they keep a sixteenth.
void RangeCache::Evict() {
  const bool takes_unread = !unread_.empty() && bytes_ - unread_bytes_ <= max_bytes_ / 16;
  std::list<Name>& list = takes_unread ? unread_ : read_;
  const size_t bytes = slots_.extract(list.front()).mapped().bytes;
  list.pop_front();
  bytes_ -= bytes;
  if (takes_unread) unread_bytes_ -= bytes;
}

}  // namespace jangada::server::bucket
