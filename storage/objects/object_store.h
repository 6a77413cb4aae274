// ObjectStore: a bucket, or the part of one below a prefix. S3Store is the real one; the simulator
// has one in memory. An object is written whole and never changes.
//
// Threads: any thread may call. `done` is posted to the executor that the call names, and never
// runs inside the call. Every call ends in bounded time, after the store's own retries.
//
// Errors of all calls, each with one sentence that says what to do and holds no secret:
//   kPermissionDenied, kInvalidArgument   the bucket, region or credentials are wrong
//   kUnavailable                          the bucket cannot be reached, fails or throttles
//   kDiskFull                             it is full
// After an error a Put or Delete may still have happened, or happen later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/executor.h"
#include "base/result.h"

namespace jangada::storage {

struct PutObject {
  std::string key;
  std::vector<Bytes> parts;  // one after the other, they are its contents
  /// kAlreadyExists if the key is taken, also if an earlier try of this call took it.
  bool if_absent = false;
};

struct ByteRange {
  int64_t first = 0;
  int64_t size = 0;  // more than 0
};

struct GetObject {
  std::string key;
  std::optional<ByteRange> range = {};  // nullopt: all of it
};

struct ListObjects {
  std::string prefix;
  std::string after = {};  // only keys that sort behind this one
  /// Keys with a '/' behind the prefix are listed once, up to and including it, with size 0.
  bool folders = false;
  int32_t limit = 1'000;
};

struct ObjectListing {
  struct Object {
    std::string key;
    int64_t size = 0;
  };
  std::vector<Object> objects;  // ascending by the bytes of their keys
  bool has_more = false;        // then `objects` is not empty, and its last key is the next `after`
};

/// Since the store was made.
struct ObjectStoreCounters {
  uint64_t puts = 0;  // requests, as the bucket bills them: each try counts
  uint64_t gets = 0;
  uint64_t lists = 0;
  uint64_t deletes = 0;
  uint64_t failures = 0;  // tries that failed; a missing key is no failure
  uint64_t uploaded_bytes = 0;
  uint64_t downloaded_bytes = 0;
};

class ObjectStore {
 public:
  /// No object is larger, and Get refuses one that is.
  static constexpr int64_t kMaxObjectBytes = int64_t{512} << 20;

  virtual ~ObjectStore() = default;

  /// The bucket has checked the contents against a checksum, and holds them durably.
  virtual void Put(PutObject request, Executor& reply_to, Callback<Status> done) = 0;
  /// kNotFound: no such key. kDataCorrupt: the object ends before the range does.
  virtual void Get(GetObject request, Executor& reply_to, Callback<Result<Bytes>> done) = 0;
  virtual void List(ListObjects request, Executor& reply_to,
                    Callback<Result<ObjectListing>> done) = 0;
  /// A missing key is no error.
  virtual void Delete(std::string key, Executor& reply_to, Callback<Status> done) = 0;

  /// Tries every operation on the key, which it leaves absent, and a wrong checksum. An error names
  /// what the bucket does not allow or does not enforce. kFailedPrecondition: only `if_absent`.
  virtual void Probe(std::string key, Executor& reply_to, Callback<Status> done) = 0;

  virtual ObjectStoreCounters counters() const = 0;
};

}  // namespace jangada::storage
