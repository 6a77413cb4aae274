#include "server/security/oidc/key_source.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

#include "base/crc32c.h"
#include "base/invalid.h"
#include "base/oauth.h"
#include "base/printable.h"
#include "base/text_file.h"

namespace jangada::server::security::oidc {
namespace {

constexpr int64_t kRequestMs = 5'000;

Result<KeySet> ReadKeysOf(const std::string& place, const std::string& json,
                          const KeySet& earlier) {
  Result<KeySet> keys = ReadKeySet(json, earlier);
  if (keys.ok()) return keys;
  return Invalid("'" + Printable(place) + "' is of no use: " + keys.error().message);
}

Result<KeySet> ReadKeysFile(const std::string& path, const KeySet& earlier) {
  TRY_ASSIGN(const std::string json, ReadTextFile(path, http::kMaxReplyBytes));
  return ReadKeysOf(path, json, earlier);
}

/// Kubernetes replaces the token every hour, so it is read for each request.
Result<std::string> BearerTokenOf(const IssuerConfig& issuer) {
  if (issuer.bearer_token_file.empty()) return std::string();
  return oauth::ReadSecretFile(issuer.bearer_token_file);
}

// The copy is one line that says whose keys these are and has their checksum, and then the keys.

std::string OriginOf(const IssuerConfig& issuer) {
  return issuer.issuer + " " + issuer.keys_url + " " + issuer.keys_file;
}
std::string PathOfCopy(const IssuerConfig& issuer, const std::string& folder) {
  return fmt::format("{}/oidc-keys-{:08x}", folder, Crc32c(issuer.issuer));
}
std::string FirstLineOf(const IssuerConfig& issuer, std::string_view json) {
  return fmt::format("1 {:08x} {}\n", Crc32c(json), Printable(OriginOf(issuer)));
}

bool WriteAndSync(const std::string& path, const std::string& text) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
  if (file < 0) return false;
  errno = ENOSPC;  // what a short write means
  const bool written =
      ::write(file, text.data(), text.size()) == std::ssize(text) && ::fsync(file) == 0;
  return ::close(file) == 0 && written;
}

}  // namespace

Status CheckFiles(const IssuerConfig& issuer) {
  const auto about = [](const char* option, const auto& read) {
    return read.ok() ? Status() : Invalid(std::string(option) + ": " + read.error().message);
  };
  if (!issuer.keys_file.empty()) TRY(about("keys_file", ReadKeysFile(issuer.keys_file, {})));
  if (!issuer.ca_file.empty()) {
    TRY(about("ca_file", ReadTextFile(issuer.ca_file, http::kMaxReplyBytes)));
  }
  return about("bearer_token_file", BearerTokenOf(issuer));
}

Result<KeySet> FetchKeys(const IssuerConfig& issuer, const KeySet& earlier,
                         const std::atomic<bool>& stop) {
  if (!issuer.keys_file.empty()) return ReadKeysFile(issuer.keys_file, earlier);
  http::Settings settings{.ca_file = issuer.ca_file, .timeout_ms = kRequestMs, .stop = &stop};
  TRY_ASSIGN(settings.bearer_token, BearerTokenOf(issuer));
  std::string url = issuer.keys_url;
  if (url.empty()) {
    TRY_ASSIGN(const oauth::Endpoints endpoints, oauth::Discover(issuer.issuer, settings));
    url = endpoints.keys;
    if (url.empty()) return Invalid("its discovery document has no jwks_uri");
    if (issuer.issuer.starts_with("https:") && !url.starts_with("https:")) {
      return Invalid("its discovery document names keys that are not served by https");
    }
  }
  TRY_ASSIGN(const std::string json, oauth::GetDocument(url, settings));
  return ReadKeysOf(url, json, earlier);
}

KeySet LoadKeys(const IssuerConfig& issuer, const std::string& folder) {
  const Result<std::string> text =
      ReadTextFile(PathOfCopy(issuer, folder), 2 * http::kMaxReplyBytes);
  if (!text.ok()) return {};
  const std::string json = text->substr(text->find('\n') + 1);
  if (*text != FirstLineOf(issuer, json) + json) return {};
  Result<KeySet> keys = ReadKeySet(json);
  return keys.ok() ? *std::move(keys) : KeySet();
}

Status SaveKeys(const IssuerConfig& issuer, const std::string& folder, const KeySet& keys) {
  const std::string path = PathOfCopy(issuer, folder);
  const std::string draft = path + ".new";
  const std::string json = WriteKeySet(keys);
  if (WriteAndSync(draft, FirstLineOf(issuer, json) + json) &&
      std::rename(draft.c_str(), path.c_str()) == 0) {
    return {};
  }
  const std::string why = std::generic_category().message(errno);
  // The old copy may hold a withdrawn key, which a restart must not bring back.
  ::unlink(path.c_str());
  ::unlink(draft.c_str());
  return Error{ErrorCode::kUnavailable, path + " cannot be written: " + why};
}

}  // namespace jangada::server::security::oidc
