#include "server/kafka/net/tls_handshake.h"

#include <poll.h>

#include <boost/asio/write.hpp>
#include <optional>
#include <utility>

#include "server/kafka/net/await.h"
#include "server/kafka/net/session_group.h"
#include "server/kafka/net/tls_stream.h"
#include "server/net/handshake_trouble.h"
#include "server/net/tls_context.h"
#include "server/security/worker_pool.h"

namespace jangada::server::kafka {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// The type of a TLS handshake record. As the first byte of a request it would mean 369 MB.
constexpr char kHandshakeRecord = 0x16;
/// All that a client may send for a handshake, its certificates included.
constexpr size_t kMaxHandshakeBytes = 64 << 10;
/// A handshake whose client has taken so long may be evicted for another.
constexpr int64_t kHandshakeStalledUs = 2'000'000;
/// An ordinary handshake has a few steps. Beyond these all time counts against the client, or one
/// that sends byte by byte could keep it the node's turn for ever.
constexpr int kOrdinarySteps = 16;

bool HasHungUp(tcp::socket& socket) {
  pollfd polled{.fd = socket.native_handle(), .events = POLLRDHUP, .revents = 0};
  return poll(&polled, 1, 0) > 0;
}

}  // namespace

/// Belongs to the worker while a step runs, which may outlast the connection.
struct TlsHandshake::Work {
  std::shared_ptr<SSL_CTX> context;
  std::shared_ptr<TlsStream> stream;
  std::string input;
  std::optional<Result<bool>> complete;  // after the last step; set on the connection's thread
};

TlsHandshake::TlsHandshake(tcp::socket& socket, const std::string& address,
                           const ListenerPolicy& listener, SessionGroup& group)
    : socket_(socket),
      address_(address),
      listener_(listener),
      group_(group),
      wake_(socket.get_executor(), asio::steady_timer::time_point::max()),
      stage_since_us_(group.NowUs()) {}

const std::shared_ptr<TlsStream>& TlsHandshake::stream() const { return work_->stream; }

// ---- whose time it is ----

void TlsHandshake::Enter(Stage stage) {
  const int64_t now_us = group_.NowUs();
  if (stage_ == Stage::kClientsTurn || steps_ >= kOrdinarySteps)
    client_us_ += now_us - stage_since_us_;
  stage_ = stage;
  stage_since_us_ = now_us;
}

bool TlsHandshake::IsNodesTurn() const {
  if (steps_ >= kOrdinarySteps) return false;
  error_code ignored;
  return stage_ == Stage::kQueued || stage_ == Stage::kAtWorker || socket_.available(ignored) > 0;
}

int64_t TlsHandshake::ClientUs(int64_t now_us) const {
  return IsNodesTurn() ? 0 : client_us_ + now_us - stage_since_us_;
}

bool TlsHandshake::IsStalled(int64_t now_us) const {
  return ClientUs(now_us) >= kHandshakeStalledUs;
}

bool TlsHandshake::Sweep(int64_t now_us) {
  if (stage_ == Stage::kFirstByte && listener_.tls != TlsMode::kRequired) return true;
  if (stage_ != Stage::kQueued) return ClientUs(now_us) <= group_.options().handshake_timeout_us;
  if (now_us - stage_since_us_ > kLongHandshakeWaitUs) NoteHandshakeWaits("Kafka", address_);
  return !HasHungUp(socket_);
}

void TlsHandshake::OnBegun() {
  Enter(Stage::kClientsTurn);
  wake_.cancel();
}

// ---- the handshake ----

