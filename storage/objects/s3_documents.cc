#include "storage/objects/s3_documents.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <pugixml.hpp>

#include "base/dates.h"
#include "base/url.h"

namespace jangada::storage {
namespace {

constexpr size_t kMaxErrorDocumentBytes = 1 << 20;

/// An empty node: `body` is not well-formed. pugixml expands no entities of a DTD.
pugi::xml_node RootOf(pugi::xml_document& document, std::string_view body) {
  body.remove_prefix(std::min(body.find_first_not_of(" \r\n"), body.size()));  // a keep-alive
  const bool loaded = document.load_buffer(body.data(), body.size(),
                                           pugi::parse_default | pugi::parse_ws_pcdata_single);
  return loaded ? document.document_element() : pugi::xml_node();
}

/// Amazon writes a space as '+', and a plus as "%2B".
std::optional<std::string> UrlDecoded(std::string_view text) {
  std::string decoded = http::Unescape(text);
  const auto escapes = static_cast<size_t>(std::ranges::count(text, '%'));
  if (decoded.size() + 2 * escapes != text.size()) return std::nullopt;  // one of them is damaged
  return decoded;
}

/// `expiration` is 2013-05-24T00:00:00Z, perhaps with fractions of a second or a zone's offset.
std::optional<TemporaryCredentials> Temporary(Credentials credentials,
                                              const std::string& expiration) {
  const std::optional<ParsedDate> date = ParseDate(expiration);
  if (!date || !credentials.IsWellFormed()) return std::nullopt;
  return TemporaryCredentials{std::move(credentials), date->ms / 1000};
}

}  // namespace

std::optional<ErrorDocument> ReadErrorDocument(std::string_view body) {
  if (body.size() > kMaxErrorDocumentBytes) return std::nullopt;
  pugi::xml_document document;
  pugi::xml_node error = RootOf(document, body);
  if (std::string_view(error.name()) == "ErrorResponse") error = error.child("Error");
  if (std::string_view(error.name()) != "Error") return std::nullopt;
  return ErrorDocument{error.child_value("Code"), error.child_value("Message"),
                       error.child_value("Region")};
}

std::optional<ListingPage> ReadListingPage(std::string_view body) {
  pugi::xml_document document;
  const pugi::xml_node root = RootOf(document, body);
  if (std::string_view(root.name()) != "ListBucketResult") return std::nullopt;
  const bool is_encoded = std::string_view(root.child_value("EncodingType")) == "url";
  ListingPage page;
  for (const pugi::xml_node& entry : root.children()) {
    const bool is_folder = std::string_view(entry.name()) == "CommonPrefixes";
    if (!is_folder && std::string_view(entry.name()) != "Contents") continue;
    const std::string text = entry.child_value(is_folder ? "Prefix" : "Key");
    std::optional<std::string> key = is_encoded ? UrlDecoded(text) : text;
    const int64_t size = is_folder ? 0 : entry.child("Size").text().as_llong(-1);
    if (!key || key->empty() || size < 0) return std::nullopt;
    page.objects.push_back({*std::move(key), size});
  }
  std::ranges::sort(page.objects, {}, &ObjectListing::Object::key);
  if (root.child("IsTruncated").text().as_bool()) {
    page.next_token = root.child_value("NextContinuationToken");
    if (page.next_token.empty()) return std::nullopt;
  }
  return page;
}

std::optional<TemporaryCredentials> ReadStsCredentials(std::string_view body) {
  pugi::xml_document document;
  const pugi::xml_node keys =
      RootOf(document, body).child("AssumeRoleWithWebIdentityResult").child("Credentials");
  const auto field = [&keys](const char* name) {
    std::string text = keys.child_value(name);
    std::erase_if(text, [](char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; });
    return text;
  };
  return Temporary({field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")},
                   field("Expiration"));
}

std::optional<TemporaryCredentials> ReadInstanceCredentials(std::string_view body) {
  const auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto field = [&json](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : std::string();
  };
  return Temporary({field("AccessKeyId"), field("SecretAccessKey"), field("Token")},
                   field("Expiration"));
}

}  // namespace jangada::storage
