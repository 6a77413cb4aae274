// Certificates and private keys in PEM, over OpenSSL, for the node and its clients. An error is a
// sentence without a full stop that names the file or the certificate. Any thread.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::x509 {

using Certificate = std::shared_ptr<X509>;
using Certificates = std::vector<Certificate>;
using PrivateKey = std::shared_ptr<EVP_PKEY>;

inline constexpr int64_t kDaySeconds = 86'400;

/// The bytes of a regular file of at most 1 MiB.
Result<std::string> ReadFile(const std::string& path);

/// At least one. Text outside the PEM blocks is ignored, and so is a block whose first line is
/// commented out with `#`. Any other block that OpenSSL cannot read is an error, in which `source`
/// names the bytes.
Result<Certificates> ParseCertificates(std::string_view bytes, const std::string& source);
/// PKCS#8, PKCS#1 or SEC 1, without a passphrase.
Result<PrivateKey> ParsePrivateKey(std::string_view bytes, const std::string& source);

std::string ToPem(const Certificates& certificates);
std::string ToPem(const PrivateKey& key);  // PKCS#8

/// As Java, and so Kafka, names it (RFC 2253): "CN=alice,OU=payments,O=Example". Unlike there,
/// control characters are written in hexadecimal, as "\0A".
std::string Subject(const X509* certificate);
/// The spelling that stored rules may have: `=` and `#` within a value have no backslash, and the
/// parts around a `+` come in the opposite order.
std::string FormerSubject(const X509* certificate);
/// Seconds since 1970.
int64_t NotAfter(const X509* certificate);
/// "2027-01-31 12:00:00 UTC"
std::string FormatTime(int64_t seconds);

/// "the certificate 'CN=alice' expired on 2027-01-31 12:00:00 UTC; renew it"
Status CheckDates(const X509* certificate);
bool IsKeyOf(const X509* certificate, const PrivateKey& key);
/// In the order that TLS wants: the certificate of `key`, its issuer, and so on; then the others.
/// Unchanged if none belongs to the key.
Certificates InOrder(Certificates chain, const PrivateKey& key);

/// Why a verification failed, with the name of the certificate at fault.
std::string DescribeFailure(X509_STORE_CTX* verification);

enum class Role : uint8_t { kServer, kClient };

/// Trusted authorities. Each is a trust anchor, also one that is not self-signed.
class TrustStore {
 public:
  explicit TrustStore(const Certificates& authorities);

  /// Checks signatures, dates and key usage, but no host name. `chain` begins with the certificate
  /// in question; returns the path from it to its authority.
  Result<Certificates> Verify(const Certificates& chain, Role role) const;

  X509_STORE* get() const { return store_.get(); }

 private:
  std::shared_ptr<X509_STORE> store_;
};

}  // namespace jangada::x509
