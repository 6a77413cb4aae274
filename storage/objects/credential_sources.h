// Where credentials come from: the first that is configured of the credentials file, the
// environment, a web identity token, instance metadata and a container's endpoint. A source that
// fails does not fall back on the next, which might be another identity. Runs on the loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/callback.h"
#include "base/result.h"
#include "storage/objects/credentials.h"
#include "storage/objects/http_loop.h"
#include "storage/objects/s3_address.h"

namespace jangada::storage {

struct FetchedCredentials {
  Credentials credentials;
  std::optional<int64_t> lifetime_ms = {};  // from now; nullopt: the source names no end
};

struct CredentialSource {
  using Done = Callback<Result<FetchedCredentials>>;

  std::string name;  // for errors: "object_storage.credentials_file"
  /// Asks once. kUnavailable is worth another try. `done` may run inside the call.
  Callback<Done> fetch;
};

/// Where ECS or EKS Pod Identity serves this container's credentials, as its variables say. The
/// request carries a secret, so without TLS it goes only to loopback or to those agents. Pure.
Result<std::string> ContainerCredentialsUrl(const S3Options& options);

/// REQUIRES: the arguments outlive the source.
CredentialSource ChooseCredentialSource(const S3Options& options, const S3Address& address,
                                        HttpLoop& loop);

}  // namespace jangada::storage
