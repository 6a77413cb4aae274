// The TLS side of a Session: the handshake, whose steps run on the worker pool while the session's
// thread does the I/O, and the reads and writes of records through the buffers of its group.
#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "server/kafka/net/await.h"
#include "server/kafka/net/session.h"
#include "server/kafka/net/session_group.h"
#include "server/kafka/net/tls_stream.h"
#include "server/net/sockets.h"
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
/// Ciphertext of one system call: enough to make it cheap, and it stays in the processor's cache.
constexpr size_t kChunkBytes = 256 << 10;

/// Takes the plaintext of one full record, or all that is left, off `pieces`. Only pieces that
/// share a record are copied, to `scratch`.
std::string_view NextRecord(std::span<asio::const_buffer>& pieces, char* scratch) {
  size_t size = 0;
  while (!pieces.empty() && size < TlsStream::kRecordBytes) {
    asio::const_buffer& piece = pieces.front();
    const std::string_view part(static_cast<const char*>(piece.data()),
                                std::min(piece.size(), TlsStream::kRecordBytes - size));
    piece += part.size();
    if (piece.size() == 0) pieces = pieces.subspan(1);
    if (size == 0 && (pieces.empty() || part.size() == TlsStream::kRecordBytes)) return part;
    size += part.copy(scratch + size, part.size());
  }
  return {scratch, size};
}

}  // namespace

/// Belongs to the worker while a step runs, which may outlast the session.
struct Session::Handshake {
  std::shared_ptr<SSL_CTX> context;
  std::shared_ptr<TlsStream> stream;
  std::string input;
  std::optional<Result<bool>> outcome;  // of the last step; set on the session's thread
};

asio::awaitable<void> Session::Negotiate() {
  const bool required = connection_->listener().tls == TlsMode::kRequired;
  if (required) handshake_since_us_ = accepted_us_;
  char first = 0;
  const auto [error, bytes] =
      co_await socket_.async_receive(asio::buffer(&first, 1), tcp::socket::message_peek, kAwait);
  if (error) Close("the peer ended it");
  if (closed_) co_return;
  if (first != kHandshakeRecord) {
    if (!required) co_return;
    RefuseHandshake("the client does not speak TLS; set its security.protocol to SSL or SASL_SSL");
    co_return;
  }
  handshake_since_us_ = group_.NowUs();
  const auto evict = [this] { Refuse("its TLS handshake had to give way to another"); };
  while (!closed_ && !group_.handshakes().TryTake(this, address_, group_.NowUs(), evict)) {
    reader_wake_.expires_after(kSlotRetry);
    co_await reader_wake_.async_wait(kAwait);
  }
  reader_wake_.expires_at(asio::steady_timer::time_point::max());
  if (!closed_) co_await RunHandshake();
  group_.handshakes().Release(this);
  handshake_since_us_.reset();
}

asio::awaitable<void> Session::RunHandshake() {
  const auto handshake = std::make_shared<Handshake>();
  handshake->context =
      group_.options().tls->ServerContext(connection_->listener().client_certificates);
  for (size_t received = 0; received < kMaxHandshakeBytes;) {
    co_await socket_.async_wait(tcp::socket::wait_read, kAwait);
    if (closed_) co_return;
    error_code error;
    const size_t bytes =
        socket_.read_some(asio::buffer(group_.scratch(), TlsStream::kRecordBytes), error);
    if (error == asio::error::would_block) continue;
    if (error)
      co_return Refuse(
          "the client gave up its TLS handshake; check that it trusts this node's certificate");
    received += bytes;
    handshake->input.assign(group_.scratch().data(), bytes);
    SubmitStep(handshake);
    while (!closed_ && !handshake->outcome) co_await reader_wake_.async_wait(kAwait);
    if (closed_) co_return;
    const std::string output = handshake->stream->TakeOutput();
    // A failed write shows in the next read.
    if (!output.empty()) co_await asio::async_write(socket_, asio::buffer(output), kAwait);
    if (closed_) co_return;
    const Result<bool>& complete = *handshake->outcome;
    if (!complete.ok()) co_return RefuseHandshake(complete.error().message);
    if (*complete) co_return OnHandshake(*handshake);
  }
  RefuseHandshake("the client's handshake is too large");
}

void Session::SubmitStep(const std::shared_ptr<Handshake>& handshake) {
  handshake->outcome.reset();
  // The queue keeps nothing of a session that closes while its step waits there.
  auto step = [queued = std::weak_ptr(handshake), mailbox = group_.mailbox(),
               self = weak_from_this()] {
    const std::shared_ptr<Handshake> work = queued.lock();
    if (work == nullptr) return;
    if (work->stream == nullptr) work->stream = std::make_shared<TlsStream>(work->context.get());
    work->stream->Feed(work->input);
    mailbox->Post([work, self, outcome = work->stream->Handshake()] {
      work->outcome = outcome;
      if (const auto session = self.lock()) session->reader_wake_.cancel();
    });
  };
  // Handshakes have a turn of their own, apart from the logins of their address.
  if (!group_.security().workers().TrySubmit("tls " + address_, std::move(step))) {
    Refuse("this node cannot take more TLS handshakes now");
  }
}

