#include "server/kafka/sequence_gaps.h"

namespace jangada::server::kafka {
namespace {

/// Kafka's clients have at most five batches under way in a partition, so four behind the first.
/// Who sends more without it has lost it.
constexpr int kMostHidden = 8;
/// So has who sends the same one time and again.
constexpr int kMostInARow = 2;
/// Beyond, all are forgotten: their clients find out by themselves.
constexpr size_t kMaxGaps = 10'000;
/// Without a gap for so long, those that are remembered have closed elsewhere.
constexpr int64_t kRememberedUs = 10'000'000;

}  // namespace

Code SequenceGaps::CodeFor(const std::string& topic, int32_t partition, const Batch& batch,
                           Code code, int64_t now_us) {
  const bool gap = code == Code::kOutOfOrderSequence;
  if (batch.producer_id < 0 || (!gap && !any_)) return code;
  const std::pair key(batch.producer_id, TopicPartition{topic, partition});
  const std::lock_guard lock(mutex_);
  if (!gap) Close(key, now_us);
  const bool hides = gap && Hides(key, batch, now_us);
  any_ = !gaps_.empty();
  return hides ? Code::kNotLeaderOrFollower : code;
}

/// What comes next was appended; or refused, for a full disk say, and will come again.
void SequenceGaps::Close(const std::pair<int64_t, TopicPartition>& key, int64_t now_us) {
  gaps_.erase(key);
  if (now_us - last_gap_us_ > kRememberedUs) gaps_.clear();
}

bool SequenceGaps::Hides(const std::pair<int64_t, TopicPartition>& key, const Batch& batch,
                         int64_t now_us) {
  last_gap_us_ = now_us;
  if (gaps_.size() >= kMaxGaps) gaps_.clear();
  Gap& gap = gaps_[key];
  if (gap.epoch != batch.epoch) gap = {.epoch = batch.epoch};
  if (gap.sequence != batch.sequence) gap.in_a_row = 0;
  gap.sequence = batch.sequence;
  if (gap.in_a_row++ < kMostInARow && gap.hidden++ < kMostHidden) return true;
  gaps_.erase(key);
  return false;
}

}  // namespace jangada::server::kafka
