#include "client/rpc/tls_settings.h"

#include <filesystem>

#include "base/x509.h"
#include "base/x509_lifetime.h"

namespace jangada::client {
namespace {

/// The key and the name of its file.
Result<std::pair<x509::PrivateKey, std::string>> ReadKey(const SecurityOptions& options,
                                                         const std::string& certificate_bytes) {
  std::string path = options.key_file;
  if (path.empty()) {
    const bool combined = certificate_bytes.find("PRIVATE KEY") != std::string::npos;
    path = combined ? options.cert_file
                    : std::filesystem::path(options.cert_file).replace_extension(".key").string();
  }
  TRY_ASSIGN(const std::string bytes, x509::ReadFile(path));
  TRY_ASSIGN(x509::PrivateKey key, x509::ParsePrivateKey(bytes, path));
  return std::pair(std::move(key), path);
}

Status LoadIdentity(const SecurityOptions& options, TlsSettings* settings) {
  TRY_ASSIGN(const std::string bytes, x509::ReadFile(options.cert_file));
  TRY_ASSIGN(x509::Certificates chain, x509::ParseCertificates(bytes, options.cert_file));
  TRY_ASSIGN(const auto key, ReadKey(options, bytes));
  chain = x509::InOrder(std::move(chain), key.first);
  if (const Status dates = x509::CheckDates(chain.front().get()); !dates.ok()) {
    return Error{ErrorCode::kPermissionDenied, options.cert_file + ": " + dates.error().message};
  }
  if (!x509::IsKeyOf(chain.front().get(), key.first)) {
    return Error{ErrorCode::kInvalidArgument, key.second + " is not the key of " +
                                                  options.cert_file + "; give the matching key"};
  }
  settings->certificate = x509::ToPem(chain);
  settings->key = x509::ToPem(key.first);
  return {};
}

}  // namespace

bool UsesTls(const SecurityOptions& options) {
  return options.tls.value_or(!options.ca_file.empty() || !options.cert_file.empty() ||
                              !options.server_name.empty() || !options.user.empty());
}

Result<TlsSettings> LoadTlsSettings(const SecurityOptions& options) {
  if (!UsesTls(options)) return TlsSettings();
  x509::KeepOpenSslAtExit();
  TlsSettings settings{.enabled = true, .server_name = options.server_name};
  if (!options.ca_file.empty()) {
    TRY_ASSIGN(const std::string bytes, x509::ReadFile(options.ca_file));
    TRY_ASSIGN(const auto authorities, x509::ParseCertificates(bytes, options.ca_file));
    settings.authorities = x509::ToPem(authorities);
  }
  if (!options.cert_file.empty()) TRY(LoadIdentity(options, &settings));
  return settings;
}

}  // namespace jangada::client
