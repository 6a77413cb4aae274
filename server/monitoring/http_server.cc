#include "server/monitoring/http_server.h"

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/status.hpp>
#include <chrono>
#include <limits>
#include <list>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/log.h"
#include "base/loopback.h"
#include "server/monitoring/http_server_parser.h"
#include "server/monitoring/http_server_stream.h"
#include "server/net/handshake_trouble.h"
#include "server/net/sockets.h"
#include "server/net/tls_context.h"

namespace jangada::server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;

using Request = HttpHeadParser;

/// Errors come back as values; nothing is thrown.
constexpr auto kAwait = asio::as_tuple(asio::use_awaitable);
constexpr size_t kReadBytes = 1 << 10;
/// What a client may still send after its last answer, while it is waited for to read that.
constexpr size_t kLingerBytes = 8 << 20;
constexpr int64_t kLingerUs = 1'000'000;
/// Accepting failed (no descriptors left): the next try, so that the thread does not spin.
constexpr int64_t kAcceptAgainUs = 100'000;
/// The time of a handshake is counted in so many ticks.
constexpr int kHandshakeTicks = 20;

std::chrono::microseconds Micros(int64_t us) { return std::chrono::microseconds(us); }

}  // namespace

struct HttpServer::Impl : std::enable_shared_from_this<Impl> {
  struct Connection {
    explicit Connection(tcp::socket accepted)
        : socket(std::move(accepted)), deadline(socket.get_executor()) {}
    void Close() {
      error_code ignored;
      socket.close(ignored);
      deadline.cancel();
    }
    /// Runs `then` with the connection at its new deadline, unless that is moved or it is gone.
    template <class Then>
    static void AtDeadline(const std::shared_ptr<Connection>& connection, int64_t us, Then then) {
      connection->deadline.expires_after(Micros(us));
      connection->deadline.async_wait(
          [weak = std::weak_ptr(connection), then](const error_code& moved) {
            const auto late = moved ? nullptr : weak.lock();
            // It may have got more time when this was about to run.
            if (late && late->deadline.expiry() <= asio::steady_timer::clock_type::now())
              then(late);
          });
    }
    /// It has begun a TLS handshake, and has made no request yet.
    bool is_logging_in() const { return stream.is_tls() && !has_asked; }
    tcp::socket socket;
    HttpStream stream{socket};
    asio::steady_timer deadline;  // then it is closed, and what is under way fails
    bool waiting = true;          // for a request: it may be closed in favour of another
    bool has_asked = false;
    bool unread_body = false;  // of the current request
    std::string client = FarEndOf(socket.native_handle()).value_or(FarEnd()).first;
  };
  using Connections = std::list<std::shared_ptr<Connection>>;

  /// A page on its way: `answer` is there, or `timer` has run out.
  struct Pending {
    explicit Pending(asio::io_context& io) : timer(io) {}
    asio::steady_timer timer;
    std::optional<HttpAnswer> answer;
  };

  Impl(HttpPages its_pages, const HttpLimits& its_limits)
      : pages(std::move(its_pages)), limits(its_limits) {}

  asio::awaitable<void> Accept(tcp::acceptor& acceptor);
  /// `connection` has so much time for what it does next.
  static void ExpireAfter(const std::shared_ptr<Connection>& connection, int64_t us);
  /// Closes `connection` after `ticks` in which it was the client's turn, unless ExpireAfter is
  /// called before. A tick that this thread comes to late still counts as one.
  static void LimitHandshake(const std::shared_ptr<Connection>& connection, int64_t tick_us,
                             int ticks);
  void Admit(tcp::socket socket);
  /// Null: no connection gives way to one of that address.
  Connection* ChooseVictim(const std::string& newcomer) const;
  asio::awaitable<void> Serve(Connections::iterator place);
  /// One request and its answer. Whether the connection goes on.
  asio::awaitable<bool> ServeOne(const std::shared_ptr<Connection>& connection,
                                 beast::flat_buffer& buffer);
  asio::awaitable<error_code> ReadHeader(const std::shared_ptr<Connection>& connection,
                                         beast::flat_buffer& buffer, Request& request);
  /// nullopt: the client left, or was too slow.
  asio::awaitable<std::optional<std::string>> ReadBody(
      const std::shared_ptr<Connection>& connection, beast::flat_buffer& buffer, size_t length);
  asio::awaitable<HttpAnswer> Answer(const std::shared_ptr<Connection>& connection,
                                     beast::flat_buffer& buffer, const Request& request);
  asio::awaitable<HttpAnswer> AskHandler(const std::shared_ptr<Connection>& connection,
                                         beast::flat_buffer& buffer, const Request& request);
  asio::awaitable<HttpAnswer> AskPage(const HttpPage& page, int64_t timeout_us);
  /// `keep`: the connection goes on.
  asio::awaitable<bool> Write(const std::shared_ptr<Connection>& connection, HttpAnswer answer,
                              const Request* request, bool keep);
  asio::awaitable<void> Linger(const std::shared_ptr<Connection>& connection);
  HttpAnswer NotFound(const std::string& path) const;
  void CloseAll();

