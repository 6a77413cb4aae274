#include "server/kafka/net/client_stream.h"

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <limits>

#include "server/kafka/net/await.h"
#include "server/kafka/net/tls_stream.h"
#include "server/net/sockets.h"

// NOLINTBEGIN(bugprone-unused-return-value): Asio also returns the error_code that it has set.
namespace jangada::server::kafka {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// Ciphertext of one system call: enough to make it cheap, and it stays in the processor's cache.
constexpr size_t kChunkBytes = 256 << 10;
constexpr size_t kPlaintextWriteBytes = 1 << 20;

ClientStream::ReadOutcome OutcomeOf(const error_code& error) {
  if (error == asio::error::would_block) return {};
  if (error == asio::error::eof) return {.failure = "the peer ended it"};
  return {.failure = "the connection failed: " + error.message()};
}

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

ClientStream::ClientStream(tcp::socket socket, StreamBuffers& buffers,
                           std::function<void()> on_progress)
    : socket_(std::move(socket)), buffers_(buffers), on_progress_(std::move(on_progress)) {
  error_code ignored;
  socket_.non_blocking(true, ignored);
  socket_.set_option(tcp::no_delay(true), ignored);
  AskWhoIsSilent(fd());
}

void ClientStream::Close() {
  error_code ignored;
  if (tls_ != nullptr && !is_writing_records_) {
    const std::string alert = tls_->CloseNotify();
    socket_.write_some(asio::buffer(alert), ignored);
  }
  socket_.close(ignored);
}

void ClientStream::StartTls(std::shared_ptr<TlsStream> tls, FrameCutter& cutter) {
  tls_ = std::move(tls);
  segment_bytes_ = LargestSegmentOf(fd());
  // No reply follows the client's last message, and Nagle's algorithm holds back its first request.
  AcknowledgeNow(fd());
  Decrypt(cutter);
}

bool ClientStream::in_record() const { return tls_ != nullptr && tls_->in_record(); }

uint64_t ClientStream::ArrivedBytes() const {
  error_code ignored;
  return read_bytes_ + socket_.available(ignored);
}

// ---- reading ----

ClientStream::ReadOutcome ClientStream::Read(FrameCutter& cutter, bool finish_only) {
  return has_tls() ? ReadRecords(cutter, finish_only) : ReadPlaintext(cutter, finish_only);
}

ClientStream::ReadOutcome ClientStream::ReadPlaintext(FrameCutter& cutter, bool finish_only) {
  const size_t most = finish_only ? cutter.missing() : std::numeric_limits<size_t>::max();
  const std::span<char> space = cutter.Space();
  const size_t room = std::min(space.size(), most);
  const size_t ahead = std::min(most - room, cutter.read_ahead());
  const std::array<asio::mutable_buffer, 2> buffers = {asio::buffer(space.data(), room),
                                                       asio::buffer(buffers_.scratch, ahead)};
  error_code error;
  const size_t bytes = socket_.read_some(buffers, error);
  if (error) return OutcomeOf(error);
  read_bytes_ += bytes;
  const size_t straight = std::min(bytes, room);  // these lie in the frame under way already
  if (straight > 0) cutter.OnFilled(straight);
  cutter.Append({buffers_.scratch.data(), bytes - straight});
  return {.got_bytes = true, .may_have_more = bytes == asio::buffer_size(buffers)};
}

ClientStream::ReadOutcome ClientStream::ReadRecords(FrameCutter& cutter, bool finish_only) {
  // Reads as far beyond the frame under way as without TLS; without room, only to the record's end.
  const size_t most = finish_only
                          ? tls_->wanted()
                          : std::min(cutter.missing() + buffers_.scratch.size(), kChunkBytes);
  std::vector<char>& buffer = buffers_.tls_input;
  buffer.resize(kChunkBytes);
  error_code error;
  const size_t bytes = socket_.read_some(asio::buffer(buffer, most), error);
  if (error) return OutcomeOf(error);
  tls_->Feed({buffer.data(), bytes});
  Decrypt(cutter);
  return {.got_bytes = true, .may_have_more = bytes == most};
}

/// All that was fed, so that no plaintext waits where the socket's readiness would not tell of it.
void ClientStream::Decrypt(FrameCutter& cutter) {
  passed_bytes_ += tls_->TakeOverhead();
  read_bytes_ += tls_->unread();
  while (true) {
    const std::span<char> space = cutter.Space();
    const bool fits = space.size() > TlsStream::kRecordBytes;
    const Result<size_t> bytes = tls_->Read(fits ? space : std::span(buffers_.scratch));
    if (!bytes.ok()) tls_end_ = bytes.error().message;
    if (!bytes.ok() || *bytes == 0) break;
    fits ? cutter.OnFilled(*bytes) : cutter.Append({buffers_.scratch.data(), *bytes});
  }
  SetLowWatermark(cutter.missing());
}

/// Clients send a large request record by record, and waking for each costs as much as decrypting
/// it. So the socket counts as readable only once it has much of what must still come.
void ClientStream::SetLowWatermark(size_t missing_bytes) {
  // Of what the frame lacks, tls_ may hold a record. And a client with Nagle's algorithm holds back
  // up to a segment until this session has read.
  const size_t held = TlsStream::kRecordBytes + segment_bytes_;
  const bool large = missing_bytes >= held + TlsStream::kRecordBytes;
  const size_t bytes = large ? std::min(missing_bytes - held, kChunkBytes) : 1;
  if (std::exchange(low_watermark_, bytes) == bytes) return;
  error_code ignored;
  socket_.set_option(tcp::socket::receive_low_watermark(static_cast<int>(bytes)), ignored);
}

// ---- writing ----

asio::awaitable<error_code> ClientStream::Write(std::span<asio::const_buffer> pieces) {
  if (has_tls()) {
    is_writing_records_ = true;
    const error_code error = co_await WriteRecords(pieces);
    is_writing_records_ = error.failed();
    co_return error;
  }
  const auto next_bytes = [this](const error_code& error, size_t /*written*/) -> size_t {
    on_progress_();
    return error ? 0 : kPlaintextWriteBytes;
  };
  const auto [error, bytes] = co_await asio::async_write(socket_, pieces, next_bytes, kAwait);
  co_return error;
}

asio::awaitable<error_code> ClientStream::WriteRecords(std::span<asio::const_buffer> pieces) {
  while (!pieces.empty() && socket_.is_open()) {
    std::string& chunk = buffers_.tls_output;
    chunk.clear();
    while (!pieces.empty() && chunk.size() < kChunkBytes) {
      const std::string_view record = NextRecord(pieces, buffers_.scratch.data());
      if (!record.empty() && !tls_->Write(record, &chunk)) co_return asio::error::broken_pipe;
    }
    error_code error;
    const size_t sent = socket_.write_some(asio::buffer(chunk), error);
    if (error && error != asio::error::would_block) co_return error;
    if (sent > 0) on_progress_();
    if (sent < chunk.size()) {
      const std::string rest = chunk.substr(sent);  // other sessions use the chunk meanwhile
      const auto [failure, bytes] = co_await asio::async_write(socket_, asio::buffer(rest), kAwait);
      if (failure) co_return failure;
      on_progress_();
    } else if (!pieces.empty()) {
      co_await asio::post(socket_.get_executor(), asio::use_awaitable);  // Raft lives here too
    }
  }
  co_return error_code();
}

}  // namespace jangada::server::kafka
// NOLINTEND(bugprone-unused-return-value)
