#include "storage/objects/s3_operations.h"

#include <algorithm>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "storage/objects/s3_documents.h"
#include "storage/objects/s3_upload.h"

namespace jangada::storage::s3 {
namespace {

constexpr size_t kMaxKeyBytes = 1'024;
constexpr int64_t kMaxPageKeys = 1'000;
/// A versioned bucket answers with empty pages while it skips delete markers.
constexpr int kMaxEmptyPages = 1'000;

/// Without a key, a PUT or DELETE would be about the bucket itself.
Status CheckKey(const S3Client& client, const std::string& key) {
  if (!key.empty() && client.address().prefix.size() + key.size() <= kMaxKeyBytes) return {};
  return Invalid("an object's key must have 1 to 1,024 bytes, with object_storage.url's prefix");
}

Result<Bytes> BytesOfRange(HttpReply reply, const std::string& key, ByteRange range) {
  const std::string object = "the object '" + Printable(key) + "'";
  const bool is_whole = reply.status != 206;  // HTTP lets a server ignore a range
  if (!is_whole &&
      !reply.Header("content-range").starts_with("bytes " + std::to_string(range.first) + "-")) {
    return Error{ErrorCode::kUnavailable, "the bucket answers with other bytes of " + object +
                                              " than were asked for; check the server and proxy"};
  }
  const auto first = static_cast<size_t>(is_whole ? range.first : 0);
  const auto size = static_cast<size_t>(range.size);
  if (reply.body.size() < first + size) {
    return Error{ErrorCode::kDataCorrupt, object + " ends before the bytes that are needed"};
  }
  return Bytes(reply.body.size() == size ? std::move(reply.body) : reply.body.substr(first, size));
}

struct Listing {
  ListObjects list;
  Callback<Result<ObjectListing>> done;
  ObjectListing found = {};
  std::string token = {};
  int empty_pages = 0;
};

S3Request NextPageRequest(const Listing& listing, const std::string& root) {
  const ListObjects& list = listing.list;
  // The bucket may name the folder that `after` is, or lies in, once more.
  const int64_t wanted = int64_t{list.limit} - std::ssize(listing.found.objects) +
                         (list.folders && !list.after.empty() ? 1 : 0);
  S3Request request{.kind = S3Request::Kind::kList,
                    .query = {{"list-type", "2"},
                              {"encoding-type", "url"},
                              {"max-keys", std::to_string(std::min(wanted, kMaxPageKeys))},
                              {"prefix", root + list.prefix}}};
  if (list.folders) request.query["delimiter"] = "/";
  if (!listing.token.empty()) {
    request.query["continuation-token"] = listing.token;
  } else if (list.after.starts_with(list.prefix) && !list.after.empty()) {
    request.query["start-after"] = root + list.after;  // MinIO refuses one outside the prefix
  }
  return request;
}

void AddPage(Listing& listing, ListingPage page, const std::string& root) {
  std::vector<ObjectListing::Object>& objects = listing.found.objects;
  const size_t before = objects.size();
  for (ObjectListing::Object& object : page.objects) {
    if (!object.key.starts_with(root + listing.list.prefix)) continue;
    object.key.erase(0, root.size());
    if (object.key > listing.list.after) objects.push_back(std::move(object));
  }
  std::ranges::sort(objects, {}, &ObjectListing::Object::key);
  const auto repeated = std::ranges::unique(objects, {}, &ObjectListing::Object::key);
  objects.erase(repeated.begin(), repeated.end());
  if (objects.size() == before) ++listing.empty_pages;
  listing.token = std::move(page.next_token);
}

void ListOn(S3Client& client, Listing listing) {
  S3Request request = NextPageRequest(listing, client.address().prefix);
  client.Send(std::move(request), [&client,
                                   listing = std::move(listing)](Result<HttpReply> reply) mutable {
    if (!reply.ok()) return listing.done(reply.error());
    std::optional<ListingPage> page = ReadListingPage(reply->body);
    CHECK(page.has_value());  // or the reply were no success
    AddPage(listing, std::move(page).value_or(ListingPage()), client.address().prefix);
    ObjectListing& found = listing.found;
    const auto limit = static_cast<size_t>(listing.list.limit);
    if (listing.token.empty() || found.objects.size() >= limit) {
      found.has_more = !listing.token.empty() || found.objects.size() > limit;
      found.objects.resize(std::min(found.objects.size(), limit));
      return listing.done(std::move(found));
    }
    if (listing.empty_pages < kMaxEmptyPages) return ListOn(client, std::move(listing));
    listing.done(Error{ErrorCode::kUnavailable,
                       "the bucket's listing has 1,000 pages without a new key; if the bucket is "
                       "versioned, let a lifecycle rule remove its delete markers"});
  });
}

}  // namespace

void Put(S3Client& client, PutObject put, Callback<Status> done) {
  if (Status valid = CheckKey(client, put.key); !valid.ok()) return done(std::move(valid));
  size_t size = 0;
  for (const Bytes& part : put.parts) size += part.size();
  if (size > ObjectStore::kMaxObjectBytes) return done(Invalid("an object may have 512 MiB"));
  S3Request request{
      .kind = S3Request::Kind::kPut, .key = std::move(put.key), .body = std::move(put.parts)};
  if (put.if_absent) request.headers["if-none-match"] = "*";
  Upload(client, std::move(request), std::move(done));
}

void Get(S3Client& client, GetObject get, Callback<Result<Bytes>> done) {
  if (Status valid = CheckKey(client, get.key); !valid.ok()) return done(valid.error());
  S3Request request{.kind = S3Request::Kind::kGet, .key = get.key};
  if (get.range) {
    const auto [first, size] = *get.range;
    // Ranges come from stored indexes, so one that no object can have is damage.
    if (first < 0 || size <= 0 || size > ObjectStore::kMaxObjectBytes - first) {
      return done(Error{ErrorCode::kDataCorrupt, "the object '" + Printable(get.key) +
                                                     "' cannot have the bytes that are needed"});
    }
    request.headers["range"] =
        "bytes=" + std::to_string(first) + "-" + std::to_string(first + size - 1);
  }
  client.Send(std::move(request),
              [get = std::move(get), done = std::move(done)](Result<HttpReply> reply) mutable {
                if (!reply.ok()) return done(reply.error());
                if (!get.range) return done(Bytes(std::move(reply->body)));
                done(BytesOfRange(*std::move(reply), get.key, *get.range));
              });
}

void List(S3Client& client, ListObjects list, Callback<Result<ObjectListing>> done) {
  if (list.limit <= 0) return done(Invalid("a listing's limit must be 1 or more"));
  if (list.after > list.prefix && !list.after.starts_with(list.prefix)) {
    return done(ObjectListing());  // every key with the prefix sorts before `after`
  }
  ListOn(client, {.list = std::move(list), .done = std::move(done)});
}

void Delete(S3Client& client, std::string key, Callback<Status> done) {
  if (Status valid = CheckKey(client, key); !valid.ok()) return done(std::move(valid));
  client.Send({.kind = S3Request::Kind::kDelete, .key = std::move(key)},
              [done = std::move(done)](const Result<HttpReply>& reply) mutable {
                const bool is_gone = reply.ok() || reply.error().code == ErrorCode::kNotFound;
                done(is_gone ? Status() : reply.error());
              });
}

}  // namespace jangada::storage::s3
