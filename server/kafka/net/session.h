// Session: one connection of a Kafka client. One coroutine reads: it cuts frames and hands them to
// the dispatcher, each when its turn has come (request_order.h). The replies leave in the order of
// their requests, as many at once as are ready (session_write.cc). When too much of a connection,
// or of the node, is under way, the socket is not read. What cannot be served, garbage, silence and
// slowness close it. TLS is in session_tls.cc. On its group's thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/memory_budget.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/call.h"
#include "server/kafka/net/frame_cutter.h"
#include "server/kafka/net/rejected_batches.h"
#include "server/kafka/request_order.h"
#include "server/net/dead_peer_detector.h"

namespace jangada::server::kafka {

class SessionGroup;
class TlsStream;

class Session : public std::enable_shared_from_this<Session> {
 public:
  /// `group` outlives the coroutines. `address`: the peer's, without its port. `request_bytes`: of
  /// all clients of that address.
  Session(boost::asio::ip::tcp::socket socket, std::string address,
          std::shared_ptr<MemoryBudget> request_bytes,
          std::shared_ptr<const ListenerPolicy> listener, SessionGroup& group);

  void Start();
  /// Reads no more, and closes once everything that was read is answered.
  void Drain();
  void Close(const std::string& why);
  /// The same where the client did something that its owner should know of.
  void Refuse(const std::string& why);
  /// Closes if the peer is idle or too slow, or its login is revoked. Called about once a second.
  void Sweep(int64_t now_us);

  const std::string& address() const { return address_; }
  /// When the oldest produce came that is not answered.
  std::optional<int64_t> OldestProduceUs() const;

 private:
  /// A request that was read, in order, and its reply once it is there.
  struct Slot {
    BudgetShare request;
    std::optional<Reply> reply;
    Ordering ordering = Ordering::kExclusive;
    bool parked = false;  // it may wait for minutes: for the other members of a group
    std::optional<int64_t> produce_since_us = {};  // when it was read, if it is a produce
    size_t bytes() const;
  };
  /// The bytes of the produces that a closed connection has left at the partitions. They count
  /// until the last is answered, or a client could pile up any amount by connecting again.
  struct LeftBehind {
    std::shared_ptr<MemoryBudget> budget;
    std::vector<BudgetShare> shares = {};
  };
  /// A request that waits for the answers to earlier ones.
  struct Queued {
    Bytes frame;
    Ordering ordering = Ordering::kExclusive;
    BudgetShare share;
  };

  boost::asio::awaitable<void> ReadLoop();
  void OnLoopEnd();
  /// Why the peer is too slow, with replies or with a request; nullopt: it is not.
  std::optional<std::string> TakesSlowly(int64_t now_us);
  std::optional<std::string> SendsSlowly(int64_t now_us) const;
  std::optional<std::string> LogsInSlowly(int64_t now_us) const;
  bool Hinders(int64_t now_us) const;
  /// Whether replies wait behind a request that may take minutes.
  bool HoldsBack() const;

  void ReadAvailable();
  /// One read. `full`: there is no room to begin another frame. True: the socket may have more.
  bool ReadPlaintext(bool full);
  /// Always false, for the reads to return.
  bool OnReadError(const boost::system::error_code& error);
  /// Around the cutter's getting what `bytes` of the socket hold.
  void BeforeBytes(size_t bytes);
  void AfterBytes();
  /// Closes the connection if its client must log in before it sends a request of that size.
  bool RefusesBeforeLogin(size_t frame_bytes);
  /// Hands the next whole frames to the dispatcher, a few at a time.
  void HandOn();
  /// The next request if it may start. If it may not, it is queued.
  std::optional<Bytes> TakeFrame();
  void OnFrame(Bytes frame);
  /// The newest request has been started.
  void OnStarted();
  /// Makes `frame_share_` so large.
  void CountFrame(size_t bytes);
  /// A whole request was read, and is not handed on yet.
  bool HasFrame() const { return queued_.has_value() || cutter_.has_whole(); }
  bool QueuedMayStart() const {
    return queued_ && !connection_->is_with_workers() && request_order_.MayStart(queued_->ordering);
  }
  /// Everything that was read is answered.
  bool IsThrough() const { return slots_.empty() && !HasFrame(); }
  /// As much is under way as one connection may have, or a request is queued: its socket is not
  /// read.
  bool HasEnough() const;
  bool MustPause();
  /// For how long the client stays over its quota, and is not read.
  int64_t MutedUs() const { return draining_ ? 0 : connection_->MutedUs(); }
  void OnRoom();