  // Constant after construction.
  const HttpPages pages;
  // Constant after Start.
  HttpLimits limits;
  HttpHandler* handler = nullptr;
  bool loopback = false;  // all of its addresses are
  uint16_t port = 0;
  const TlsContext* tls = nullptr;
  TlsMode tls_mode = TlsMode::kOff;
  ClientCertificates client_certificates = ClientCertificates::kNone;

  asio::io_context io{1};
  std::list<tcp::acceptor> acceptors;  // one for each address of the host
  std::thread thread;

  // Owned by the thread. The one that has waited longest comes first.
  Connections connections;

  std::atomic<size_t> connection_count = 0;
  std::atomic<uint64_t> requests = 0;
  std::atomic<uint64_t> refused = 0;
};

// ---- connections ----

asio::awaitable<void> HttpServer::Impl::Accept(tcp::acceptor& acceptor) {
  while (acceptor.is_open()) {
    auto [error, socket] = co_await acceptor.async_accept(kAwait);
    if (error == asio::error::operation_aborted) co_return;
    if (!error) {
      Admit(std::move(socket));
      continue;
    }
    if (descriptors::AreUsedUp(error.value())) troubles::Note(descriptors::kNoneLeft);
    log::Debug("cannot accept an http connection error=\"{}\"", error.message());
    asio::steady_timer pause(io, Micros(kAcceptAgainUs));
    co_await pause.async_wait(kAwait);
  }
}

void HttpServer::Impl::Admit(tcp::socket socket) {
  auto connection = std::make_shared<Connection>(std::move(socket));
  const auto is_open = [](const auto& other) { return other->socket.is_open(); };
  if (std::cmp_greater_equal(std::ranges::count_if(connections, is_open), limits.max_connections)) {
    ++refused;
    Connection* const victim = ChooseVictim(connection->client);
    // One that was closed counts until its request has ended, hence the second bound.
    if (victim == nullptr || connections.size() >= 4 * limits.max_connections) return;
    if (victim->is_logging_in()) NoteHandshakeWaits("HTTP", victim->client);
    victim->Close();  // its reader ends, and takes it off the list
  }
  error_code ignored;
  connection->socket.set_option(tcp::no_delay(true), ignored);
  DropVanished(connection->socket.native_handle());
  const auto place = connections.insert(connections.end(), std::move(connection));
  connection_count = connections.size();
  asio::co_spawn(io, Serve(place), asio::detached);
}

HttpServer::Impl::Connection* HttpServer::Impl::ChooseVictim(const std::string& newcomer) const {
  std::map<std::string_view, size_t> held;
  for (const auto& one : connections) held[one->client] += one->socket.is_open() ? 1U : 0U;
  Connection* victim = nullptr;
  std::tuple<size_t, bool, bool> victim_rank;
  // The oldest handshakes are spared, so that some of a crowd always finish. But only in half of
  // the places, or clients that stall in them would leave a newcomer no time for its own.
  size_t to_spare = limits.max_connections / 2;
  for (const auto& one : connections) {
    const bool gives_way = one->waiting || held[one->client] > held[newcomer] + 1;
    if (!one->socket.is_open() || !gives_way) continue;
    const bool is_spared = to_spare > 0 && one->is_logging_in();
    if (is_spared) --to_spare;
    const std::tuple rank(held[one->client], one->waiting, !is_spared);
    if (victim != nullptr && rank <= victim_rank) continue;
    victim = one.get();
    victim_rank = rank;
  }
  return victim;
}

