// gRPC's threads may use OpenSSL for as long as the process lives.
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <cstdlib>

#include "client/rpc/tls_settings.h"

namespace jangada::client {
namespace {

void UseOpenSsl() {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  if (context == nullptr) std::_Exit(1);
  SSL_CTX_free(context);
}

/// Handlers run in reverse order, so this one runs after any of OpenSSL's.
[[noreturn]] void UseTlsAndExit() {
  if (std::atexit(UseOpenSsl) != 0) std::_Exit(2);
  SecurityOptions options;
  options.tls = true;
  if (!LoadTlsSettings(options).value().enabled) std::_Exit(3);
  UseOpenSsl();
  std::exit(0);  // NOLINT(concurrency-mt-unsafe)
}

TEST(TlsExit, OpenSslStillWorksWhileTheProcessExits) {
  EXPECT_EXIT(UseTlsAndExit(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace jangada::client
