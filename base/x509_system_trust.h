// Lets OpenSSL trust the authorities of the system that it runs on. Any thread.
#pragma once

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include "base/system_authorities.h"

namespace jangada::x509 {

/// What cannot be read is left out; a handshake then fails for want of its authority.
inline void TrustSystemAuthorities(X509_STORE* store) {
  const SystemAuthorities system = FindSystemAuthorities();
  if (!system.file.empty()) X509_STORE_load_file(store, system.file.c_str());
  X509_STORE_load_path(store, system.folder.c_str());
  ERR_clear_error();
}

}  // namespace jangada::x509
