// TlsHandshake: the beginning of a connection at a listener that has TLS. It looks at the first
// byte, takes a slot (handshake_slots.h), and does the handshake's I/O while the worker pool
// computes its steps. On the connection's thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "server/kafka/access/listener_policy.h"

namespace jangada::server::kafka {

class SessionGroup;
class TlsStream;

class TlsHandshake : public std::enable_shared_from_this<TlsHandshake> {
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
  bool IsOverdue(int64_t now_us) const;

 private:
  struct Work;

  boost::asio::awaitable<Outcome> RunSteps();
  /// False: the workers' queue is full.
  bool SubmitStep();
  void Evict();
  bool IsInterrupted() const { return is_evicted_ || !socket_.is_open(); }
  Outcome Interrupted();
  Outcome End(Outcome outcome, std::string reason);

  boost::asio::ip::tcp::socket& socket_;
  const std::string& address_;
  const ListenerPolicy& listener_;
  SessionGroup& group_;
  boost::asio::steady_timer wake_;  // cancelled to wake
  std::shared_ptr<Work> work_;      // null until it has a slot
  std::optional<int64_t> since_us_;
  bool is_evicted_ = false;
  std::string reason_;
};

}  // namespace jangada::server::kafka
