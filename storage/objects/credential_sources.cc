#include "storage/objects/credential_sources.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "base/text_file.h"
#include "storage/objects/credentials_file.h"
#include "storage/objects/s3_documents.h"
#include "storage/objects/s3_errors.h"
#include "storage/objects/s3_signer.h"

namespace jangada::storage {
namespace {

using Fetched = Result<FetchedCredentials>;

constexpr size_t kMaxSecretFileBytes = 256 << 10;
constexpr int64_t kLongestLifetimeSeconds = 86'400;
constexpr const char* kRelativeUri = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr const char* kFullUri = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr const char* kContainerTokenFile = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
/// The fixed addresses of the agents of ECS, and of EKS Pod Identity.
constexpr std::array<std::string_view, 3> kAgentOrigins = {
    "http://169.254.170.2", "http://169.254.170.23", "http://[fd00:ec2::23]"};
constexpr const char* kRolesPath = "/latest/meta-data/iam/security-credentials/";

Error NoCredentials(std::string sentence) {
  return {ErrorCode::kPermissionDenied, std::move(sentence)};
}

std::string FirstWord(const std::string& text) {
  const std::vector<std::string_view> words = SplitIntoWords(text);
  return words.empty() ? "" : std::string(words.front());
}

/// The issuer's own date gives the lifetime, so that this machine's clock does not matter.
FetchedCredentials WithLifetime(TemporaryCredentials issued, const HttpReply& reply) {
  const int64_t seconds = issued.expires_s - reply.date_s.value_or(HttpLoop::WallNowS());
  return {std::move(issued.credentials),
          std::clamp<int64_t>(seconds, 1, kLongestLifetimeSeconds) * 1'000};
}

Fetched FromFile(const S3Options& options) {
  const std::string option = "object_storage.credentials_file";
  const Result<std::string> text = ReadTextFile(options.credentials_file, kMaxSecretFileBytes);
  if (!text.ok()) return NoCredentials(option + ": " + text.error().message);
  const std::string profile = options.Variable("AWS_PROFILE");
  Result<Credentials> keys = ParseCredentialsFile(*text, profile.empty() ? "default" : profile);
  if (!keys.ok()) return NoCredentials(option + " " + keys.error().message);
  return FetchedCredentials{*std::move(keys)};
}

Fetched FromEnvironment(const S3Options& options) {
  // A Secret that was made by `echo` ends in a line break.
  const auto value = [&options](const char* name) {
    return std::string(Trimmed(options.Variable(name)));
  };
  Credentials keys{value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY"),
                   value("AWS_SESSION_TOKEN")};
  if (keys.IsWellFormed()) return FetchedCredentials{std::move(keys)};
  return NoCredentials("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must both hold a key");
}

Fetched ReadStsReply(const HttpReply& reply, const std::string& url, const std::string& token) {
  const std::string service = "the token service at " + url;
  if (reply.failure != HttpReply::Failure::kNone) {
    return TransferError(reply, service, "object_storage.sts_endpoint");
  }
  if (auto issued = ReadStsCredentials(reply.body)) return WithLifetime(*std::move(issued), reply);
  const ErrorDocument error = ReadErrorDocument(reply.body).value_or(ErrorDocument());
  const std::string answer = DescribeAnswer(reply.status, error, {token});
  if (reply.status >= 500 || reply.status == 429 || error.code == "Throttling" ||
      error.code == "IDPCommunicationError") {
    return Error{ErrorCode::kUnavailable, service + " fails (" + answer + "); check its state"};
  }
  return NoCredentials(service + " gives no credentials (" + answer +
                       "); check AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE, the role's trust "
                       "policy and object_storage.sts_endpoint");
}

void FromWebIdentity(const S3Options& options, const std::string& url, HttpLoop& loop,
                     CredentialSource::Done done) {
  // Read each time: Kubernetes replaces the token before it expires.
  const Result<std::string> text =
      ReadTextFile(options.Variable("AWS_WEB_IDENTITY_TOKEN_FILE"), kMaxSecretFileBytes);
  if (!text.ok()) {
    return done(NoCredentials("AWS_WEB_IDENTITY_TOKEN_FILE: " + text.error().message));
  }
  const std::string token = FirstWord(*text);
  const std::string session = options.Variable("AWS_ROLE_SESSION_NAME");
  std::map<std::string, std::string> form = {
      {"Action", "AssumeRoleWithWebIdentity"},
      {"Version", "2011-06-15"},
      {"RoleSessionName", session.empty() ? "jangada" : session},
      {"WebIdentityToken", token}};
  // MinIO takes the rights from the token where no role is named.
  if (const std::string role = options.Variable("AWS_ROLE_ARN"); !role.empty()) {
    form["RoleArn"] = role;
  }
  loop.Send({.method = "POST",
             .url = url + "/",
             .headers = {{"content-type", "application/x-www-form-urlencoded"}},
             .body = {Bytes(EncodeQuery(form))}},
            [url, token, done = std::move(done)](const HttpReply& reply) mutable {
              done(ReadStsReply(reply, url, token));
            });
}

Error MetadataError(const HttpReply& reply) {
  const std::string option = "object_storage.instance_metadata_url";
  if (reply.failure != HttpReply::Failure::kNone) {
    return TransferError(reply, "instance metadata", option);
  }
  const bool may_pass = reply.status >= 500 || reply.status == 429;
  return {may_pass ? ErrorCode::kUnavailable : ErrorCode::kPermissionDenied,
          "instance metadata gives no credentials (HTTP " + std::to_string(reply.status) +
              "); check that the instance has a role, and " + option};
}

/// Only the answer with the session's token has a hop limit, and a container is one hop further.
Error SessionError(const HttpReply& reply) {
  Error error = MetadataError(reply);
  if (reply.failure != HttpReply::Failure::kNone) {
    error.message += "; in a container, set the instance's metadata hop limit (IMDSv2) to 2";
  }
  return error;
}

/// `request` has the session's token, and the URL that lists the roles.
void FromInstanceRole(HttpRequest request, HttpLoop& loop, CredentialSource::Done done) {
  loop.Send(request, [request, &loop, done = std::move(done)](const HttpReply& roles) mutable {
    if (roles.status != 200) return done(MetadataError(roles));
    request.url += FirstWord(roles.body);
    loop.Send(std::move(request), [done = std::move(done)](const HttpReply& reply) mutable {
      std::optional<TemporaryCredentials> issued = ReadInstanceCredentials(reply.body);
      if (reply.status != 200 || !issued) return done(MetadataError(reply));
      done(WithLifetime(*std::move(issued), reply));
    });
  });
}

/// IMDSv2: a token for the session, the role's name, then its credentials.
void FromInstanceMetadata(const std::string& url, HttpLoop& loop, CredentialSource::Done done) {
  loop.Send({.method = "PUT",
             .url = url + "/latest/api/token",
             .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}},
             .avoids_proxy = true},
            [url, &loop, done = std::move(done)](const HttpReply& session) mutable {
              if (session.status != 200) return done(SessionError(session));
              FromInstanceRole({.method = "GET",
                                .url = url + kRolesPath,
                                .headers = {{"x-aws-ec2-metadata-token", FirstWord(session.body)}},
                                .avoids_proxy = true},
                               loop, std::move(done));
            });
}

Fetched ReadContainerReply(const HttpReply& reply) {
  const std::string service = "the container's credential endpoint";
  if (reply.failure != HttpReply::Failure::kNone)
    return TransferError(reply, service, "AWS_CONTAINER_CREDENTIALS_*");
  std::optional<TemporaryCredentials> issued = ReadInstanceCredentials(reply.body);
  if (reply.status == 200 && issued) return WithLifetime(*std::move(issued), reply);
  const bool may_pass = reply.status >= 500 || reply.status == 429;
  return Error{
      may_pass ? ErrorCode::kUnavailable : ErrorCode::kPermissionDenied,
      service + " gives no credentials (HTTP " + std::to_string(reply.status) +
          "); check the role of the task, or the association of the pod's service account"};
}

Result<HttpRequest> ContainerRequest(const S3Options& options) {
  TRY_ASSIGN(std::string url, ContainerCredentialsUrl(options));
  HttpRequest request{.method = "GET", .url = std::move(url), .avoids_proxy = true};
  std::string token = options.Variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  // Read each time: Kubernetes replaces the token before it expires.
  if (const std::string file = options.Variable(kContainerTokenFile); !file.empty()) {
    const Result<std::string> text = ReadTextFile(file, kMaxSecretFileBytes);
    if (!text.ok()) return NoCredentials(kContainerTokenFile + (": " + text.error().message));
    token = *text;
  }
  token.resize(std::min(token.find_first_of("\r\n"), token.size()));
  if (!token.empty()) request.headers["authorization"] = token;
  return request;
}

void FromContainer(const S3Options& options, HttpLoop& loop, CredentialSource::Done done) {
  Result<HttpRequest> request = ContainerRequest(options);
  if (!request.ok()) return done(request.error());
  loop.Send(*std::move(request), [done = std::move(done)](const HttpReply& reply) mutable {
    done(ReadContainerReply(reply));
  });
}

}  // namespace

