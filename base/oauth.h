// The client's side of OAuth 2.0 (RFC 6749) and of OpenID Connect Discovery: what nodes, the
// console and the client library ask an identity provider. No error quotes a token or a secret. The
// calls block; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/http_client.h"
#include "base/result.h"

namespace jangada::oauth {

/// Of a provider's token; it holds some 1,200 groups that are named by UUIDs.
inline constexpr size_t kMaxTokenBytes = 64 << 10;

/// A provider's discovery document. What it does not offer is empty.
struct Endpoints {
  std::string keys;
  std::string authorization;
  std::string token;
  std::string device_authorization;
  std::string end_session;
  std::string revocation;
};

/// kUnavailable: no answer, or one that may pass. kInvalidArgument: this is no such issuer.
Result<Endpoints> Discover(const std::string& issuer, const http::Settings& settings);

/// The part of Discover that reads the document. Pure.
Result<Endpoints> ReadDiscoveryDocument(const std::string& issuer, std::string_view text);

/// The body of a 200; errors as Discover's.
Result<std::string> GetDocument(const std::string& url, const http::Settings& settings);

struct Client {
  std::string id;
  std::string secret = {};  // empty: a public client
};

/// Posts `form` as `client`, with its secret in a Basic header.
Result<http::Reply> Post(const std::string& url, const Client& client, http::Form form,
                         const http::Settings& settings);

/// A token endpoint's answer: tokens, or a refusal.
struct TokenAnswer {
  std::string access_token;   // empty: refused
  std::string id_token;       // may be empty
  std::string refresh_token;  // may be empty
  int64_t lifetime_ms = 0;    // 0: the provider did not say
  std::string error;          // "invalid_client", "authorization_pending"
  std::string refusal;        // the error and its description, as a printable sentence
};

/// `grant`: grant_type and what belongs to it. Errors as Discover's.
Result<TokenAnswer> RequestToken(const std::string& url, const Client& client, http::Form grant,
                                 const http::Settings& settings);

/// The part of RequestToken that reads the reply from `url`. Pure.
Result<TokenAnswer> ReadTokenAnswer(const std::string& url, const http::Reply& reply);

/// Whether the text can be a bearer token (RFC 6750, section 2.1) of at most kMaxTokenBytes.
bool IsBearerToken(std::string_view text);

/// The one line of a file with a token or a secret, however an editor saved it. kInvalidArgument.
Result<std::string> ReadSecretFile(const std::string& path);

}  // namespace jangada::oauth
