// Reads the documents that S3, STS and instance metadata answer with. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/objects/credentials.h"
#include "storage/objects/object_store.h"

namespace jangada::storage {

struct ErrorDocument {
  std::string code;     // "NoSuchKey"
  std::string message;  // the server's text, which may repeat a secret
  std::string region;   // the right one, if the server names it
};
/// nullopt: `body` is no error of S3 or STS.
std::optional<ErrorDocument> ReadErrorDocument(std::string_view body);

struct ListingPage {
  std::vector<ObjectListing::Object> objects;  // with the common prefixes; decoded, ascending
  std::string next_token;                      // empty: the last page
};
/// nullopt: `body` is no complete answer of ListObjectsV2.
std::optional<ListingPage> ReadListingPage(std::string_view body);

struct TemporaryCredentials {
  Credentials credentials;
  int64_t expires_s = 0;  // since 1970, by the issuer's clock
};
/// The XML of AssumeRoleWithWebIdentity.
std::optional<TemporaryCredentials> ReadStsCredentials(std::string_view body);
/// The JSON of an instance's role.
std::optional<TemporaryCredentials> ReadInstanceCredentials(std::string_view body);

}  // namespace jangada::storage
