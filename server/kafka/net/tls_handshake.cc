#include "server/kafka/net/tls_handshake.h"

#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "server/kafka/net/await.h"
#include "server/kafka/net/session_group.h"
#include "server/kafka/net/tls_stream.h"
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
constexpr std::chrono::milliseconds kSlotRetry{250};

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
      wake_(socket.get_executor(), asio::steady_timer::time_point::max()) {
  if (listener.tls == TlsMode::kRequired) since_us_ = group.NowUs();
}

const std::shared_ptr<TlsStream>& TlsHandshake::stream() const { return work_->stream; }

bool TlsHandshake::IsOverdue(int64_t now_us) const {
  return since_us_ && now_us - *since_us_ > group_.options().handshake_timeout_us;
}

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
  since_us_ = group_.NowUs();
  const auto evict = [this] { Evict(); };
  while (!IsInterrupted() && !group_.handshakes().TryTake(this, address_, group_.NowUs(), evict)) {
    wake_.expires_after(kSlotRetry);
    co_await wake_.async_wait(kAwait);
  }
  wake_.expires_at(asio::steady_timer::time_point::max());
  const Outcome outcome = co_await RunSteps();
  group_.handshakes().Release(this);
  co_return outcome;
}

asio::awaitable<TlsHandshake::Outcome> TlsHandshake::RunSteps() {
  work_ = std::make_shared<Work>();
  work_->context = group_.options().tls->ServerContext(listener_.client_certificates);
  std::vector<char>& scratch = group_.buffers().scratch;
  for (size_t received = 0; received < kMaxHandshakeBytes;) {
    if (!IsInterrupted()) co_await socket_.async_wait(tcp::socket::wait_read, kAwait);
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
    if (!SubmitStep()) {
      co_return End(Outcome::kRefused, "this node cannot take more TLS handshakes now");
    }
    while (!IsInterrupted() && !work_->complete) co_await wake_.async_wait(kAwait);
    const std::optional<Result<bool>> complete = work_->complete;
    if (IsInterrupted() || !complete) co_return Interrupted();
    const std::string output = work_->stream->TakeOutput();
    // A failed write shows in the next read.
    if (!output.empty()) co_await asio::async_write(socket_, asio::buffer(output), kAwait);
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

void TlsHandshake::Evict() {
  is_evicted_ = true;
  wake_.cancel();
  error_code ignored;
  socket_.cancel(ignored);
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
