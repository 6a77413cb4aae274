// OpenSSL frees its state when the process exits. One of gRPC's threads may begin a handshake just
// then, and would crash.
#pragma once

#include <openssl/crypto.h>

namespace jangada::x509 {

/// Has an effect only before the process's first use of OpenSSL.
inline void KeepOpenSslAtExit() { (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

}  // namespace jangada::x509
