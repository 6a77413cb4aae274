#include "server/partition/queues/key_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace jangada::server::queues {
namespace {

constexpr size_t kLeastKeyReadBytes = 16 << 10;
constexpr size_t kMostKeyReadBytes = 1 << 20;
constexpr int64_t kPauseAfterFailureUs = 200'000;
constexpr int64_t kPauseForMemoryUs = 10'000;

/// On any thread. Only one batch is unpacked at a time.
Result<std::vector<KeyReader::Record>> KeysOf(
    const std::vector<std::shared_ptr<KeptBatch>>& batches, const std::vector<OffsetRange>& chosen,
    bool heeds_due_dates) {
  std::vector<KeyReader::Record> records;
  auto batch = batches.begin();
  std::optional<UnpackedBatch> unpacked;
  for (const OffsetRange& range : chosen) {
    for (int64_t offset = range.first; offset < range.end; ++offset) {
      for (; batch != batches.end() && (*batch)->offsets.end <= offset; ++batch) unpacked.reset();
      if (!unpacked && batch != batches.end() && (*batch)->offsets.first <= offset) {
        TRY_ASSIGN(unpacked, UnpackedBatch::Of((*batch)->stored, /*hashes_keys=*/true));
      }
      if (!unpacked || unpacked->Filled({offset, offset + 1}).empty()) {
        records.push_back({.offset = offset, .is_gone = true});
      } else {
        records.push_back({.offset = offset, .key = unpacked->OrderKey(offset, heeds_due_dates)});
      }
    }
  }
  return records;
}

}  // namespace

/// Reads grow while the wanted records lie close together, and are small where they are scattered.
void KeyReader::Read(int64_t offset, Choose choose, Done done) {
  // When a node fails, the readers of many partitions begin at once.
  if (core_.memory().kept_bytes > core_.memory().max_kept_bytes()) return Pause(kPauseForMemoryUs);
  window_.Count(kMostKeyReadBytes);
  is_reading_ = true;
  const bool is_near = offset < covered_.end + (covered_.size() / 4);
  read_bytes_ = std::clamp(is_near ? 2 * read_bytes_ : 0, kLeastKeyReadBytes, kMostKeyReadBytes);
  auto on_read = [this, offset, choose = std::move(choose),
                  done = std::move(done)](Result<FetchResult> read) {
    if (!read.ok()) return Fail(offset, read.error());
    window_.Fill(*std::move(read), offset);
    if (window_.Find(offset)) return Unpack(offset, choose, done);
    Fail(offset, {ErrorCode::kUnavailable, "the partition's log is being rewritten"});
  };
  core_.read({.offset = offset, .max_bytes = read_bytes_}, lifetime_.Guard(std::move(on_read)));
}

void KeyReader::Unpack(int64_t offset, const Choose& choose, Done done) {
  covered_ = {offset, window_.covered().end};
  auto on_unpacked = [this, offset,
                      done = std::move(done)](const Result<std::vector<Record>>& records) {
    if (!records.ok()) return Fail(offset, {ErrorCode::kDataCorrupt, records.error().message});
    window_.Clear();
    is_reading_ = false;
    stall_reason_ = QueueStallReason::kNone;
    stall_detail_.clear();
    done(*records);
    core_.on_change();
  };
  RunAside(
      core_.partition.options().workers, core_.caller_key, core_.executor(),
      [batches = window_.batches(), chosen = choose(covered_),
       heeds = core_.config.heeds_deliver_at] { return KeysOf(batches, chosen, heeds); },
      lifetime_.Guard(std::move(on_unpacked)));
}

void KeyReader::Fail(int64_t offset, const Error& error) {
  window_.Clear();
  is_reading_ = false;
  const bool is_remote = core_.partition.state().IsRemote(offset);
  if (is_remote || error.code == ErrorCode::kDataCorrupt) {
    stall_reason_ = is_remote ? QueueStallReason::kBucket : QueueStallReason::kDamaged;
    stall_detail_ = error.message;
  }
  Pause(kPauseAfterFailureUs);
}

void KeyReader::Pause(int64_t pause_us) {
  pause_.Start(pause_us, [this] { core_.on_change(); });
}

}  // namespace jangada::server::queues
