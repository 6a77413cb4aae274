// RequestPipeline: the requests of one connection, from the moment they are whole until their
// replies have left. A request starts when its turn has come (request_order.h). Replies leave in
// the order of their requests, as many at once as are ready. It knows no socket and no clock. On
// the connection's thread.
#pragma once

#include <boost/asio/buffer.hpp>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "base/memory_budget.h"
#include "server/kafka/call.h"
#include "server/kafka/net/reply_budget.h"
#include "server/kafka/request_order.h"

namespace jangada::server::kafka {

size_t FrameBytes(const Reply& reply);
/// The reply refuses a batch that its client will send again.
bool ComesAgain(const Reply& reply);

class RequestPipeline {
 public:
  /// A refusal waits so long at most for the answers to what was read with it.
  static constexpr int64_t kLongestHoldUs = 500'000;

  /// A request that was started, and its reply once it is there.
  struct Slot {
    BudgetShare request;
    Ordering ordering = Ordering::kExclusive;
    std::optional<int64_t> produce_since_us = {};  // when it was read, if it is a produce
    ReplyBudget::Share reply_room = {};            // if the reply may be long
    std::optional<Reply> reply = {};
    bool parked = false;  // it may wait for minutes: for the other members of a group
    size_t bytes() const { return request.bytes() + (reply ? FrameBytes(*reply) : 0); }
  };
  /// A request that may not start yet.
  struct Queued {
    Bytes frame;
    Ordering ordering = Ordering::kExclusive;
    BudgetShare share;
  };

  // ---- requests ----

  /// None starts behind a reply that closes the connection, since it would get no answer.
  bool MayStart(Ordering ordering) const { return !closes_ && order_.MayStart(ordering); }
  /// REQUIRES: none is queued.
  void Queue(Queued request) { queued_ = std::move(request); }
  /// Null: there is none.
  const Queued* queued() const { return queued_ ? &*queued_ : nullptr; }
  void DropQueued() { queued_.reset(); }
  /// Returns the request's number, for OnReply.
  uint64_t Start(Slot slot);
  /// Whether ParkNewest applies to the request that was started last.
  void SetNewestParks(bool parks) { newest_parks_ = parks; }
  /// The handler of the newest request has let go of its frame.
  void ParkNewest();
  bool newest_awaits_long_reply() const {
    return !slots_.empty() && !slots_.back().reply && slots_.back().reply_room.bytes() > 0;
  }
  /// Unanswered requests give back the room that they have reserved for their replies.
  void ReleaseReplyRoom(bool but_for_newest);

  // ---- replies ----

  /// True: there may now be something to write.
  bool OnReply(uint64_t number, Reply reply);
  /// Takes the replies that may leave. A reply that closes is the last. False: there is none.
  bool BeginWrite(int64_t now_us);
  /// What BeginWrite took; it may be empty.
  std::span<boost::asio::const_buffer> unwritten() { return unwritten_; }
  /// Of the write under way; 0: there is none.
  size_t writing_bytes() const { return writing_bytes_; }
  /// Returns the requests whose replies have left.
  std::vector<Slot> EndWrite();
  /// The first reply is a refusal, and waits for up to kLongestHoldUs.
  bool holds_refusal() const { return hold_for_slot_ != 0; }

  /// Forgets all but the write under way. The shares of unanswered produces go to `left_behind`.
  void Abandon(std::vector<BudgetShare>* left_behind);

  /// Started requests whose replies are not being written yet.
  size_t size() const { return slots_.size(); }
  /// Of all started requests and their replies.
  size_t bytes() const { return bytes_; }
  /// What all its requests and replies hold of their address's budget, which is not records.
  size_t BudgetedBytes() const;
  bool is_behind_parked() const {
    return !slots_.empty() && !slots_.front().reply && slots_.front().parked;
  }
  /// When the oldest produce came that is not answered.
  std::optional<int64_t> OldestProduceUs() const;

 private:
  bool HoldsRefusal(int64_t now_us);

  RequestOrder order_;
  std::optional<Queued> queued_;  // it came behind slots_
  // 1. slots_[i] is request first_slot_ + i.
  std::deque<Slot> slots_;
  uint64_t first_slot_ = 0;
  bool newest_parks_ = false;
  bool closes_ = false;
  std::vector<Slot> writing_;                         // they came before slots_
  std::vector<boost::asio::const_buffer> unwritten_;  // of their replies
  size_t writing_bytes_ = 0;
  size_t bytes_ = 0;            // of slots_ and writing_
  uint64_t hold_for_slot_ = 0;  // a refusal waits for the answers before this one; 0: none does
  int64_t held_since_us_ = 0;
};

}  // namespace jangada::server::kafka
