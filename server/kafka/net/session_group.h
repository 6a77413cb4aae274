// SessionGroup: the connections that live on one shard, with what they share there: the
// scratch buffer that they read into, and the clock that sweeps them. On that shard's thread,
// but for the constructor, Post and the accessors of constant things.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log_rate_limiter.h"
#include "base/memory_budget.h"
#include "server/kafka/dispatcher.h"
#include "server/kafka/net/handshake_queue.h"
#include "server/kafka/net/listener.h"
#include "server/kafka/net/mailbox.h"
#include "server/kafka/net/reply_budget.h"
#include "server/kafka/net/session.h"

namespace jangada::server::kafka {

class SessionGroup {
 public:
  struct Context {  // all outlive the group's connections
    Shard& shard;
    Dispatcher& dispatcher;
    const ListenerOptions& options;
    ReplyBudget& reply_budget;
    size_t max_handshakes = 1;  // its share of the node's
  };

  /// `on_ended(address)`: a connection is gone; on the shard's thread.
  SessionGroup(const Context& context, std::function<void(const std::string&)> on_ended);

  /// Runs `task` on the shard's thread. Any thread.
  void Post(Callback<> task) { mailbox_->Post(std::move(task)); }
  boost::asio::io_context& io() const { return context_.shard.io(); }
  /// After it nothing of the group touches the shard. REQUIRES: no connections. Any thread.
  void Close() { mailbox_->Close(); }

  /// `request_bytes`: of all clients of that address.
  void Add(boost::asio::ip::tcp::socket socket, std::string address,
           std::shared_ptr<MemoryBudget> request_bytes,
           std::shared_ptr<const ListenerPolicy> listener);
  /// Connections end once what they asked is answered.
  void Drain();
  void CloseAll(const std::string& why);

  // ---- for its sessions ----
  const ListenerOptions& options() const { return context_.options; }
  Dispatcher& dispatcher() const { return context_.dispatcher; }
  const std::shared_ptr<Mailbox>& mailbox() const { return mailbox_; }
  ReplyBudget& reply_budget() const { return context_.reply_budget; }
  StreamBuffers& buffers() { return buffers_; }
  HandshakeQueue& handshakes() { return handshakes_; }
  /// REQUIRES: a listener has TLS.
  security::Security& security() const { return *dispatcher().shared().options.security; }
  int64_t NowUs() const { return context_.dispatcher.shared().NowUs(); }
  /// The connection belongs to a client that was let in; see connection_table.h.
  void Prove(int fd) const;
  void OnEnded(Session& session);
  void LogRefused(const std::string& address, const std::string& why);

 private:
  void ArmSweep();
  void NoteProduceWaits();

  // Constant after construction.
  const Context context_;
  const std::function<void(const std::string&)> on_ended_;
  const std::shared_ptr<Mailbox> mailbox_;

  StreamBuffers buffers_;
  HandshakeQueue handshakes_{context_.max_handshakes};
  boost::asio::steady_timer sweep_;
  bool sweep_armed_ = false;
  std::map<Session*, std::shared_ptr<Session>> sessions_;
  LogRateLimiter long_waits_;  // the lines on produce requests that wait for long
  LogRateLimiter refusals_;    // ... and on refused connections
};

}  // namespace jangada::server::kafka