Result<std::string> ContainerCredentialsUrl(const S3Options& options) {
  if (const std::string path = options.Variable(kRelativeUri); !path.empty()) {
    if (path.starts_with('/')) return std::string(kAgentOrigins.front()) + path;
    return NoCredentials(std::string(kRelativeUri) + " must begin with a slash");
  }
  std::string url = options.Variable(kFullUri);
  const bool names_agent = std::ranges::any_of(kAgentOrigins, [&url](std::string_view origin) {
    return url.starts_with(std::string(origin) + "/");
  });
  if (url.starts_with("https://") || names_agent || NamesLoopback(url)) return url;
  return NoCredentials(std::string(kFullUri) +
                       " must use https, or name loopback or the agent of ECS or EKS");
}

CredentialSource ChooseCredentialSource(const S3Options& options, const S3Address& address,
                                        HttpLoop& loop) {
  using Done = CredentialSource::Done;
  const auto has = [&options](const char* name) { return !options.Variable(name).empty(); };
  if (!options.credentials_file.empty()) {
    return {"object_storage.credentials_file", [&options](Done done) { done(FromFile(options)); }};
  }
  if (has("AWS_ACCESS_KEY_ID") || has("AWS_SECRET_ACCESS_KEY")) {
    return {"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
            [&options](Done done) { done(FromEnvironment(options)); }};
  }
  if (has("AWS_WEB_IDENTITY_TOKEN_FILE")) {
    return {"the role AWS_ROLE_ARN", [&options, &address, &loop](Done done) {
              FromWebIdentity(options, address.sts_url, loop, std::move(done));
            }};
  }
  if (!address.metadata_url.empty()) {
    return {"object_storage.instance_metadata_url", [&address, &loop](Done done) {
              FromInstanceMetadata(address.metadata_url, loop, std::move(done));
            }};
  }
  if (has(kRelativeUri) || has(kFullUri)) {
    return {"the container's role",
            [&options, &loop](Done done) { FromContainer(options, loop, std::move(done)); }};
  }
  return {"", [](Done done) {
            done(NoCredentials(
                "the node has no credentials for the bucket; set object_storage.credentials_file, "
                "or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and "
                "AWS_WEB_IDENTITY_TOKEN_FILE, or object_storage.instance_metadata_url"));
          }};
}

}  // namespace jangada::storage
