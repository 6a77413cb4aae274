#include "server/partition/queues/key_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace jangada::server::queues {
namespace {

constexpr size_t kLeastKeyReadBytes = 16 << 10;
constexpr size_t kMostKeyReadBytes = 1 << 20;
constexpr size_t kMostKeyWindows = 64;
/// So many records join their lines in one turn, which keeps the turn short.
constexpr size_t kMostKeysOfRound = 10'000;
constexpr int64_t kPauseAfterFailureUs = 200'000;
constexpr int64_t kPauseForMemoryUs = 10'000;

}  // namespace

void KeyReader::Read(NextWanted next_wanted, Done done) {
  const std::optional<int64_t> first = next_wanted(0);
  if (!first) return;
  // When a node fails, the readers of many partitions begin at once.
  if (core_.memory().kept_bytes > core_.memory().max_kept_bytes()) return Pause(kPauseForMemoryUs);
  next_wanted_ = std::move(next_wanted);
  done_ = std::move(done);
  const bool is_near = *first < covered_.end + (covered_.size() / 4);
  read_bytes_ = std::clamp(is_near ? 2 * read_bytes_ : 0, kLeastKeyReadBytes, kMostKeyReadBytes);
  OpenWindows(*first, is_near ? 1 : most_windows_);
  // A read may be answered at once, and the last answer may end the round.
  const size_t count = unanswered_ = windows_.size();
  for (size_t i = 0; i < count; ++i) {
    Window& window = windows_[i];
    core_.read({.offset = window.offset, .max_bytes = read_bytes_},
               lifetime_.Guard(
                   [this, &window](Result<FetchResult> read) { OnRead(window, std::move(read)); }));
  }
}

/// One for each run of wanted offsets. Further windows leave half of the node's memory to the first
/// ones, so that readers that wait for the bucket do not hold up the others.
void KeyReader::OpenWindows(int64_t first, size_t most) {
  const auto open = [this](int64_t offset) {
    windows_.emplace_back(core_.memory(), offset).batches.Count(kMostKeyReadBytes);
  };
  open(first);
  int64_t last = first;
  for (size_t keys = 1; keys < kMostKeysOfRound && windows_.size() < most; ++keys) {
    const std::optional<int64_t> next = next_wanted_(last + 1);
    if (!next || core_.memory().kept_bytes > core_.memory().max_kept_bytes() / 2) return;
    if (*next > last + 1) open(*next);
    last = *next;
  }
}

void KeyReader::OnRead(Window& window, Result<FetchResult> read) {
  if (read.ok()) {
    window.batches.Fill(*std::move(read), window.offset);
  } else {
    window.status = read.error();
  }
  if (--unanswered_ > 0) return;
  // A later window that has failed is the first of the next round.
  const Window& first = windows_.front();
  if (!first.status.ok()) return Fail(first.status.error());
  if (first.batches.Find(first.offset)) return Unpack();
  Fail({ErrorCode::kUnavailable, "the partition's log is being rewritten"});
}

/// It stops at the first wanted record that no window has. The next round gets twice as many
/// windows as were reached, which bounds the reads that are made in vain.
std::vector<KeyReader::Place> KeyReader::LocateWanted() {
  std::vector<Place> places;
  size_t reached = 0;
  for (std::optional<int64_t> offset = next_wanted_(0); offset && places.size() < kMostKeysOfRound;
       offset = next_wanted_(*offset + 1)) {
    while (reached < windows_.size() && windows_[reached].offset <= *offset) ++reached;
    if (reached == 0) break;
    const BatchWindow& window = windows_[reached - 1].batches;
    std::optional<BatchWindow::Extent> extent = window.Find(*offset);
    if (!extent) break;
    places.push_back({*offset, std::move(extent->batch)});
    covered_ = window.covered();
  }
  if (reached < windows_.size() || 2 * reached > most_windows_) {
    most_windows_ = std::clamp<size_t>(2 * reached, 1, kMostKeyWindows);
  }
  return places;
}

/// On any thread. Only one batch is unpacked at a time.
Result<std::vector<KeyReader::Record>> KeyReader::KeysAt(const std::vector<Place>& places,
                                                         bool heeds_due_dates) {
  std::vector<Record> records;
  std::optional<UnpackedBatch> unpacked;
  int64_t unpacked_end = 0;
  for (const auto& [offset, batch] : places) {
    if (offset >= unpacked_end) unpacked.reset();
    if (!unpacked && batch != nullptr) {
      TRY_ASSIGN(unpacked, UnpackedBatch::Of(batch->stored, /*hashes_keys=*/true));
      unpacked_end = batch->offsets.end;
    }
    if (!unpacked || unpacked->Filled({offset, offset + 1}).empty()) {
      records.push_back({.offset = offset, .is_gone = true});
    } else {
      records.push_back({.offset = offset, .key = unpacked->OrderKey(offset, heeds_due_dates)});
    }
  }
  return records;
}

void KeyReader::Unpack() {
  const auto on_unpacked = [this](const Result<std::vector<Record>>& records) {
    if (!records.ok()) return Fail({ErrorCode::kDataCorrupt, records.error().message});
    windows_.clear();
    stall_reason_ = QueueStallReason::kNone;
    stall_detail_.clear();
    std::exchange(done_, nullptr)(*records);
    core_.on_change();
  };
  RunAside(
      core_.partition.options().workers, core_.caller_key, core_.executor(),
      [places = LocateWanted(), heeds = core_.config.heeds_deliver_at] {
        return KeysAt(places, heeds);
      },
      lifetime_.Guard(on_unpacked));
}

void KeyReader::Fail(const Error& error) {
  const bool is_remote = core_.partition.state().IsRemote(windows_.front().offset);
  if (is_remote || error.code == ErrorCode::kDataCorrupt) {
    stall_reason_ = is_remote ? QueueStallReason::kBucket : QueueStallReason::kDamaged;
    stall_detail_ = error.message;
  }
  windows_.clear();
  most_windows_ = 1;
  Pause(kPauseAfterFailureUs);
}

void KeyReader::Pause(int64_t pause_us) {
  pause_.Start(pause_us, [this] { core_.on_change(); });
}

}  // namespace jangada::server::queues
