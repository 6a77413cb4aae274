#include "server/kafka/net/request_pipeline.h"

#include <algorithm>
#include <utility>

namespace jangada::server::kafka {
namespace {

/// Replies that leave in one write.
constexpr size_t kWriteBytes = 1 << 20;

}  // namespace

size_t FrameBytes(const Reply& reply) {
  size_t total = 0;
  for (const Bytes& piece : reply.frame) total += piece.size();
  return total;
}

bool ComesAgain(const Reply& reply) {
  return std::ranges::any_of(reply.places, &ProduceOrder::Place::ComesAgain);
}

uint64_t RequestPipeline::Start(Slot slot) {
  order_.OnStarted(slot.ordering);
  bytes_ += slot.bytes();
  slots_.push_back(std::move(slot));
  return first_slot_ + slots_.size() - 1;
}

void RequestPipeline::ParkNewest() {
  if (!newest_parks_ || slots_.empty() || slots_.back().reply) return;
  Slot& waiting = slots_.back();
  // A large request that is parked must not keep those of other connections from being read.
  bytes_ -= waiting.bytes();
  waiting.request = {};
  waiting.parked = true;
}

void RequestPipeline::ReleaseReplyRoom(bool but_for_newest) {
  for (Slot& slot : slots_) {
    if (!slot.reply && !(but_for_newest && &slot == &slots_.back())) slot.reply_room.Resize(0);
  }
}

bool RequestPipeline::OnReply(uint64_t number, Reply reply) {
  Slot& waiting = slots_[number - first_slot_];
  bytes_ += FrameBytes(reply);
  waiting.reply_room.Resize(reply.held.bytes());
  closes_ |= reply.close.has_value();
  waiting.reply = std::move(reply);
  order_.OnAnswered(waiting.ordering);
  return number == first_slot_ || holds_refusal();
}

bool RequestPipeline::BeginWrite(int64_t now_us) {
  if (HoldsRefusal(now_us)) return false;
  size_t bytes = 0;
  while (!slots_.empty() && bytes < kWriteBytes) {
    const std::optional<Reply>& reply = slots_.front().reply;
    if (!reply) break;
    const bool closes = reply->close.has_value();
    // The pieces stay where they are when their slot moves.
    for (const Bytes& piece : reply->frame) unwritten_.emplace_back(piece.data(), piece.size());
    bytes += slots_.front().bytes();
    writing_.push_back(std::move(slots_.front()));
    slots_.pop_front();
    ++first_slot_;
    if (closes) break;
  }
  writing_bytes_ = boost::asio::buffer_size(unwritten_);
  return !writing_.empty();
}

std::vector<RequestPipeline::Slot> RequestPipeline::EndWrite() {
  unwritten_ = {};
  writing_bytes_ = 0;
  for (const Slot& slot : writing_) bytes_ -= slot.bytes();
  return std::exchange(writing_, {});
}

/// Whether the first answer, a refusal, waits for those of what was read with it: its client must
/// not send anything again before it knows of all that was refused.
bool RequestPipeline::HoldsRefusal(int64_t now_us) {
  if (slots_.empty()) return false;
  const std::optional<Reply>& first = slots_.front().reply;
  if (!first) return false;
  if (hold_for_slot_ == 0) {
    if (!ComesAgain(*first)) return false;
    hold_for_slot_ = first_slot_ + slots_.size();
    held_since_us_ = now_us;
  }
  const auto end = slots_.begin() + static_cast<std::ptrdiff_t>(std::min<uint64_t>(
                                        hold_for_slot_ - first_slot_, slots_.size()));
  const bool all_answered =
      std::all_of(slots_.begin(), end, [](const Slot& slot) { return slot.reply || slot.parked; });
  if (!all_answered && now_us - held_since_us_ < kLongestHoldUs) return true;
  hold_for_slot_ = 0;
  return false;
}

void RequestPipeline::Abandon(std::vector<BudgetShare>* left_behind) {
  for (Slot& slot : slots_) {
    if (slot.produce_since_us && !slot.reply) left_behind->push_back(std::move(slot.request));
  }
  slots_.clear();
  queued_.reset();
}

size_t RequestPipeline::BudgetedBytes() const {
  size_t bytes = queued_ ? queued_->share.bytes() : 0;
  const auto add = [&bytes](const Slot& slot) {
    bytes += slot.request.bytes() + (slot.reply ? slot.reply->held.bytes() : 0);
  };
  std::ranges::for_each(slots_, add);
  std::ranges::for_each(writing_, add);
  return bytes;
}

std::optional<int64_t> RequestPipeline::OldestProduceUs() const {
  for (const Slot& slot : slots_) {
    if (slot.produce_since_us && !slot.reply) return slot.produce_since_us;
  }
  return std::nullopt;
}

}  // namespace jangada::server::kafka
