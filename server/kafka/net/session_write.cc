// How a Session writes its replies: in the order of their requests, as many at once as are ready.

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "server/kafka/net/await.h"
#include "server/kafka/net/session.h"
#include "server/kafka/net/session_group.h"

namespace jangada::server::kafka {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// A refusal waits so long at most for the answers to what was read with it.
constexpr std::chrono::milliseconds kLongestHold{500};
/// Replies that leave in one write.
constexpr size_t kWriteBytes = 1 << 20;

bool ComesAgain(const Reply& reply) {
  return std::ranges::any_of(reply.places, &ProduceOrder::Place::ComesAgain);
}

}  // namespace

void Session::OnReply(uint64_t slot, Reply reply) {
  if (closed_) return;
  // A fetch that was waiting must not get records that were written after its login was revoked.
  if (reply.records.bytes() > 0 && connection_->IsRevoked()) reply = Reply{.close = kLoginRevoked};
  Slot& waiting = slots_[slot - first_slot_];
  bytes_ -= waiting.bytes();
  waiting.reply = std::move(reply);
  bytes_ += waiting.bytes();
  request_order_.OnAnswered(waiting.ordering);
  if (QueuedMayStart()) reader_wake_.cancel();
  if (slot == first_slot_ || hold_for_slot_ != 0) writer_wake_.cancel();
}

asio::awaitable<void> Session::WriteLoop() {
  while (!closed_) {
    BeginWrite();
    if (writing_.empty()) {
      if (draining_ && IsThrough()) Close("the node stops");
      if (closed_) continue;
      writer_wake_.expires_at(hold_for_slot_ == 0
                                  ? asio::steady_timer::time_point::max()
                                  : asio::steady_timer::clock_type::now() + kLongestHold);
      co_await writer_wake_.async_wait(kAwait);
      continue;
    }
    if (writing_bytes_ > 0) co_await Write();
    if (!closed_) EndWrite();
  }
  writing_.clear();
}

asio::awaitable<void> Session::Write() {
  const auto on_progress = [this](const error_code& error, size_t /*written*/) -> size_t {
    active_us_ = taken_us_ = group_.NowUs();
    return error ? 0 : kWriteBytes;
  };
  error_code error;
  if (tls_ != nullptr) {
    error = co_await WriteRecords(unwritten_);
  } else {
    error = std::get<0>(co_await asio::async_write(socket_, unwritten_, on_progress, kAwait));
  }
  if (error) Close("the connection failed: " + error.message());
  writing_bytes_ = 0;
}

void Session::BeginWrite() {
  if (HoldsRefusal()) return;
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
  writing_bytes_ = asio::buffer_size(unwritten_);
  if (writing_bytes_ > 0) active_us_ = write_since_us_ = taken_us_ = group_.NowUs();
}

void Session::EndWrite() {
  unwritten_ = {};
  std::optional<uint64_t> arrived;
  for (Slot& slot : std::exchange(writing_, {})) {
    bytes_ -= slot.bytes();
    if (!slot.reply) continue;
    if (ComesAgain(*slot.reply)) {
      error_code ignored;
      if (!arrived) arrived = arrived_ + socket_.available(ignored);
      rejected_batches_.Keep(std::move(slot.reply->places), *arrived, group_.NowUs());
    }
    const std::optional<std::string>& why = slot.reply->close;
    if (why) slot.reply->sends_on ? Close(*why) : Refuse(*why);
  }
  reader_wake_.cancel();  // there may be room again
}

bool Session::HoldsRefusal() {
  if (slots_.empty()) return false;
  const std::optional<Reply>& first = slots_.front().reply;
  if (!first) return false;
  const int64_t now_us = group_.NowUs();
  if (hold_for_slot_ == 0) {
    if (!ComesAgain(*first)) return false;
    hold_for_slot_ = first_slot_ + slots_.size();
    held_since_us_ = now_us;
  }
  const auto end = slots_.begin() + static_cast<std::ptrdiff_t>(std::min<uint64_t>(
                                        hold_for_slot_ - first_slot_, slots_.size()));
  const bool all_answered =
      std::all_of(slots_.begin(), end, [](const Slot& slot) { return slot.reply || slot.parked; });
  if (!all_answered && now_us - held_since_us_ < std::chrono::microseconds(kLongestHold).count())
    return true;
  hold_for_slot_ = 0;
  return false;
}

}  // namespace jangada::server::kafka
