#include "storage/rocks/space/segment_eraser.h"

#include <rocksdb/write_batch.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "storage/disk/crash_points.h"
#include "storage/rocks/reply.h"

namespace jangada::storage {
namespace {

/// The reclaimer's rounds run in between.
constexpr size_t kSegmentsPerRound = 16;
/// A log that is trimmed while its rows are read fails one try.
constexpr int kMaxTries = 5;
constexpr uint64_t kPrefetchBytes = 1 << 20;
constexpr uint64_t kSmallFrameBytes = 64 << 10;

class RecordFinder final : public rocksdb::WriteBatch::Handler {
 public:
  explicit RecordFinder(uint32_t entries_family) : entries_family_(entries_family) {}

  rocksdb::Status PutCF(uint32_t family, const rocksdb::Slice& key,
                        const rocksdb::Slice& value) override {
    found_ |= family == entries_family_ && HoldsRecords(key.ToStringView(), value.ToStringView());
    return rocksdb::Status::OK();
  }
  rocksdb::Status DeleteCF(uint32_t, const rocksdb::Slice&) override { return {}; }
  rocksdb::Status DeleteRangeCF(uint32_t, const rocksdb::Slice&, const rocksdb::Slice&) override {
    return {};
  }
  bool found() const { return found_; }

 private:
  const uint32_t entries_family_;
  bool found_ = false;
};

/// Shorter where it cannot be read.
std::string ReadBytesOf(SegmentFiles& files, uint64_t segment, uint64_t offset, uint64_t size) {
  std::string bytes(size, '\0');
  const Result<size_t> read = files.Read(segment, offset, bytes);
  bytes.resize(read.ok() ? *read : 0);
  return bytes;
}

bool IsTrailerWithoutRecords(const RocksDb& db, const FrameHeader& header) {
  const uint64_t size = header.trailer_bytes();
  const std::string trailer =
      ReadBytesOf(*db.segments, header.segment, header.end().offset - size, size);
  if (trailer.size() != size || Crc32c(trailer) != header.trailer_crc) return false;
  RecordFinder finder(db.entries->GetID());
  return rocksdb::WriteBatch(trailer.substr(header.table_bytes())).Iterate(&finder).ok() &&
         !finder.found();
}

/// The headers, and the trailers without records, as far as the frames can be followed; ascending.
/// To zero them too would write most blocks of a segment a second time.
std::vector<SegmentRange> FindHarmless(const RocksDb& db, uint64_t segment, uint64_t length) {
  std::vector<SegmentRange> harmless;
  const auto add = [&](uint64_t begin, uint64_t end) {
    if (harmless.empty() || harmless.back().end != begin) harmless.push_back({segment, begin, end});
    harmless.back().end = end;
  };
  std::optional<uint64_t> salt;
  for (uint64_t at = 0, prefetched = 0; at < length;) {
    const auto header = DecodeFrameHeader(ReadBytesOf(*db.segments, segment, at, kFrameHeaderSize));
    if (!header || header->segment != segment || header->offset != at ||
        header->salt != salt.value_or(header->salt) || header->end().offset > length) {
      break;
    }
    salt = header->salt;
    if (header->size() <= kSmallFrameBytes && at >= prefetched) {
      db.segments->Prefetch(segment, at, 2 * kPrefetchBytes);
      prefetched = at + kPrefetchBytes;
    }
    add(at, at + kFrameHeaderSize);
    at = header->end().offset;
    if (IsTrailerWithoutRecords(db, *header)) add(at - header->trailer_bytes(), at);
  }
  return harmless;
}

}  // namespace

void SegmentEraser::Erase(std::set<uint64_t> replaced, Callback<Status> done) {
  CHECK(!busy());
  done_ = std::move(done);
  replaced_ = std::move(replaced);
  outcome_ = files_.RemoveSpares();  // first, or the next segment would be made of one
  context_.writer.Run([this] {
    Reply<Result<uint64_t>>(
        context_.executor, [this](const Result<uint64_t>& sealed) { OnSealed(sealed); },
        context_.writer.SealNewestSegment());
  });
}

void SegmentEraser::OnSealed(const Result<uint64_t>& sealed_below) {
  if (!sealed_below.ok()) return std::exchange(done_, {})(sealed_below.error());
  if (*sealed_below > 0) Note(census_.Survey(/*urgent=*/true));
  for (const auto& [number, segment] : census_.segments()) {
    if (number >= *sealed_below) break;
    const auto zeroed = ReadZeroed(context_.db, number);
    const bool was_left =
        replaced_.contains(number) || segment.move != SegmentCensus::Segment::Move::kNone;
    if (!zeroed.ok() || *zeroed != segment.contents() || was_left) {
      due_.push_back({.segment = number});
    }
  }
  Round();
}

void SegmentEraser::Round() {
  std::vector<Marked> marked;
  for (size_t left = std::min(due_.size(), kSegmentsPerRound); left > 0; --left) {
    const Due due = due_.front();
    due_.pop_front();
    if (std::optional<Marked> one = Mark(due)) marked.push_back(*std::move(one));
  }
  if (!marked.empty()) Note(Sweep(marked));
  if (due_.empty()) return std::exchange(done_, {})(outcome_);
  context_.executor.After(context_.db.segment_options.reclaim_every_us, [this] { Round(); });
}

std::optional<SegmentEraser::Marked> SegmentEraser::Mark(Due due) {
  const auto segment = census_.segments().find(due.segment);
  if (segment == census_.segments().end()) return std::nullopt;  // the reclaimer has removed it
  Result<std::vector<Extent>> live = census_.LiveExtents(due.segment);
  if (live.ok()) return Marked{due.segment, segment->second.contents(), *std::move(live)};
  if (++due.tries < kMaxTries) {
    due_.push_back(due);
  } else {
    Note(Error{live.error().code, "cannot tell what is live in " + files_.NameOf(due.segment) +
                                      ": " + live.error().message});
  }
  return std::nullopt;
}

Status SegmentEraser::Sweep(const std::vector<Marked>& marked) {
  if (!context_.space.CanWrite(context_.db.BufferedBytes())) {
    return Error{ErrorCode::kDiskFull, "the disk has no space to flush the store's rows"};
  }
  for (const Marked& one : marked) {
    if (one.live.empty()) TRY(DeleteDirectory(context_.db, one.segment));
  }
  ReachCrashPoint(kCrashBeforeFlush);
  TRY(FlushRows(context_.db));
  for (const Marked& one : marked) {
    ReachCrashPoint(kCrashBeforeSweep);
    if (!one.live.empty()) {
      Note(Zero(one));
      continue;
    }
    TRY(files_.Retire(one.segment, /*keep_as_spare=*/false));
    census_.segments().erase(one.segment);
  }
  return {};
}

Status SegmentEraser::Zero(const Marked& marked) {
  TRY_ASSIGN(const SegmentFiles::Size size, files_.SizeOf(marked.segment));
  const std::vector<SegmentRange> harmless = FindHarmless(context_.db, marked.segment, size.length);
  std::vector<SegmentRange> gaps;
  const auto add_gap = [&](uint64_t begin, uint64_t end) {
    end = std::min(end, size.length);
    const auto cover = std::ranges::upper_bound(harmless, begin, {}, &SegmentRange::end);
    if (cover != harmless.end() && cover->offset <= begin) begin = cover->end;
    if (begin < end) gaps.push_back({marked.segment, begin, end});
  };
  uint64_t begin = 0;
  for (const Extent& extent : marked.live) {
    add_gap(begin, extent.offset);
    begin = extent.end();
  }
  add_gap(begin, size.length);
  if (!gaps.empty()) TRY(files_.Zero(gaps));
  ReachCrashPoint(kCrashAfterZero);
  return NoteZeroed(context_.db, marked.segment, marked.contents);
}

void SegmentEraser::Note(const Status& status) {
  if (outcome_.ok()) outcome_ = status;
}

}  // namespace jangada::storage
