#include "client/mirror/source/committed.h"

#include <algorithm>
#include <set>

#include "storage/record_batch/layout.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client::mirror {
namespace {

using AbortedTransaction = server::kafka::FetchResponse::AbortedTransaction;

/// Follows the aborted transactions of one fetch through its batches.
class Aborts {
 public:
  explicit Aborts(std::vector<AbortedTransaction> listed) : ahead_(std::move(listed)) {
    std::ranges::sort(ahead_, std::greater(), &AbortedTransaction::first_offset);
  }

  /// REQUIRES: the batches come in their order.
  bool Hides(const storage::BatchHeader& batch) {
    const int64_t last_offset = batch.base_offset + batch.last_offset_delta;
    for (; !ahead_.empty() && ahead_.back().first_offset <= last_offset; ahead_.pop_back()) {
      aborting_.insert(ahead_.back().producer_id);
    }
    if (batch.control()) aborting_.erase(batch.producer_id);
    return batch.control() || (batch.transactional() && aborting_.contains(batch.producer_id));
  }

 private:
  std::vector<AbortedTransaction> ahead_;  // the next one last
  std::set<int64_t> aborting_;             // producers
};

/// Empty: there is none. `bytes` may be cut short, but hold the magic byte.
std::string ObstacleIn(std::string_view bytes, int64_t size) {
  constexpr int64_t kGreatestOffset = int64_t{1} << 62;
  const auto offset = LoadBig<int64_t>(&bytes.front());
  if (bytes[storage::kMagicAt] != storage::kMagicV2) {
    return "offset " + std::to_string(offset) + " has the message format " +
           std::to_string(static_cast<int>(bytes[storage::kMagicAt])) + " of Kafka before 0.11";
  }
  if (size < static_cast<int64_t>(storage::kBatchHeaderSize) || offset < 0 ||
      offset > kGreatestOffset) {
    return "the source has sent a damaged batch";
  }
  return {};
}

}  // namespace

CommittedPiece CommittedOf(const server::kafka::FetchResponse::Partition& fetched, int64_t offset) {
  CommittedPiece piece{.batches = {},
                       .next_offset = offset,
                       .start_offset = fetched.log_start_offset,
                       .high_watermark = fetched.high_watermark,
                       .stable_end = fetched.last_stable_offset};
  if (!fetched.records || fetched.records->parts.empty()) return piece;
  const Bytes& all = fetched.records->parts.front();
  Aborts aborts(fetched.aborted_transactions.value_or(std::vector<AbortedTransaction>()));
  for (size_t at = 0; at + storage::kMagicAt < all.size();) {
    const std::string_view rest = all.view().substr(at);
    const int64_t size = int64_t{LoadBig<int32_t>(rest.data() + storage::kBatchLengthAt)} +
                         static_cast<int64_t>(storage::kLengthCountsFrom);
    piece.obstacle = ObstacleIn(rest, size);
    // Kafka cuts the last batch of an answer short.
    if (!piece.obstacle.empty() || size > std::ssize(rest)) break;
    const Bytes batch = all.Slice(at, static_cast<size_t>(size));
    at += batch.size();
    const storage::BatchHeader header = *storage::ReadBatchHeader(batch.view());
    const int64_t end = header.base_offset + header.last_offset_delta + 1;
    const bool is_hidden = aborts.Hides(header) || header.record_count == 0;
    if (end <= piece.next_offset) continue;
    if (!is_hidden && batch.size() > kMostMirroredBatchBytes) {
      piece.obstacle = "the batch from offset " + std::to_string(header.base_offset) + " to " +
                       std::to_string(end - 1) + " has more than 16 MiB";
      break;
    }
    piece.has_gaps |=
        header.base_offset > piece.next_offset || header.record_count <= header.last_offset_delta;
    piece.next_offset = end;
    if (!is_hidden) piece.batches.push_back(batch);
  }
  return piece;
}

}  // namespace jangada::client::mirror