asio::awaitable<void> HttpServer::Impl::Serve(Connections::iterator place) {
  const std::shared_ptr<Connection> connection = *place;
  // A little more than a header: what is pipelined behind it waits in the kernel.
  beast::flat_buffer buffer(limits.max_header_bytes + 1024);
  if (tls_mode != TlsMode::kOff) {
    LimitHandshake(connection, limits.handshake_timeout_us / kHandshakeTicks, kHandshakeTicks);
    const bool accepted = co_await connection->stream.Accept(*tls, client_certificates);
    if (!accepted) {
      co_await Linger(connection);  // so that the client reads the alert
      connection->Close();
    } else if (tls_mode == TlsMode::kTransition && !connection->stream.is_tls()) {
      tls->CountPlaintext("http");
    }
  }
  while (co_await ServeOne(connection, buffer)) {
    connection->waiting = true;
    connections.splice(connections.end(), connections, place);
  }
  connection->Close();
  connections.erase(place);
  connection_count = connections.size();
}

asio::awaitable<bool> HttpServer::Impl::ServeOne(const std::shared_ptr<Connection>& connection,
                                                 beast::flat_buffer& buffer) {
  Request request;
  const error_code error = co_await ReadHeader(connection, buffer, request);
  if (!connection->socket.is_open()) co_return false;  // closed in favour of another
  connection->waiting = false;
  connection->has_asked = true;
  if (error) {
    // What is no HTTP gets an answer that says so; who left, or was too slow, gets none.
    const bool too_large =
        error == http::error::header_limit || error == http::error::buffer_overflow;
    const bool is_http = error.category() == make_error_code(http::error::bad_method).category();
    if (!is_http || error == http::error::end_of_stream || error == http::error::partial_message) {
      co_return false;
    }
    HttpAnswer answer =
        too_large ? PlainAnswer(431, "The request's header is too large.\n")
                  : PlainAnswer(400, "This is not an HTTP/1.1 request: " + error.message() + ".\n");
    co_await Write(connection, std::move(answer), nullptr, /*keep=*/false);
    co_await Linger(connection);
    co_return false;
  }
  connection->unread_body = request.chunked() || request.content_length().value_or(0) > 0;
  HttpAnswer answer = co_await Answer(connection, buffer, request);
  // A body that was not read must not be taken for the next request.
  const bool keep = request.keep_alive() && !connection->unread_body;
  const bool written = co_await Write(connection, std::move(answer), &request, keep);
  if (written && keep) co_return true;
  if (written) co_await Linger(connection);
  co_return false;
}

// ---- one request ----

void HttpServer::Impl::ExpireAfter(const std::shared_ptr<Connection>& connection, int64_t us) {
  Connection::AtDeadline(connection, us, [](const auto& late) { late->Close(); });
}

void HttpServer::Impl::LimitHandshake(const std::shared_ptr<Connection>& connection,
                                      int64_t tick_us, int ticks) {
  if (ticks == 0) return connection->Close();
  Connection::AtDeadline(connection, tick_us, [tick_us, ticks](const auto& late) {
    LimitHandshake(late, tick_us, late->stream.IsServersTurn() ? ticks : ticks - 1);
  });
}

asio::awaitable<error_code> HttpServer::Impl::ReadHeader(
    const std::shared_ptr<Connection>& connection, beast::flat_buffer& buffer, Request& request) {
  request.header_limit(static_cast<uint32_t>(limits.max_header_bytes));
  request.body_limit(std::numeric_limits<uint64_t>::max());  // the parser never reads a body
  ExpireAfter(connection, buffer.size() == 0 ? limits.idle_timeout_us : limits.header_timeout_us);
  bool began = buffer.size() > 0;
  while (true) {
    if (buffer.size() > 0) {
      error_code error;
      buffer.consume(request.put(buffer.data(), error));
      if (error && error != http::error::need_more) co_return error;
      if (request.is_header_done()) {
        connection->deadline.cancel();  // the page has a time of its own
        co_return error_code();
      }
    }
    if (buffer.size() == buffer.max_size()) co_return http::error::buffer_overflow;
    const size_t space = std::min(kReadBytes, buffer.max_size() - buffer.size());
    const size_t bytes = co_await connection->stream.ReadSome(buffer.prepare(space));
    if (bytes == 0) co_return http::error::end_of_stream;
    buffer.commit(bytes);
    if (!std::exchange(began, true)) ExpireAfter(connection, limits.header_timeout_us);
  }
}

