// TlsHandshake: the beginning of a connection at a listener that has TLS. It looks at the first
// byte, waits for its turn (handshake_queue.h), and does the handshake's I/O while the worker pool
// computes its steps. Only the time in which the node waits for the client counts against it. On
// the connection's thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <string>

#include "server/kafka/access/listener_policy.h"
#include "server/kafka/net/handshake_queue.h"

namespace jangada::server::kafka {

class SessionGroup;
class TlsStream;

class TlsHandshake final : public HandshakeQueue::Handshake,
                           public std::enable_shared_from_this<TlsHandshake> {
 public:
  enum class Outcome : uint8_t {
    kComplete,
    kPlaintext,  // the client speaks no TLS, and the listener allows that
    kClosed,     // the connection has ended
    kRefused,    // the node gives up, or the client has
    kFailed,     // the client's protocol or certificate is wrong: a failed login
  };

  /// All outlive the run.
  TlsHandshake(boost::asio::ip::tcp::socket& socket, const std::string& address,
               const ListenerPolicy& listener, SessionGroup& group);

  boost::asio::awaitable<Outcome> Run();
  /// After kClosed, kRefused or kFailed.
  const std::string& reason() const { return reason_; }
  /// After kComplete. Its unread input lives as long as this object.
  const std::shared_ptr<TlsStream>& stream() const;

  /// The socket was closed, so Run must end.
  void OnClosed() { wake_.cancel(); }
  /// Called about once a second. False: the client has taken too long, or has stopped waiting.
  [[nodiscard]] bool Sweep(int64_t now_us);
  /// The client has done its part, and waits for the node.
  bool IsNodesTurn() const;

 private:
  struct Work;
  enum class Stage : uint8_t { kFirstByte, kQueued, kClientsTurn, kAtWorker };

  // HandshakeQueue::Handshake.
  const std::string& address() const override { return address_; }
  bool IsStalled(int64_t now_us) const override;
  void OnBegun() override;
  void OnEvicted() override;

  void Enter(Stage stage);
  /// Of the client's own time; 0 while it is the node's turn.
  int64_t ClientUs(int64_t now_us) const;
  boost::asio::awaitable<Outcome> RunSteps();
  /// False: the workers' queue is full.
  bool SubmitStep();
  bool IsInterrupted() const { return is_evicted_ || !socket_.is_open(); }
  Outcome Interrupted();
  Outcome End(Outcome outcome, std::string reason);

  boost::asio::ip::tcp::socket& socket_;
  const std::string& address_;
  const ListenerPolicy& listener_;
  SessionGroup& group_;
  boost::asio::steady_timer wake_;  // cancelled to wake
  std::shared_ptr<Work> work_;      // null while it is queued
  Stage stage_ = Stage::kFirstByte;
  int64_t stage_since_us_;
  int64_t client_us_ = 0;  // before this stage, and since the first byte
  int steps_ = 0;          // that the workers have done
  bool is_evicted_ = false;
  std::string reason_;
};

}  // namespace jangada::server::kafka
