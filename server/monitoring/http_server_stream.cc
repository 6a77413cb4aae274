#include "server/monitoring/http_server_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>

#include "server/net/sockets.h"
#include "server/net/tls_context.h"

namespace jangada::server {
namespace {

namespace asio = boost::asio;
using Socket = asio::ip::tcp::socket;

constexpr auto kAwaitStream = asio::as_tuple(asio::use_awaitable);

}  // namespace

asio::awaitable<bool> HttpStream::Accept(const TlsContext& tls, ClientCertificates certificates) {
  char first = 0;
  auto [error, bytes] =
      co_await socket_.async_receive(asio::buffer(&first, 1), Socket::message_peek, kAwaitStream);
  if (!error) socket_.native_non_blocking(true, error);
  if (error) co_return false;
  if (first != SSL3_RT_HANDSHAKE) co_return true;
  const std::string from = FarEndOf(socket_.native_handle()).value_or(FarEnd()).first;
  ssl_.reset(SSL_new(tls.ServerContext(certificates).get()), SSL_free);
  if (ssl_ == nullptr || SSL_set_fd(ssl_.get(), socket_.native_handle()) != 1) co_return false;
  const std::function<int()> handshake = [this] { return SSL_accept(ssl_.get()); };
  const bool done = co_await Complete(handshake);
  if (!done && socket_.is_open())
    tls.LogRefusal("http", from, TlsContext::HandshakeFailure(ssl_.get()));
  co_return done;
}

bool HttpStream::IsServersTurn() const {
  boost::system::error_code ignored;
  return !awaits_write_ && socket_.available(ignored) > 0;
}

asio::awaitable<size_t> HttpStream::ReadSome(asio::mutable_buffer into) {
  if (!is_tls()) {
    auto [error, bytes] = co_await socket_.async_read_some(into, kAwaitStream);
    co_return error ? 0 : bytes;
  }
  size_t bytes = 0;
  const std::function<int()> read = [&] {
    return SSL_read_ex(ssl_.get(), into.data(), into.size(), &bytes);
  };
  const bool done = co_await Complete(read);
  co_return done ? bytes : 0;
}

asio::awaitable<bool> HttpStream::Write(std::string_view text) {
  if (!is_tls()) {
    auto [error, bytes] = co_await asio::async_write(socket_, asio::buffer(text), kAwaitStream);
    co_return !error;
  }
  size_t bytes = 0;
  const std::function<int()> write = [&] {
    return SSL_write_ex(ssl_.get(), text.data(), text.size(), &bytes);
  };
  co_return co_await Complete(write);
}

void HttpStream::EndWriting() {
  if (is_tls() && socket_.is_open()) SSL_shutdown(ssl_.get());
  boost::system::error_code ignored;
  socket_.shutdown(Socket::shutdown_send, ignored);
}

asio::awaitable<bool> HttpStream::Complete(const std::function<int()>& call) {
  // A client that always has a request ready must not keep the thread.
  co_await asio::post(socket_.get_executor(), asio::use_awaitable);
  // Once the socket is closed, its descriptor may belong to another connection.
  while (socket_.is_open()) {
    ERR_clear_error();
    const int result = call();
    if (result == 1) co_return true;
    const int need = SSL_get_error(ssl_.get(), result);
    if (need != SSL_ERROR_WANT_READ && need != SSL_ERROR_WANT_WRITE) break;
    awaits_write_ = need == SSL_ERROR_WANT_WRITE;
    const auto event = awaits_write_ ? Socket::wait_write : Socket::wait_read;
    auto [error] = co_await socket_.async_wait(event, kAwaitStream);
    if (error) break;
  }
  co_return false;
}

}  // namespace jangada::server
