#include "client/cli/cert/authority.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <utility>

#include "base/host_port.h"

namespace jangada::client::cert {
namespace {

/// By OpenSSL's number, in the syntax of its configuration.
using Extensions = std::vector<std::pair<int, std::string>>;

constexpr int kSerialBits = 128;

Error Failure() {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  return {ErrorCode::kInternal, std::string("OpenSSL cannot make the certificate: ") +
                                    (reason != nullptr ? reason : "it gives no reason")};
}

bool IsIpAddress(const std::string& text) {
  in6_addr ignored{};
  return inet_pton(AF_INET, text.c_str(), &ignored) == 1 ||
         inet_pton(AF_INET6, text.c_str(), &ignored) == 1;
}

bool AddAttribute(X509* certificate, const char* type, const std::string& value) {
  return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), type, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(value.c_str()), -1, -1,
                                    0) == 1;
}

Status DateAndSign(X509* certificate, const Identity& issuer, int32_t days) {
  const int64_t now = std::time(nullptr);
  int64_t end = now + days * x509::kDaySeconds;
  if (issuer.certificate.get() != certificate)
    end = std::min(end, x509::NotAfter(issuer.certificate.get()));
  const std::shared_ptr<BIGNUM> serial(BN_new(), BN_free);
  // Valid since yesterday, for machines whose clock is behind.
  const bool ok =
      BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
      ASN1_TIME_set(X509_getm_notBefore(certificate), now - x509::kDaySeconds) != nullptr &&
      ASN1_TIME_set(X509_getm_notAfter(certificate), end) != nullptr &&
      X509_sign(certificate, issuer.key.get(), EVP_sha256()) > 0;
  return ok ? Status() : Status(Failure());
}

/// Without an authority the certificate signs itself.
Result<Identity> Make(const Identity* authority, const Holder& holder, Extensions extensions,
                      int32_t days) {
  Identity made{
      .certificate = x509::Certificate(X509_new(), X509_free),
      .key = x509::PrivateKey(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free)};
  const Identity& issuer = authority != nullptr ? *authority : made;
  X509* const certificate = made.certificate.get();
  const bool named =
      made.key != nullptr && X509_set_version(certificate, X509_VERSION_3) == 1 &&
      X509_set_pubkey(certificate, made.key.get()) == 1 &&
      (holder.unit.empty() || AddAttribute(certificate, "OU", holder.unit)) &&
      AddAttribute(certificate, "CN", holder.name) &&
      X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate.get())) == 1;
  if (!named) return Failure();
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer.certificate.get(), certificate, nullptr, nullptr, 0);
  for (const auto& [type, value] : extensions) {
    const std::shared_ptr<X509_EXTENSION> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, type, value.c_str()), X509_EXTENSION_free);
    if (extension == nullptr || X509_add_ext(certificate, extension.get(), -1) != 1)
      return Failure();
  }
  TRY(DateAndSign(certificate, issuer, days));
  return made;
}

}  // namespace

Result<Identity> MakeAuthority() {
  // While one authority replaces another, both are trusted, and their names tell them apart.
  uint32_t number = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number) != 1) return Failure();
  return Make(nullptr, {.name = "Jangada authority " + std::to_string(number)},
              {{NID_basic_constraints, "critical,CA:TRUE"},
               {NID_key_usage, "critical,keyCertSign,cRLSign"}},
              kAuthorityDays);
}

Result<Identity> Issue(const Identity& authority, const Holder& holder, int32_t days) {
  std::string hosts;
  for (const std::string& host : holder.hosts) {
    CHECK(IsHost(host));
    if (!hosts.empty()) hosts += ',';
    hosts += (IsIpAddress(host) ? "IP:" : "DNS:") + host;
  }
  Extensions extensions = {
      {NID_basic_constraints, "critical,CA:FALSE"},
      {NID_key_usage, "critical,digitalSignature"},
      {NID_ext_key_usage, hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"},
      {NID_authority_key_identifier, "keyid"}};
  if (!hosts.empty()) extensions.emplace_back(NID_subject_alt_name, hosts);
  return Make(&authority, holder, std::move(extensions), days);
}

Result<x509::Certificate> Renew(const Identity& authority, const x509::Certificate& old,
                                int32_t days) {
  if (X509_verify(old.get(), authority.key.get()) != 1) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the certificate '" + x509::Subject(old.get()) +
                     "' comes from another authority; move its directory away, and create it anew"};
  }
  x509::Certificate renewed(X509_dup(old.get()), X509_free);
  TRY(DateAndSign(renewed.get(), authority, days));
  return renewed;
}

bool IsHost(const std::string& text) {
  if (IsIpAddress(text)) return true;
  const std::string name = text.starts_with("*.") ? text.substr(2) : text;
  return name.find_first_of(":[%") == std::string::npos &&
         name.find_first_not_of("0123456789.") != std::string::npos &&
         ParseHostPort(name + ":1").ok();
}

std::vector<std::string> HostsOf(const x509::Certificate& certificate) {
  const std::shared_ptr<GENERAL_NAMES> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) {
      hosts.emplace_back(name->d.dNSName->data, name->d.dNSName->data + name->d.dNSName->length);
    } else if (name->type == GEN_IPADD && (name->d.ip->length == 4 || name->d.ip->length == 16)) {
      char text[INET6_ADDRSTRLEN];
      hosts.emplace_back(inet_ntop(name->d.ip->length == 4 ? AF_INET : AF_INET6, name->d.ip->data,
                                   text, sizeof text));
    }
  }
  return hosts;
}

}  // namespace jangada::client::cert