void Session::OnHandshake(const Handshake& handshake) {
  tls_ = handshake.stream;
  segment_bytes_ = LargestSegmentOf(socket_.native_handle());
  // No reply follows the client's last message, and Nagle's algorithm holds back its first request.
  AcknowledgeNow(socket_.native_handle());
  connection_->OnTls();
  if (const auto certificate = group_.options().tls->CertificateOf(tls_->ssl())) {
    connection_->OnCertificate(certificate->subject, certificate->is_node,
                               certificate->former_subject);
  }
  Decrypt();  // the first request may have come with the end of the handshake
}

void Session::RefuseHandshake(const std::string& why) {
  group_.options().tls->LogRefusal("kafka", address_, why);
  group_.security().NoteFailedLogin(*connection_->caller(), why);
  Close(why);
}

bool Session::ReadRecords(bool full) {
  // Reads as far beyond the frame under way as without TLS; without room, only to the record's end.
  const size_t most =
      full ? tls_->wanted() : std::min(cutter_.missing() + group_.scratch().size(), kChunkBytes);
  std::vector<char>& buffer = group_.tls_input();
  buffer.resize(kChunkBytes);
  error_code error;
  const size_t bytes = socket_.read_some(asio::buffer(buffer, most), error);
  if (error) return OnReadError(error);
  tls_->Feed({buffer.data(), bytes});
  Decrypt();
  return bytes == most;
}

/// All that was fed, so that no plaintext waits where the socket's readiness would not tell of it.
void Session::Decrypt() {
  handed_on_ += tls_->TakeOverhead();  // it is compared with bytes on the wire
  BeforeBytes(tls_->unread());
  while (true) {
    const std::span<char> space = cutter_.Space();
    const bool fits = space.size() > TlsStream::kRecordBytes;
    const Result<size_t> bytes = tls_->Read(fits ? space : std::span(group_.scratch()));
    if (!bytes.ok()) tls_end_ = bytes.error().message;
    if (!bytes.ok() || *bytes == 0) break;
    fits ? cutter_.OnFilled(*bytes) : cutter_.Append({group_.scratch().data(), *bytes});
  }
  AfterBytes();
  SetLowWatermark();
}

/// Clients send a large request record by record, and waking for each costs as much as decrypting
/// it. So the socket counts as readable only once it has much of what must still come.
void Session::SetLowWatermark() {
  // Of what the frame lacks, tls_ may hold a record. And a client with Nagle's algorithm holds back
  // up to a segment until this session has read.
  const size_t held = TlsStream::kRecordBytes + segment_bytes_;
  const size_t missing = cutter_.missing();
  const bool large = missing >= held + TlsStream::kRecordBytes;
  const size_t bytes = large ? std::min(missing - held, kChunkBytes) : 1;
  if (closed_ || std::exchange(low_watermark_, bytes) == bytes) return;
  error_code ignored;
  socket_.set_option(tcp::socket::receive_low_watermark(static_cast<int>(bytes)), ignored);
}

asio::awaitable<error_code> Session::WriteRecords(std::span<asio::const_buffer> pieces) {
  while (!pieces.empty() && !closed_) {
    std::string& chunk = group_.tls_output();
    chunk.clear();
    while (!pieces.empty() && chunk.size() < kChunkBytes) {
      const std::string_view record = NextRecord(pieces, group_.scratch().data());
      if (!record.empty() && !tls_->Write(record, &chunk)) co_return asio::error::broken_pipe;
    }
    error_code error;
    const size_t sent = socket_.write_some(asio::buffer(chunk), error);
    if (error && error != asio::error::would_block) co_return error;
    if (sent > 0) active_us_ = taken_us_ = group_.NowUs();
    if (sent < chunk.size()) {
      const std::string rest = chunk.substr(sent);  // other sessions use the chunk meanwhile
      const auto [failure, bytes] = co_await asio::async_write(socket_, asio::buffer(rest), kAwait);
      if (failure) co_return failure;
      active_us_ = taken_us_ = group_.NowUs();
    } else if (!pieces.empty()) {
      co_await asio::post(socket_.get_executor(), asio::use_awaitable);  // Raft lives here too
    }
  }
  co_return error_code();
}

/// If the socket takes it at once, and not in the middle of a record.
void Session::SendCloseNotify() {
  if (tls_ == nullptr || writing_bytes_ > 0) return;
  const std::string alert = tls_->CloseNotify();
  error_code ignored;
  socket_.write_some(asio::buffer(alert), ignored);
}

}  // namespace jangada::server::kafka
