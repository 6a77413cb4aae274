#include "base/system_authorities.h"

#include <unistd.h>

#include <array>
#include <cstdlib>

namespace jangada {
namespace {

constexpr auto kAuthorityFiles = std::to_array<const char*>({
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch, our image
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, Red Hat, Amazon Linux
    "/etc/pki/tls/certs/ca-bundle.crt",                   // their older releases
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",
});

std::string VariableOr(const char* name, const char* fallback) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : fallback;
}

const char* FirstAuthorityFile() {
  for (const char* file : kAuthorityFiles) {
    if (access(file, R_OK) == 0) return file;
  }
  return "";
}

}  // namespace

SystemAuthorities FindSystemAuthorities() {
  return {.file = VariableOr("SSL_CERT_FILE", FirstAuthorityFile()),
          .folder = VariableOr("SSL_CERT_DIR", "/etc/ssl/certs")};
}

}  // namespace jangada
