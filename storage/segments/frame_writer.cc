#include "storage/segments/frame_writer.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"

namespace jangada::storage {
namespace {

/// Small frames extend a segment in this many steps.
constexpr size_t kPaddingSteps = 512;
/// A frame is small if this many fit a step.
constexpr size_t kSmallFramesPerStep = 8;

uint32_t Narrow(uint64_t value) {
  CHECK_LE(value, uint64_t{UINT32_MAX});
  return static_cast<uint32_t>(value);
}

size_t PaddingStep(const SegmentOptions& options) {
  const size_t blocks = options.segment_bytes / kPaddingSteps / options.block_bytes;
  return std::max<size_t>(blocks, 1) * options.block_bytes;
}

size_t SegmentBytesOf(const raft::Entry& entry, const SegmentOptions& options) {
  const bool qualifies =
      entry.type == raft::EntryType::kRecords && entry.payload.size() >= options.min_payload_bytes;
  return qualifies ? entry.payload.size() : 0;
}

}  // namespace

Result<LogPosition> StartNewSegment(SegmentFiles& files, const LogPosition& after) {
  const std::vector<uint64_t> segments = files.List();
  const uint64_t segment = std::max(after.segment, segments.empty() ? 0 : segments.back()) + 1;
  TRY(files.Create(segment));
  return LogPosition{files.NewSalt(), after.frame, segment, 0};
}

FrameWriter::FrameWriter(SegmentFiles& files, const SegmentOptions& options,
                         const LogPosition& start)
    : files_(files), options_(options), zeros_(PaddingStep(options), '\0'), position_(start) {}

FrameHeader FrameWriter::NextHeader() const {
  const bool is_full = ends_segment_ || position_.offset >= options_.segment_bytes;
  return {.salt = position_.salt,
          .number = position_.frame + 1,
          .segment = position_.segment + (is_full ? 1 : 0),
          .offset = is_full ? 0 : Narrow(position_.offset)};
}

Extent FrameWriter::Add(Bytes payload, uint32_t crc) {
  const FrameHeader header = NextHeader();
  const Extent extent{header.segment, Narrow(header.offset + kFrameHeaderSize + payload_bytes_),
                      Narrow(payload.size()), crc != 0 ? crc : Crc32c(payload.view())};
  AppendBig(&table_, extent.length);
  AppendBig(&table_, extent.crc);
  payload_bytes_ += payload.size();
  payloads_.push_back(std::move(payload));
  return extent;
}

// To write part of a block of a recycled file, the kernel would first read it. And a sync that
// extends a file also writes its metadata, so small frames extend it for many at once.
std::string_view FrameWriter::Padding(const FrameHeader& header) {
  const uint64_t end = header.end().offset;
  if (end <= padded_to_) return {};
  const bool is_small = header.size() * kSmallFramesPerStep <= zeros_.size();
  const uint64_t step = is_small ? zeros_.size() : options_.block_bytes;
  padded_to_ = (end + step - 1) / step * step;
  return std::string_view(zeros_).substr(0, padded_to_ - end);
}

void FrameWriter::EndSegment() {
  CHECK(payloads_.empty());
  ends_segment_ = true;
}

void FrameWriter::RenewReserve(const FrameHeader& header) {
  constexpr size_t kTriesInReserve = 16;
  const uint64_t end = header.end().offset;
  if (end < renew_reserve_at_) return;
  const bool taken = files_.Reserve({header.segment, header.offset, end + reserve_bytes()});
  renew_reserve_at_ = end + reserve_bytes() / (taken ? 2 : kTriesInReserve);
}

Status FrameWriter::WriteAndSync(std::string_view rows) {
  FrameHeader header = NextHeader();
  header.payload_bytes = Narrow(payload_bytes_);
  header.extents = Narrow(payloads_.size());
  header.row_bytes = Narrow(rows.size());
  header.trailer_crc = ExtendCrc32c(Crc32c(table_), rows);
  if (header.segment != position_.segment) {
    TRY(files_.Create(header.segment));
    position_.segment = header.segment;
    position_.offset = padded_to_ = renew_reserve_at_ = 0;
    ends_segment_ = false;
  }
  RenewReserve(header);
  const std::string encoded = EncodeFrameHeader(header);
  std::vector<std::string_view> parts;
  parts.reserve(payloads_.size() + 4);
  parts.push_back(encoded);
  for (const Bytes& payload : payloads_) parts.push_back(payload.view());
  parts.insert(parts.end(), {table_, rows, Padding(header)});
  if (Status written = files_.WriteAndSync(header.segment, header.offset, parts); !written.ok()) {
    renew_reserve_at_ = 0;  // the caller frees blocks and repeats: they must be taken at once
    return written;
  }
  position_ = header.end();
  payloads_.clear();
  payload_bytes_ = 0;
  table_.clear();
  return {};
}

bool Placement::Place(const std::vector<raft::Entry>& entries, size_t max_bytes,
                      FrameWriter* frames) {
  size_t run_bytes = 0;
  for (const raft::Entry& entry : entries) run_bytes += SegmentBytesOf(entry, frames->options());
  if (run_bytes < frames->options().min_run_bytes) return true;
  ends_.reserve(entries.size());
  extents_.reserve(entries.size());
  while (ends_.size() < entries.size()) {
    const raft::Entry& entry = entries[ends_.size()];
    const size_t left = SegmentBytesOf(entry, frames->options()) - partial_bytes_;
    const size_t now = std::min(left, max_bytes);
    const uint32_t crc = now == entry.payload.size() ? entry.payload_crc : 0;
    if (now > 0) extents_.push_back(frames->Add(entry.payload.Slice(partial_bytes_, now), crc));
    max_bytes -= now;
    bytes_ += now;
    partial_bytes_ += now;
    if (now < left) return false;
    partial_bytes_ = 0;
    ends_.push_back(extents_.size());
  }
  return true;
}

std::span<const Extent> Placement::ExtentsOf(size_t entry) const {
  if (extents_.empty()) return {};
  const size_t begin = entry == 0 ? 0 : ends_.at(entry - 1);
  return std::span(extents_).subspan(begin, ends_.at(entry) - begin);
}

}  // namespace jangada::storage
