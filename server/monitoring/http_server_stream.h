// HttpStream: the bytes of one connection to the HTTP port, in TLS or in plaintext. OpenSSL works
// on the non-blocking socket, so a handshake that waits holds no thread. Closing the socket ends
// whatever waits. The server's thread.
#pragma once

#include <openssl/types.h>

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <string_view>

#include "server/net/tls_mode.h"

namespace jangada::server {

class TlsContext;

class HttpStream {
 public:
  explicit HttpStream(boost::asio::ip::tcp::socket& socket) : socket_(socket) {}

  /// Waits for the first byte, and completes the handshake if that begins one. False: it failed.
  boost::asio::awaitable<bool> Accept(const TlsContext& tls, ClientCertificates certificates);
  bool is_tls() const { return ssl_ != nullptr; }
  /// The client has sent bytes that the server would read, but has not come to yet.
  bool IsServersTurn() const;

  /// 0: the connection has ended.
  boost::asio::awaitable<size_t> ReadSome(boost::asio::mutable_buffer into);
  boost::asio::awaitable<bool> Write(std::string_view text);
  /// Tells the client that nothing more comes.
  void EndWriting();

 private:
  /// Repeats a call of OpenSSL, which returns 1 when it is done, each time the socket is ready.
  boost::asio::awaitable<bool> Complete(const std::function<int()>& call);

  boost::asio::ip::tcp::socket& socket_;
  std::shared_ptr<SSL> ssl_;
  bool awaits_write_ = false;
};

}  // namespace jangada::server
