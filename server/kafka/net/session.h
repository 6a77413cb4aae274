// Session: one connection of a Kafka client. One coroutine reads frames and hands them to the
// dispatcher, and one writes the replies. When too much of a connection, or of the node, is under
// way, the socket is not read. What cannot be served, garbage, silence and slowness close it. The
// session connects its parts and decides when to close; each part owns its state. On its group's
// thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <optional>
#include <string>

#include "base/memory_budget.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/call.h"
#include "server/kafka/net/client_stream.h"
#include "server/kafka/net/client_timeouts.h"
#include "server/kafka/net/frame_cutter.h"
#include "server/kafka/net/rejected_batches.h"
#include "server/kafka/net/reply_reservation.h"
#include "server/kafka/net/request_memory.h"
#include "server/kafka/net/request_pipeline.h"

namespace jangada::server::kafka {

class SessionGroup;
class TlsHandshake;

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
  /// Closes if the peer is idle or too slow, or its login is revoked. Called about once a second.
  void Sweep(int64_t now_us);

  const std::string& address() const { return address_; }
  /// When the oldest produce came that is not answered.
  std::optional<int64_t> OldestProduceUs() const { return pipeline_.OldestProduceUs(); }

 private:
  void OnLoopEnd();
  /// Closes where the client did something that its owner should know of.
  void Refuse(const std::string& why);
  void SweepLogin(int64_t now_us);
  void SweepReplies(int64_t now_us);
  /// Whether other clients lack memory that this connection holds.
  bool IsInTheWay();
  void SweepRequests(int64_t now_us);

  /// Ends with TLS established, with plaintext where the listener takes both, or closed.
  boost::asio::awaitable<void> Negotiate();
  void OnHandshake(const std::shared_ptr<TlsStream>& tls);

  boost::asio::awaitable<void> ReadLoop();
  void ReadAvailable();
  /// The cutter has got bytes. `was_in_frame`: before them.
  void OnBytes(bool was_in_frame);
  /// Closes the connection for a frame's bad length, once the requests before it are answered.
  void RefuseBadFrameInTurn();
  /// Closes the connection if its client must log in before it sends a request of that size.
  bool RefusesBeforeLogin(size_t frame_bytes);
  /// Hands the next whole frames to the dispatcher, a few at a time.
  void HandOn();
  /// The next request if it may start. If it may not, it is queued.
  std::optional<Bytes> TakeFrame();
  /// False: the request may have a long reply, and waits for its room.
  bool ReserveReplyRoom(const Bytes& frame);
  void OnFrame(Bytes frame);
  /// The handler of the newest request has run.
  void OnStarted();
  /// A whole request was read, and is not handed on yet.
  bool HasFrame() const { return pipeline_.queued() != nullptr || cutter_.has_whole(); }
  bool MayStart(const Bytes& frame, Ordering ordering) const;
  bool QueuedMayStart() const;
  /// Everything that was read is answered.
  bool IsThrough() const { return pipeline_.size() == 0 && !HasFrame(); }
  /// As much is under way as one connection may have, or a request is queued: its socket is not
  /// read.
  bool HasEnough() const;
  bool MustPause();
  /// For how long the client stays over its quota, and is not read.
  int64_t MutedUs() const { return draining_ ? 0 : connection_->MutedUs(); }
  void OnRoom();

  void OnReply(uint64_t number, Reply reply);
  boost::asio::awaitable<void> WriteLoop();
  void EndWrite();

  // Constant after construction.
  const std::string address_;
  SessionGroup& group_;
  const std::shared_ptr<Connection> connection_;
  const std::shared_ptr<CancellationToken> gone_ = std::make_shared<CancellationToken>();
  const std::shared_ptr<ProduceOrder> order_ = std::make_shared<ProduceOrder>(gone_);

  // The rest belongs to the group's thread.
  ClientStream stream_;
  std::shared_ptr<TlsHandshake> handshake_;  // while it runs
  FrameCutter cutter_;
  RequestMemory memory_;  // outlives the shares in pipeline_
  ReplyReservation reservation_;
  RequestPipeline pipeline_;
  RejectedBatches rejected_batches_;
  ClientTimeouts timeouts_;
  boost::asio::steady_timer reader_wake_;  // cancelled to wake; expires only while muted
  boost::asio::steady_timer writer_wake_;
  boost::asio::steady_timer reservation_end_;
  int running_loops_ = 0;
  bool closed_ = false;
  bool draining_ = false;
  bool was_revoked_ = false;  // at the last sweep
};

}  // namespace jangada::server::kafka