asio::awaitable<std::optional<std::string>> HttpServer::Impl::ReadBody(
    const std::shared_ptr<Connection>& connection, beast::flat_buffer& buffer, size_t length) {
  std::string body(length, '\0');
  size_t filled = asio::buffer_copy(asio::buffer(body), buffer.data());
  buffer.consume(filled);
  ExpireAfter(connection, limits.body_timeout_us);
  while (filled < length) {
    connection->waiting = true;  // slow senders must not keep health probes out
    const size_t bytes = co_await connection->stream.ReadSome(asio::buffer(body) + filled);
    connection->waiting = false;
    if (bytes == 0) co_return std::nullopt;
    filled += bytes;
  }
  connection->deadline.cancel();
  connection->unread_body = false;
  co_return body;
}

HttpAnswer HttpServer::Impl::NotFound(const std::string& path) const {
  std::string known;
  for (const auto& [page, make] : pages) known += (known.empty() ? "" : ", ") + page;
  return PlainAnswer(404, "There is no " + path + " here; there are " + known + ".\n");
}

asio::awaitable<HttpAnswer> HttpServer::Impl::Answer(const std::shared_ptr<Connection>& connection,
                                                     beast::flat_buffer& buffer,
                                                     const Request& request) {
  if (tls_mode == TlsMode::kRequired && !connection->stream.is_tls()) {
    co_return PlainAnswer(400, "This port requires TLS; use https:// in place of http://.\n");
  }
  const std::string& path = request.head().path;
  const auto page = pages.find(path);
  if (page == pages.end() && handler != nullptr) {
    co_return co_await AskHandler(connection, buffer, request);
  }
  const std::string& method = request.head().method;
  if (method != "GET" && method != "HEAD") {
    HttpAnswer answer = PlainAnswer(405, "Only GET and HEAD are served here.\n");
    answer.headers.emplace_back("Allow: GET, HEAD");
    co_return answer;
  }
  if (page == pages.end()) co_return NotFound(path);
  co_return co_await AskPage(page->second, limits.page_timeout_us);
}

asio::awaitable<HttpAnswer> HttpServer::Impl::AskHandler(
    const std::shared_ptr<Connection>& connection, beast::flat_buffer& buffer,
    const Request& request) {
  HttpRequest asked = request.head();
  asked.client = connection->client;
  asked.loopback_listener = loopback;
  asked.tls = connection->stream.is_tls();
  std::optional<HttpAnswer> refusal = handler->Refusal(asked);
  if (refusal) co_return std::move(*refusal);
  if (request.chunked()) co_return PlainAnswer(411, "Send the body with a Content-Length.\n");
  const uint64_t length = request.content_length().value_or(0);
  if (length > limits.max_body_bytes) {
    co_return PlainAnswer(413, "The request is too large; send at most " +
                                   std::to_string(limits.max_body_bytes) + " bytes.\n");
  }
  std::optional<std::string> body = co_await ReadBody(connection, buffer, length);
  if (!body) co_return PlainAnswer(400, "The body is shorter than its Content-Length.\n");
  asked.body = std::move(*body);
  const HttpPage handle = [this, &asked](Callback<HttpAnswer> done) {
    handler->Handle(std::move(asked), std::move(done));
  };
  co_return co_await AskPage(handle, limits.handler_timeout_us);
}

asio::awaitable<HttpAnswer> HttpServer::Impl::AskPage(const HttpPage& page, int64_t timeout_us) {
  auto pending = std::make_shared<Pending>(io);
  pending->timer.expires_after(Micros(timeout_us));
  page([self = shared_from_this(), pending](HttpAnswer answer) {
    // After a stop nobody runs this, and nobody waits for it.
    asio::post(self->io, [pending, answer = std::move(answer)]() mutable {
      pending->answer = std::move(answer);
      pending->timer.cancel();
    });
  });
  co_await pending->timer.async_wait(kAwait);
  if (!pending->answer) co_return PlainAnswer(503, "The node did not answer in time.\n");
  co_return std::move(*pending->answer);
}

