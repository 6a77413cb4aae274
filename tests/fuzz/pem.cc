// Certificates and keys in PEM, from files and from the other side of a gRPC connection. A subject
// goes into logs, so it has no line end.
#include <openssl/evp.h>
#include <openssl/x509.h>

#include "base/check.h"
#include "base/x509.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {

void Run(std::string_view bytes) {
  (void)x509::ParsePrivateKey(bytes, "input");
  const Result<x509::Certificates> chain = x509::ParseCertificates(bytes, "input");
  if (!chain.ok()) return;
  CHECK(x509::Subject(chain->front().get()).find('\n') == std::string::npos);
  (void)x509::CheckDates(chain->front().get());
  CHECK(!x509::TrustStore(x509::Certificates()).Verify(*chain, x509::Role::kClient).ok());
}

std::vector<std::string> Seeds() {
  const unsigned char text[32] = "a,b+c\n";
  const x509::PrivateKey key(
      EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, text, sizeof text), EVP_PKEY_free);
  const x509::Certificate certificate(X509_new(), X509_free);
  X509* const made = certificate.get();
  for (const char* type : {"CN", "emailAddress"}) {
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made), type, MBSTRING_UTF8, text, -1, -1, 0);
  }
  ASN1_TIME_set(X509_getm_notBefore(made), 0);
  ASN1_TIME_set(X509_getm_notAfter(made), 1);
  X509_set_pubkey(made, key.get());
  CHECK(X509_sign(made, key.get(), nullptr) > 0);
  const std::string pem = x509::ToPem(x509::Certificates{certificate});
  CHECK(x509::ParseCertificates(pem, "seed").ok());
  return {pem, x509::ToPem(key)};
}

}  // namespace jangada::fuzz