asio::awaitable<TlsHandshake::Outcome> TlsHandshake::Run() {
  char first = 0;
  const auto [error, bytes] =
      co_await socket_.async_receive(asio::buffer(&first, 1), tcp::socket::message_peek, kAwait);
  if (error || IsInterrupted()) co_return Interrupted();
  if (first != kHandshakeRecord) {
    if (listener_.tls != TlsMode::kRequired) co_return Outcome::kPlaintext;
    co_return End(Outcome::kFailed,
                  "the client does not speak TLS; set its security.protocol to SSL or SASL_SSL");
  }
  Enter(Stage::kQueued);
  HandshakeQueue& queue = group_.handshakes();
  queue.Add(this, group_.NowUs());
  while (!IsInterrupted() && stage_ == Stage::kQueued) co_await wake_.async_wait(kAwait);
  Outcome outcome = Outcome::kClosed;
  if (IsInterrupted() || HasHungUp(socket_)) {
    outcome = Interrupted();  // no signature for a client that has given up
  } else {
    outcome = co_await RunSteps();
  }
  queue.Remove(this, group_.NowUs());
  co_return outcome;
}

asio::awaitable<TlsHandshake::Outcome> TlsHandshake::RunSteps() {
  work_ = std::make_shared<Work>();
  work_->context = group_.options().tls->ServerContext(listener_.client_certificates);
  std::vector<char>& scratch = group_.buffers().scratch;
  for (size_t received = 0; received < kMaxHandshakeBytes;) {
    co_await socket_.async_wait(tcp::socket::wait_read, kAwait);
    if (IsInterrupted()) co_return Interrupted();
    error_code error;
    const size_t bytes = socket_.read_some(asio::buffer(scratch, TlsStream::kRecordBytes), error);
    if (error == asio::error::would_block) continue;
    if (error) {
      co_return End(
          Outcome::kRefused,
          "the client gave up its TLS handshake; check that it trusts this node's certificate");
    }
    received += bytes;
    work_->input.assign(scratch.data(), bytes);
    Enter(Stage::kAtWorker);
    if (!SubmitStep()) {
      co_return End(Outcome::kRefused, "this node cannot take more TLS handshakes now");
    }
    while (!IsInterrupted() && !work_->complete) co_await wake_.async_wait(kAwait);
    const std::optional<Result<bool>> complete = work_->complete;
    if (IsInterrupted() || !complete) co_return Interrupted();
    Enter(Stage::kClientsTurn);
    ++steps_;
    group_.handshakes().OnStepDone(this, group_.NowUs());
    const std::string output = work_->stream->TakeOutput();
    // A failed write shows in the next read.
    if (!output.empty() && !IsInterrupted())
      co_await asio::async_write(socket_, asio::buffer(output), kAwait);
    if (IsInterrupted()) co_return Interrupted();
    if (!complete->ok()) co_return End(Outcome::kFailed, complete->error().message);
    if (**complete) co_return Outcome::kComplete;
  }
  co_return End(Outcome::kFailed, "the client's handshake is too large");
}

bool TlsHandshake::SubmitStep() {
  work_->complete.reset();
  // The queue keeps nothing of a connection that closes while its step waits there.
  auto step = [queued = std::weak_ptr(work_), mailbox = group_.mailbox(), self = weak_from_this()] {
    const std::shared_ptr<Work> work = queued.lock();
    if (work == nullptr) return;
    if (work->stream == nullptr) work->stream = std::make_shared<TlsStream>(work->context.get());
    work->stream->Feed(work->input);
    mailbox->Post([work, self, complete = work->stream->Handshake()] {
      work->complete = complete;
      if (const auto handshake = self.lock()) handshake->wake_.cancel();
    });
  };
  // Handshakes have a turn of their own, apart from the logins of their address.
  return group_.security().workers().TrySubmit("tls " + address_, std::move(step));
}

void TlsHandshake::OnEvicted() {
  is_evicted_ = true;
  wake_.cancel();
  error_code ignored;
  socket_.cancel(ignored);  // NOLINT(bugprone-unused-return-value): it is `ignored` again
}

TlsHandshake::Outcome TlsHandshake::Interrupted() {
  if (is_evicted_) return End(Outcome::kRefused, "its TLS handshake had to give way to another");
  return End(Outcome::kClosed, "the peer ended it");
}

TlsHandshake::Outcome TlsHandshake::End(Outcome outcome, std::string reason) {
  reason_ = std::move(reason);
  return outcome;
}

}  // namespace jangada::server::kafka
