// ClientStream: the bytes of one Kafka connection, in plaintext or in TLS records. It owns the
// socket, reads into a FrameCutter and writes the pieces of replies. On the connection's thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/kafka/net/frame_cutter.h"

namespace jangada::server::kafka {

class TlsStream;

/// Shared by the connections of a thread. Each may use them only until it suspends.
struct StreamBuffers {
  std::vector<char> scratch = std::vector<char>(64 << 10);
  std::vector<char> tls_input;
  std::string tls_output;
};

class ClientStream {
 public:
  struct ReadOutcome {
    bool got_bytes = false;
    bool may_have_more = false;
    std::optional<std::string> failure = {};  // why the connection must be closed
  };

  /// `buffers` outlives this. `on_progress` is called whenever the socket has taken bytes.
  ClientStream(boost::asio::ip::tcp::socket socket, StreamBuffers& buffers,
               std::function<void()> on_progress);

  boost::asio::ip::tcp::socket& socket() { return socket_; }
  int fd() { return socket_.native_handle(); }
  /// Sends TLS's close_notify first, if the socket takes it at once and no write is under way.
  void Close();

  /// Takes over after a handshake, and decrypts what came with the client's last message.
  void StartTls(std::shared_ptr<TlsStream> tls, FrameCutter& cutter);
  bool has_tls() const { return tls_ != nullptr; }
  /// Why the stream ends behind the frames that are cut already.
  const std::optional<std::string>& tls_end() const { return tls_end_; }
  /// A part of a TLS record has arrived.
  bool in_record() const;

  /// Reads once, without waiting. `finish_only`: there is no room to begin another frame.
  ReadOutcome Read(FrameCutter& cutter, bool finish_only);
  /// Ends when all of `pieces`, which it consumes, has left.
  boost::asio::awaitable<boost::system::error_code> Write(
      std::span<boost::asio::const_buffer> pieces);

  // Positions in the client's bytes, as they were on the wire.

  /// The end of what has arrived, whether it was read or not.
  uint64_t ArrivedBytes() const;
  /// Moves past the next frame, and returns where it began.
  uint64_t PassFrame(size_t frame_bytes) {
    return std::exchange(passed_bytes_, passed_bytes_ + sizeof(int32_t) + frame_bytes);
  }

 private:
  ReadOutcome ReadPlaintext(FrameCutter& cutter, bool finish_only);
  ReadOutcome ReadRecords(FrameCutter& cutter, bool finish_only);
  void Decrypt(FrameCutter& cutter);
  void SetLowWatermark(size_t missing_bytes);
  boost::asio::awaitable<boost::system::error_code> WriteRecords(
      std::span<boost::asio::const_buffer> pieces);

  boost::asio::ip::tcp::socket socket_;
  StreamBuffers& buffers_;
  const std::function<void()> on_progress_;
  uint64_t read_bytes_ = 0;
  uint64_t passed_bytes_ = 0;
  std::shared_ptr<TlsStream> tls_;  // null: plaintext, or the handshake is not complete
  std::optional<std::string> tls_end_;
  bool is_writing_records_ = false;  // it stays set after a failed write
  size_t low_watermark_ = 1;         // SO_RCVLOWAT
  size_t segment_bytes_ = 0;         // the most of one TCP segment; known with tls_
};

}  // namespace jangada::server::kafka
