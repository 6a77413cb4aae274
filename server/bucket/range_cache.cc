#include "server/bucket/range_cache.h"

#include "server/bucket/block.h"
#include "server/bucket/envelope.h"

namespace jangada::server::bucket {
namespace {

constexpr size_t kMaxWaitingReaders = 20'000;
constexpr size_t kSlotBytes = 512;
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

void RangeCache::ReadBlock(const std::string& key, const Footer::Block& block, Done done) {
  if (!done && !has_room()) return;
  auto decode = [key, crc = block.crc](const Bytes& bytes, Result<Range>* range) {
    std::optional<std::vector<raft::Entry>> entries = DecodeBlock(bytes, crc);
    *range = entries ? Result<Range>(Range{{}, *std::move(entries)}) : DamagedObject(key);
  };
  Read({key, block.position}, block.bytes, std::move(decode), std::move(done));
}

void RangeCache::Read(Name name, int64_t size, Decoder decode, Done done) {
  auto found = slots_.find(name);
  if (found != slots_.end() && found->second.range != nullptr) {
    by_use_.splice(by_use_.end(), by_use_, found->second.used);
    if (done) done(found->second.range);
    return;
  }
  if (done && waiting_ >= kMaxWaitingReaders) {
    return done(Error{ErrorCode::kUnavailable, "too many readers wait for the bucket; try again"});
  }
  if (found == slots_.end()) {
    found = slots_.emplace(name, Slot{.size = size, .decode = std::move(decode)}).first;
    queue_.push_back(std::move(name));
  }
  if (done) {
    found->second.waiting.push_back(std::move(done));
    ++waiting_;
  }
  DownloadNext();
}

void RangeCache::DownloadNext() {
  while (!queue_.empty() && downloading_bytes_ <= max_bytes_ / 4) {
    const Name name = std::move(queue_.front());
    queue_.pop_front();
    const int64_t size = slots_.at(name).size;
    downloading_bytes_ += static_cast<size_t>(size);
    store_.Get({name.first, storage::ByteRange{name.second, size}}, executor_,
               [this, name](const Result<Bytes>& bytes) { OnDownloaded(name, bytes); });
  }
}

void RangeCache::OnDownloaded(const Name& name, const Result<Bytes>& bytes) {
  if (!bytes.ok()) return OnDecoded(name, ErrorOfRead(name.first, bytes.error()));
  auto decode = [decode = std::move(slots_.at(name).decode), bytes = *bytes]() mutable {
    Result<Range> range = Range();
    decode(bytes, &range);
    return range;
  };
  RunAside(workers_, CallerKeyOf("bucket"), executor_, std::move(decode),
           [this, name](Result<Range> decoded) { OnDecoded(name, std::move(decoded)); });
}

void RangeCache::OnDecoded(const Name& name, Result<Range> decoded) {
  Slot& slot = slots_.at(name);
  std::vector<Done> waiting = std::move(slot.waiting);
  waiting_ -= waiting.size();
  const auto size = static_cast<size_t>(slot.size);
  downloading_bytes_ -= size;
  const Result<RangePtr> range =
      decoded.ok() ? Result<RangePtr>(std::make_shared<Range>(*std::move(decoded)))
                   : decoded.error();
  if (range.ok()) {
    slot.range = *range;
    const size_t entries = slot.range->entries.capacity();
    slot.bytes = kSlotBytes +
                 (entries == 0 ? kFooterExpansion * size : size + (entries * sizeof(raft::Entry)));
    slot.used = by_use_.insert(by_use_.end(), name);
    bytes_ += slot.bytes;
  } else {
    slots_.erase(name);
  }
  while (bytes_ > max_bytes_ - (max_bytes_ / 4) && by_use_.size() > 1) {
    bytes_ -= slots_.extract(by_use_.front()).mapped().bytes;
    by_use_.pop_front();
  }
  DownloadNext();
  for (Done& done : waiting) done(range);
}

}  // namespace jangada::server::bucket
