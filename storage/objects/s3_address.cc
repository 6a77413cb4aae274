#include "storage/objects/s3_address.h"

#include <arpa/inet.h>

#include <algorithm>
#include <optional>

#include "base/invalid.h"
#include "base/loopback.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/url.h"

namespace jangada::storage {
namespace {

constexpr size_t kMaxPrefixBytes = 512;  // S3 allows keys of 1,024 bytes
constexpr std::string_view kNameCharacters =
    "abcdefghijklmnopqrstuvwxyz0123456789-._ABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::string_view kLabelCharacters = kNameCharacters.substr(0, 37);  // up to '-'
constexpr std::string_view kHostCharacters = kNameCharacters.substr(0, 38);   // up to '.'

struct Origin {
  std::string scheme;
  std::string name;  // an IPv6 address has its brackets
  std::string port;  // ":9000"; empty: the scheme's

  std::string ToString() const { return scheme + "://" + name + port; }
};

Error WrongOption(const std::string& option, const std::string& sentence) {
  return Invalid("object_storage." + option + ": " + sentence + ".");
}

bool ConsistsOf(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

bool IsIpAddress(const std::string& name) {
  in6_addr address{};
  if (!name.starts_with('[')) return inet_pton(AF_INET, name.c_str(), &address) == 1;
  return name.ends_with(']') &&
         inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &address) == 1;
}

std::optional<Origin> ReadOrigin(std::string_view text) {
  const std::optional<http::Url> url = http::ParseUrl(text);
  const bool is_origin = url && (url->scheme == "http" || url->scheme == "https") &&
                         ConsistsOf(url->path, "/") && url->port != "0" &&
                         text.find_first_of("@?#%") == std::string_view::npos;
  // libcurl also takes "http:/host" and "http://host:", which are mistakes here.
  if (!is_origin || text.find("://") == std::string_view::npos || text.ends_with(':'))
    return std::nullopt;
  if (!ConsistsOf(url->host, kNameCharacters) && !IsIpAddress(url->host)) return std::nullopt;
  return Origin{url->scheme, LowerCase(url->host), url->port.empty() ? "" : ":" + url->port};
}

Result<Origin> OriginOption(const std::string& option, const std::string& url) {
  if (url.find('@') != std::string::npos) {
    return WrongOption(option, std::string("must not hold a user or a password, since options are "
                                           "shown to operators; use ") +
                                   (option == "proxy" ? "the variable https_proxy or http_proxy"
                                                      : "object_storage.credentials_file"));
  }
  if (std::optional<Origin> origin = ReadOrigin(url)) return *std::move(origin);
  return WrongOption(option, "write https://HOST[:PORT] or http://HOST[:PORT], without a path");
}

Status ReadBucketUrl(std::string_view url, S3Address& address) {
  constexpr std::string_view kScheme = "s3://";
  if (url.find_first_of("@?") != std::string_view::npos) {
    return WrongOption("url",
                       "must not hold credentials, '@' or '?'; write s3://BUCKET[/PREFIX], and "
                       "give keys in object_storage.credentials_file");
  }
  if (!url.starts_with(kScheme)) {
    return WrongOption(
        "url", "write s3://BUCKET[/PREFIX]; a server's address goes into object_storage.endpoint");
  }
  const std::string rest =
      std::string(url.substr(kScheme.size())) + (url.ends_with('/') ? "" : "/");
  address.bucket = rest.substr(0, rest.find('/'));
  if (address.bucket.size() < 3 || address.bucket.size() > 255 ||
      !ConsistsOf(address.bucket, kNameCharacters)) {
    return WrongOption("url",
                       "a bucket's name has 3 to 255 letters, digits, '.', '-' and '_'; a "
                       "server's address goes into object_storage.endpoint");
  }
  address.prefix = rest.substr(address.bucket.size() + 1);
  const auto has = [&rest](const char* part) { return rest.find(part) != std::string::npos; };
  if (address.prefix.size() > kMaxPrefixBytes || has("//") || has("/./") || has("/../") ||
      Printable(address.prefix) != address.prefix) {
    return WrongOption("url",
                       "the prefix may have 512 bytes of printable text, and no part of it may be "
                       "empty, '.' or '..'");
  }
  return {};
}

Result<std::string> RegionOf(const S3Options& options) {
  for (const std::string& region :
       {options.region, options.Variable("AWS_REGION"), options.Variable("AWS_DEFAULT_REGION")}) {
    if (region.empty()) continue;
    if (ConsistsOf(region, kNameCharacters)) return region;
    return WrongOption("region", options.region.empty()
                                     ? "set it, since AWS_REGION or AWS_DEFAULT_REGION is no name"
                                     : "write a name such as eu-west-1");
  }
  return std::string("us-east-1");
}

std::string AmazonUrl(const std::string& service, const std::string& region) {
  return "https://" + service + "." + region + ".amazonaws.com" +
         (region.starts_with("cn-") ? ".cn" : "");
}

/// Whether the bucket's name goes into the host's.
Result<bool> IsVirtual(const S3Options& options, const std::string& bucket, const Origin& origin) {
  if (options.addressing == "path") return false;
  // Amazon's certificate does not cover a name with dots.
  if (options.addressing == "auto") {
    return options.endpoint.empty() && ConsistsOf(bucket, kLabelCharacters);
  }
  if (options.addressing != "virtual") {
    return WrongOption("addressing", "write auto, path or virtual");
  }
  if (IsIpAddress(origin.name) || !ConsistsOf(bucket, kHostCharacters)) {
    return WrongOption("addressing",
                       "virtual needs an endpoint with a host name, and a bucket without capitals "
                       "or '_'; write path");
  }
  return true;
}

}  // namespace

Result<S3Address> ResolveS3Address(const S3Options& options) {
  S3Address address;
  TRY(ReadBucketUrl(options.url, address));
  TRY_ASSIGN(address.region, RegionOf(options));
  TRY_ASSIGN(Origin origin,
             OriginOption("endpoint", options.endpoint.empty() ? AmazonUrl("s3", address.region)
                                                               : options.endpoint));
  // Other servers answer STS at their own address; their tokens are not for Amazon.
  const bool is_amazon =
      origin.name.ends_with(".amazonaws.com") || origin.name.ends_with(".amazonaws.com.cn");
  address.sts_url = is_amazon ? AmazonUrl("sts", address.region) : origin.ToString();
  if (!options.sts_endpoint.empty()) {
    TRY_ASSIGN(const Origin sts, OriginOption("sts_endpoint", options.sts_endpoint));
    address.sts_url = sts.ToString();
  }
  if (!options.instance_metadata_url.empty()) {
    TRY_ASSIGN(const Origin metadata,
               OriginOption("instance_metadata_url", options.instance_metadata_url));
    address.metadata_url = metadata.ToString();
  }
  if (!options.proxy.empty()) TRY(OriginOption("proxy", options.proxy));
  TRY_ASSIGN(const bool is_virtual, IsVirtual(options, address.bucket, origin));
  if (is_virtual) origin.name = address.bucket + "." + origin.name;
  if (!is_virtual) address.bucket_path = "/" + address.bucket;
  address.origin = origin.ToString();
  address.host = origin.name + origin.port;
  return address;
}

bool NamesLoopback(std::string_view url) {
  const std::optional<Origin> origin =
      ReadOrigin(url.substr(0, url.find('/', url.find("://") + 3)));
  // Virtual addressing makes BUCKET.localhost. libcurl resolves such names itself, to loopback.
  return origin && (IsLoopbackHost(origin->name) || origin->name.ends_with(".localhost"));
}

}  // namespace jangada::storage