asio::awaitable<bool> HttpServer::Impl::Write(const std::shared_ptr<Connection>& connection,
                                              HttpAnswer answer, const Request* request,
                                              bool keep) {
  const bool old = request != nullptr && request->is_http_1_0();
  const auto reason = http::obsolete_reason(static_cast<http::status>(answer.status));
  std::string text = (old ? "HTTP/1.0 " : "HTTP/1.1 ") + std::to_string(answer.status) + " " +
                     std::string(reason) + "\r\nContent-Type: " + answer.content_type +
                     "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";
  for (const std::string& header : answer.headers) text += header + "\r\n";
  text += "Content-Length: " + std::to_string(answer.body.size()) + "\r\n";
  if (keep == old) text += keep ? "Connection: keep-alive\r\n" : "Connection: close\r\n";
  text += "\r\n";
  const bool head = request != nullptr && request->head().method == "HEAD";
  if (!head) text += answer.body;
  ++requests;
  ExpireAfter(connection, limits.write_timeout_us);
  co_return co_await connection->stream.Write(text);
}

/// The last answer would be lost if the socket were closed while bytes of the client's lie unread.
asio::awaitable<void> HttpServer::Impl::Linger(const std::shared_ptr<Connection>& connection) {
  connection->stream.EndWriting();
  ExpireAfter(connection, kLingerUs);
  std::array<char, 4096> rest;
  for (size_t read = 0; read < kLingerBytes;) {
    auto [error, bytes] = co_await connection->socket.async_read_some(asio::buffer(rest), kAwait);
    if (error) co_return;
    read += bytes;
  }
}

void HttpServer::Impl::CloseAll() {
  error_code ignored;
  for (tcp::acceptor& acceptor : acceptors) acceptor.close(ignored);
  for (const auto& connection : connections) connection->Close();
}

// ---- the public face ----

HttpServer::HttpServer(HttpPages pages, const HttpLimits& limits)
    : impl_(std::make_shared<Impl>(std::move(pages), limits)) {}

HttpServer::~HttpServer() { Stop(); }

void HttpServer::SetHandler(HttpHandler* handler) {
  CHECK(!impl_->thread.joinable());
  impl_->handler = handler;
  if (handler != nullptr) impl_->limits.max_header_bytes += handler->extra_header_bytes();
}

void HttpServer::SetTls(const TlsContext* tls, TlsMode mode,
                        ClientCertificates client_certificates) {
  CHECK(!impl_->thread.joinable() && (tls != nullptr || mode == TlsMode::kOff));
  impl_->tls = tls;
  impl_->tls_mode = mode;
  impl_->client_certificates = client_certificates;
}

Status HttpServer::Start(const std::string& host, uint16_t port) {
  CHECK(!impl_->thread.joinable());
  const Result<Listening> listening = ListenOn(host, port, tcp::acceptor::max_listen_connections);
  if (!listening.ok()) {
    const bool is_ipv6 = host.find(':') != std::string::npos;
    const std::string address = (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
    return Error{ErrorCode::kUnavailable,
                 CannotListen("HTTP", address, listening.error(), "http.listen")};
  }
  impl_->port = listening->port;
  for (const int fd : listening->sockets) {
    impl_->acceptors.emplace_back(impl_->io, IsIpv6Socket(fd) ? tcp::v6() : tcp::v4(), fd);
    asio::co_spawn(impl_->io, impl_->Accept(impl_->acceptors.back()), asio::detached);
  }
  impl_->loopback = std::ranges::all_of(impl_->acceptors, [](const tcp::acceptor& acceptor) {
    error_code ignored;
    return IsLoopbackHost(acceptor.local_endpoint(ignored).address().to_string());
  });
  impl_->thread = std::thread([impl = impl_.get()] { impl->io.run(); });
  pthread_setname_np(impl_->thread.native_handle(), "http");
  log::Info("listening for http address={} port={}", host, this->port());
  return {};
}

uint16_t HttpServer::port() const { return impl_->port; }

void HttpServer::Stop() {
  if (!impl_->thread.joinable()) return;
  asio::post(impl_->io, [impl = impl_.get()] {
    impl->CloseAll();
    impl->io.stop();
  });
  impl_->thread.join();
}

HttpServer::Stats HttpServer::stats() const {
  return {.connections = impl_->connection_count,
          .requests = impl_->requests,
          .refused = impl_->refused};
}

}  // namespace jangada::server
