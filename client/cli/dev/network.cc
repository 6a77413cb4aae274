#include "client/cli/dev/network.h"

#include <array>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <list>
#include <string>
#include <thread>
#include <utility>

// NOLINTBEGIN(bugprone-unused-return-value): Asio also returns the error_code that it has set.
namespace jangada::client::dev {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// HTTP/2 acknowledges a request's bytes before the node has acted on it, and a reset at that
/// moment could cancel the call. So the node's bytes are withheld for this long before the reset.
constexpr std::chrono::milliseconds kWithholdTime{200};
constexpr std::chrono::milliseconds kAcceptRetryTime{50};
/// A connection that begins during a cut first gets up to this many answers. Otherwise a client
/// that connects for each request would only ever lose its handshake.
constexpr int kMaxSparedAnswers = 6;

struct CutState {
  std::atomic<bool> is_on = false;
  std::atomic<int64_t> count = 0;
};

tcp::endpoint Loopback(uint16_t port) { return {asio::ip::address_v4::loopback(), port}; }

/// Lives for as long as one of its operations is pending.
class RelayedConnection : public std::enable_shared_from_this<RelayedConnection> {
 public:
  RelayedConnection(tcp::socket client, CutState& cuts)
      : client_{std::move(client)},
        node_{tcp::socket(client_.socket.get_executor())},
        reset_timer_(client_.socket.get_executor()),
        cuts_(cuts),
        spared_answers_(cuts.is_on ? 1 + cuts.count % kMaxSparedAnswers : 0) {}

  void Connect(uint16_t port) {
    node_.socket.async_connect(Loopback(port), [this, self = shared_from_this()](error_code error) {
      if (error) return Reset();
      for (Side* side : {&client_, &node_}) side->socket.set_option(tcp::no_delay(true), error);
      Read(client_, node_);
      Read(node_, client_);
    });
  }

 private:
  struct Side {
    tcp::socket socket;
    std::array<char, 32 << 10> received = {};
  };

  void Read(Side& from, Side& to) {
    auto done = [this, self = shared_from_this(), &from, &to](error_code error, size_t bytes) {
      if (error == asio::error::eof) {
        to.socket.shutdown(tcp::socket::shutdown_send, error);
        return;
      }
      if (error) return Reset();
      const bool is_request = &from == &client_;
      const bool is_answer = std::exchange(awaits_answer_, is_request) && !is_request;
      if (is_answer && spared_answers_-- <= 0 && cuts_.is_on) return WithholdAndReset();
      Write(from, to, bytes);
    };
    from.socket.async_read_some(asio::buffer(from.received), std::move(done));
  }

  void Write(Side& from, Side& to, size_t bytes) {
    asio::async_write(to.socket, asio::buffer(from.received, bytes),
                      [this, self = shared_from_this(), &from, &to](error_code error, size_t) {
                        error ? Reset() : Read(from, to);
                      });
  }

  void WithholdAndReset() {
    ++cuts_.count;
    reset_timer_.expires_after(kWithholdTime);
    reset_timer_.async_wait([self = shared_from_this()](error_code) { self->Reset(); });
  }

  void Reset() {
    error_code ignored;
    for (Side* side : {&client_, &node_}) {
      side->socket.set_option(tcp::socket::linger(true, 0), ignored);
      side->socket.close(ignored);
    }
  }

  Side client_;
  Side node_;
  asio::steady_timer reset_timer_;
  CutState& cuts_;
  int64_t spared_answers_;
  bool awaits_answer_ = false;
};

void Accept(tcp::acceptor& port, uint16_t node_port, CutState& cuts) {
  port.async_accept([&port, node_port, &cuts](error_code error, tcp::socket client) {
    if (!error) {
      std::make_shared<RelayedConnection>(std::move(client), cuts)->Connect(node_port);
      return Accept(port, node_port, cuts);
    }
    // No descriptor is free, so the client waits in the backlog.
    const auto timer = std::make_shared<asio::steady_timer>(port.get_executor(), kAcceptRetryTime);
    timer->async_wait([&, node_port, timer](error_code) { Accept(port, node_port, cuts); });
  });
}

Error NoPort(uint16_t wanted, const error_code& error) {
  const std::string which = wanted == 0 ? "a port" : "port " + std::to_string(wanted);
  return {ErrorCode::kIoError, "cannot open " + which + " at 127.0.0.1: " + error.message()};
}

}  // namespace

struct Network::Impl {
  std::array<CutState, 2> cuts;  // by Api
  asio::io_context io;
  std::list<tcp::acceptor> ports;
  std::thread thread;
};

Network::Network() : impl_(std::make_unique<Impl>()) {
  impl_->thread = std::thread([this, work = asio::make_work_guard(impl_->io)] { impl_->io.run(); });
}

Network::~Network() {
  impl_->io.stop();
  impl_->thread.join();
}

Result<uint16_t> Network::ReservePort(uint16_t wanted) {
  tcp::acceptor& port = impl_->ports.emplace_back(impl_->io);
  error_code error;
  port.open(tcp::v4(), error);
  // The connections of the last run may linger at a fixed port.
  if (!error) port.set_option(tcp::acceptor::reuse_address(wanted != 0), error);
  if (!error) port.bind(Loopback(wanted), error);
  // With this option on both sockets, the node can bind the port too, since ours does not listen.
  if (!error) port.set_option(tcp::acceptor::reuse_address(true), error);
  if (error) return NoPort(wanted, error);
  return port.local_endpoint(error).port();
}

Result<uint16_t> Network::RelayTo(uint16_t node_port, Api api, uint16_t wanted) {
  TRY_ASSIGN(const uint16_t number, ReservePort(wanted));
  tcp::acceptor& port = impl_->ports.back();
  error_code error;
  port.listen(tcp::acceptor::max_listen_connections, error);
  if (error) return NoPort(wanted, error);
  CutState& state = impl_->cuts[static_cast<size_t>(api)];
  asio::post(impl_->io, [&port, node_port, &state] { Accept(port, node_port, state); });
  return number;
}

void Network::SetCutting(bool on) {
  for (CutState& state : impl_->cuts) state.is_on = on;
}

int64_t Network::cuts(Api api) const { return impl_->cuts[static_cast<size_t>(api)].count; }

}  // namespace jangada::client::dev
// NOLINTEND(bugprone-unused-return-value)