  // session_write.cc
  void OnReply(uint64_t slot, Reply reply);
  boost::asio::awaitable<void> WriteLoop();
  /// Until all of unwritten_ has left, or the connection is closed.
  boost::asio::awaitable<void> Write();
  /// Moves what stands at the front with its reply to writing_. A reply that closes is the last.
  void BeginWrite();
  void EndWrite();
  /// Whether the first answer, a refusal, waits for those of what was read with it: its client must
  /// not send anything again before it knows of all that was refused.
  bool HoldsRefusal();

  // session_tls.cc
  struct Handshake;
  /// Ends with TLS established, with plaintext where the listener takes both, or closed.
  boost::asio::awaitable<void> Negotiate();
  boost::asio::awaitable<void> RunHandshake();
  void SubmitStep(const std::shared_ptr<Handshake>& handshake);
  void OnHandshake(const Handshake& handshake);
  void RefuseHandshake(const std::string& why);
  /// As ReadPlaintext.
  bool ReadRecords(bool full);
  void Decrypt();
  void SetLowWatermark();
  boost::asio::awaitable<boost::system::error_code> WriteRecords(
      std::span<boost::asio::const_buffer> pieces);
  void SendCloseNotify();

  // Constant after construction.
  const std::string address_;
  const std::shared_ptr<MemoryBudget> request_bytes_;
  const std::shared_ptr<LeftBehind> left_behind_ =
      std::make_shared<LeftBehind>(LeftBehind{request_bytes_});
  SessionGroup& group_;
  const std::shared_ptr<Connection> connection_;
  const int64_t accepted_us_;
  const std::shared_ptr<CancellationToken> gone_ = std::make_shared<CancellationToken>();
  const std::shared_ptr<ProduceOrder> order_ = std::make_shared<ProduceOrder>(gone_);

  // The rest belongs to the group's thread.
  boost::asio::ip::tcp::socket socket_;
  boost::asio::steady_timer reader_wake_;  // cancelled to wake; expires only while muted
  boost::asio::steady_timer writer_wake_;
  std::optional<int64_t> handshake_since_us_;
  std::shared_ptr<TlsStream> tls_;      // null: plaintext, or the handshake is not complete
  std::optional<std::string> tls_end_;  // why the stream ends behind the frames that are cut
  size_t low_watermark_ = 1;            // SO_RCVLOWAT
  size_t segment_bytes_ = 0;            // the most of one TCP segment; known with tls_
  FrameCutter cutter_;
  BudgetShare frame_share_;  // of the frame under way
  RequestOrder request_order_;
  std::optional<Queued> queued_;  // it came behind slots_, and before the cutter's frames
  // 1. slots_[i] is request first_slot_ + i.
  std::deque<Slot> slots_;
  uint64_t first_slot_ = 0;
  std::vector<Slot> writing_;                         // they came before slots_
  std::vector<boost::asio::const_buffer> unwritten_;  // of their replies
  uint64_t arrived_ = 0;                              // bytes that were read
  uint64_t handed_on_ = 0;                            // of those, in whole frames
  RejectedBatches rejected_batches_;
  uint64_t hold_for_slot_ = 0;  // a refusal waits for the answers before this one; 0: none does
  int64_t held_since_us_ = 0;
  size_t bytes_ = 0;  // of all slots, and of what is being written
  int running_loops_ = 0;
  bool newest_parks_ = false;  // until OnStarted
  bool closed_ = false;
  bool draining_ = false;
  bool was_revoked_ = false;  // at the last sweep
  size_t writing_bytes_ = 0;  // of the replies that are being written; 0: none
  bool waiting_for_room_ = false;
  int64_t waiting_since_us_ = 0;  // for room
  int64_t active_us_ = 0;         // the last time that anything was read or written
  int64_t frame_since_us_ = 0;    // of the frame under way
  int64_t still_since_us_ = 0;    // the last time that anything was read
  int64_t write_since_us_ = 0;    // of the replies that are being written
  int64_t taken_us_ = 0;          // the last time that the peer took anything of them
  int unsent_bytes_ = 0;          // that the kernel held for the peer when it was last looked
  DeadPeerDetector dead_peer_detector_;
};

}  // namespace jangada::server::kafka
