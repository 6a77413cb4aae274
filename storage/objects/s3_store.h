// S3Store: the ObjectStore of a bucket of Amazon S3, or of a server with its API. One thread of its
// own hashes, signs and transfers, with at most 32 requests under way; further calls wait in line,
// and the caller bounds their number and memory.
//
// A call that makes no progress ends within about a minute, and within a few seconds where nothing
// listens. Any thread may call.
#pragma once

#include <memory>
#include <string>

#include "storage/objects/object_store.h"
#include "storage/objects/s3_options.h"

namespace jangada::storage {

class S3Store final : public ObjectStore {
 public:
  /// Sends no request, and fails only for options that can never work. Missing credentials are an
  /// error of each call.
  static Result<std::unique_ptr<S3Store>> Open(S3Options options);
  ~S3Store() override;  // stops, if Stop was not called

  /// Ends the thread. Nothing is posted afterwards: calls under way and later ones are dropped, and
  /// their `done` is destroyed unrun. Idempotent; one thread at a time.
  void Stop();

  void Put(PutObject request, Executor& reply_to, Callback<Status> done) override;
  void Get(GetObject request, Executor& reply_to, Callback<Result<Bytes>> done) override;
  void List(ListObjects request, Executor& reply_to, Callback<Result<ObjectListing>> done) override;
  void Delete(std::string key, Executor& reply_to, Callback<Status> done) override;
  void Probe(std::string key, Executor& reply_to, Callback<Status> done) override;
  ObjectStoreCounters counters() const override;

 private:
  struct Impl;
  explicit S3Store(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::storage
