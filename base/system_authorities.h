// Where this system keeps the certificate authorities that it trusts. OpenSSL and libcurl have the
// places of the system that built them compiled in, and the tarball and the image run on others.
// Any thread.
#pragma once

#include <string>

namespace jangada {

struct SystemAuthorities {
  std::string file;    // all certificates in one file; empty: there is none
  std::string folder;  // one file for each, named by the hash of its subject
};

/// SSL_CERT_FILE and SSL_CERT_DIR if they are set, as in OpenSSL; else the places of the common
/// distributions of Linux.
SystemAuthorities FindSystemAuthorities();

}  // namespace jangada
