// For tests of handshakes: a server's certificate, and the first message of a client.
#pragma once

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "client/cli/cert/folder.h"
#include "server/net/tls_context.h"

namespace jangada::server {

inline std::unique_ptr<TlsContext> MakeServerTls() {
  namespace cert = client::cert;
  std::string folder = ::testing::TempDir() + "tls-XXXXXX";
  CHECK(mkdtemp(folder.data()) != nullptr);
  const cert::Identity authority = cert::MakeAuthority().value();
  cert::Folder(folder).AddAuthority(authority).value();
  cert::Folder(folder)
      .Add("node", cert::Issue(authority, {"node", "", {"localhost"}}, 90).value())
      .value();
  auto tls = TlsContext::Open(
      {folder + "/node/tls.crt", folder + "/node/tls.key", folder + "/ca.crt", {"CN=node"}});
  std::filesystem::remove_all(folder);
  return std::move(tls).value();
}

inline std::string ClientHello() {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  const std::shared_ptr<SSL> ssl(SSL_new(context.get()), SSL_free);
  BIO* const sent = BIO_new(BIO_s_mem());
  SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), sent);
  SSL_connect(ssl.get());
  std::string hello(BIO_ctrl_pending(sent), '\0');
  BIO_read(sent, hello.data(), static_cast<int>(hello.size()));
  return hello;
}

}  // namespace jangada::server
