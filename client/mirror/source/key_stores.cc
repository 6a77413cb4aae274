#include "client/mirror/source/key_stores.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>

#include <cctype>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/invalid.h"
#include "base/x509_system_trust.h"

namespace jangada::client::mirror {
namespace {

constexpr std::string_view kJksMagic = "\xfe\xed\xfe\xed";
constexpr char kDerSequence = 0x30;
constexpr std::string_view kPemDashes = "-----";

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;

Bio BioOf(std::string_view bytes) {
  return {BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_free};
}

/// PEM within a property has lost its line ends.
std::string WithLineEnds(std::string_view pem) {
  constexpr size_t kLineLength = 64;
  std::string out;
  for (bool is_label = false; !pem.empty(); is_label = !is_label) {
    const std::string_view part = pem.substr(0, pem.find(kPemDashes));
    pem.remove_prefix(std::min(part.size() + kPemDashes.size(), pem.size()));
    if (is_label) {
      out.append(kPemDashes).append(part).append(kPemDashes).append("\n");
      continue;
    }
    std::string body(part);
    std::erase_if(body, [](unsigned char c) { return std::isspace(c) != 0; });
    for (size_t at = 0; at < body.size(); at += kLineLength)
      out += body.substr(at, kLineLength) + "\n";
  }
  return out;
}

/// A JKS file has its certificates in the clear. Its keys need a cipher that only Java has.
Result<KeyStore> ReadJks(std::string_view bytes, const std::string& name) {
  constexpr int32_t kKeyEntry = 1;
  ByteReader in(bytes.substr(kJksMagic.size()));
  const auto take_sized = [&in](auto length) { return in.Take(in.Big<decltype(length)>()); };
  in.Big<int32_t>();  // the version
  KeyStore store;
  for (auto left = in.Big<uint32_t>(); left > 0 && in.ok(); --left) {
    const bool has_key = in.Big<int32_t>() == kKeyEntry;
    take_sized(uint16_t{});  // the alias
    in.Big<int64_t>();       // the date
    if (has_key) take_sized(uint32_t{});
    for (uint32_t chain = has_key ? in.Big<uint32_t>() : 1; chain > 0 && in.ok(); --chain) {
      take_sized(uint16_t{});  // "X.509"
      X509* const certificate = d2i_X509_bio(BioOf(take_sized(uint32_t{})).get(), nullptr);
      if (certificate != nullptr) store.certificates.emplace_back(certificate, X509_free);
    }
  }
  if (!in.ok()) return Invalid(name + " is cut short");
  return store;
}

Result<KeyStore> ReadPkcs12(std::string_view bytes, const std::string& name,
                            const std::string& password) {
  const std::unique_ptr<PKCS12, decltype(&PKCS12_free)> file(
      d2i_PKCS12_bio(BioOf(bytes).get(), nullptr), PKCS12_free);
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  if (file == nullptr || PKCS12_parse(file.get(), password.c_str(), &key, &own, &others) != 1) {
    return Invalid(
        name +
        " cannot be opened as PKCS #12; check its password. If it has the old ciphers of "
        "Java 8, convert it to PEM with `openssl pkcs12 -legacy`");
  }
  KeyStore store;
  if (key != nullptr) store.key.reset(key, EVP_PKEY_free);
  if (own != nullptr) store.certificates.emplace_back(own, X509_free);
  while (X509* const other = sk_X509_shift(others))
    store.certificates.emplace_back(other, X509_free);
  sk_X509_free(others);
  return store;
}

Result<KeyStore> ReadPem(const std::string& text, const std::string& name, std::string password) {
  KeyStore store;
  if (text.find("ENCRYPTED") != std::string::npos) {
    EVP_PKEY* const key =
        PEM_read_bio_PrivateKey(BioOf(text).get(), nullptr, nullptr, password.data());
    if (key == nullptr)
      return Invalid("the key in " + name + " cannot be opened; check ssl.key.password");
    store.key.reset(key, EVP_PKEY_free);
  } else if (const Result<x509::PrivateKey> key = x509::ParsePrivateKey(text, name); key.ok()) {
    store.key = *key;
  }
  const Result<x509::Certificates> certificates = x509::ParseCertificates(text, name);
  if (certificates.ok()) store.certificates = *certificates;
  if (!certificates.ok() && store.key == nullptr) return Invalid(certificates.error().message);
  return store;
}

/// Adds what the property holds or names.
Status AddToStore(const Properties& properties, const char* key, const char* password_key,
                  KeyStore& store) {
  const std::string value = FirstOf(properties, {key});
  if (value.empty()) return {};
  const bool is_file = std::string_view(key).ends_with(".location");
  const std::string name = is_file ? value : key;
  TRY_ASSIGN(const std::string bytes, is_file ? x509::ReadFile(value) : WithLineEnds(value));
  TRY_ASSIGN(const KeyStore read, ReadKeyStore(bytes, name, FirstOf(properties, {password_key}),
                                               FirstOf(properties, {"ssl.key.password"})));
  if (read.certificates.empty() && read.key == nullptr) {
    return Invalid(name + " holds no certificate that can be read; check " + password_key);
  }
  store.certificates.insert(store.certificates.end(), read.certificates.begin(),
                            read.certificates.end());
  if (read.key != nullptr) store.key = read.key;
  return {};
}

Status UseClientCertificate(const Properties& properties, SSL_CTX* context) {
  KeyStore own;
  for (const char* key :
       {"ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.key",
        "ssl.certificate.location", "ssl.certificate.pem", "ssl.key.location", "ssl.key.pem"}) {
    TRY(AddToStore(properties, key, "ssl.keystore.password", own));
  }
  if (own.certificates.empty() && own.key == nullptr) return {};
  if (own.key == nullptr) {
    return Invalid(
        "the client certificate has no key that can be read; convert a JKS key store with: "
        "keytool -importkeystore -srckeystore FILE -destkeystore client.p12 -deststoretype pkcs12");
  }
  const x509::Certificates chain = x509::InOrder(own.certificates, own.key);
  if (chain.empty() || SSL_CTX_use_certificate(context, chain.front().get()) != 1 ||
      SSL_CTX_use_PrivateKey(context, own.key.get()) != 1) {
    return Invalid("the client's key has no certificate that belongs to it");
  }
  for (size_t i = 1; i < chain.size(); ++i) SSL_CTX_add1_chain_cert(context, chain[i].get());
  return {};
}

}  // namespace

Result<KeyStore> ReadKeyStore(const std::string& bytes, const std::string& name,
                              const std::string& store_password, const std::string& key_password) {
  if (bytes.starts_with(kJksMagic)) return ReadJks(bytes, name);
  const bool is_der =
      bytes.starts_with(kDerSequence) && bytes.find(kPemDashes) == std::string::npos;
  return is_der ? ReadPkcs12(bytes, name, store_password) : ReadPem(bytes, name, key_password);
}

Result<std::shared_ptr<ssl_ctx_st>> MakeSourceTls(const Properties& properties) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (context == nullptr) return Error{ErrorCode::kInternal, "OpenSSL could not be started"};
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_read_ahead(context.get(), 1);
  KeyStore trusted;
  for (const char* key : {"ssl.truststore.location", "ssl.truststore.certificates",
                          "ssl.ca.location", "ssl.ca.pem"}) {
    TRY(AddToStore(properties, key, "ssl.truststore.password", trusted));
  }
  X509_STORE* const authorities = SSL_CTX_get_cert_store(context.get());
  X509_STORE_set_flags(authorities, X509_V_FLAG_PARTIAL_CHAIN);  // as Java: each one is an anchor
  for (const x509::Certificate& one : trusted.certificates)
    X509_STORE_add_cert(authorities, one.get());
  if (trusted.certificates.empty()) x509::TrustSystemAuthorities(authorities);
  TRY(UseClientCertificate(properties, context.get()));
  ERR_clear_error();
  return context;
}

}  // namespace jangada::client::mirror
