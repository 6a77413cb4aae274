#include "storage/objects/s3_store.h"

#include <utility>

#include "storage/objects/s3_client.h"
#include "storage/objects/s3_operations.h"
#include "storage/objects/s3_probe.h"
#include "storage/objects/s3_signer.h"

namespace jangada::storage {

struct S3Store::Impl {
  Impl(S3Options given, S3Address resolved)
      : options(std::move(given)), address(std::move(resolved)) {}

  /// Runs `operation` on the loop, and posts its outcome to `reply_to`.
  template <class Request, class Outcome>
  void Run(void (*operation)(S3Client&, Request, Callback<Outcome>), Request request,
           Executor& reply_to, Callback<Outcome> done) {
    Callback<Outcome> reply = [&reply_to, done = std::move(done)](Outcome outcome) mutable {
      reply_to.Post([done = std::move(done), outcome = std::move(outcome)]() mutable {
        done(std::move(outcome));
      });
    };
    loop.Post([this, operation, request = std::move(request), reply = std::move(reply)]() mutable {
      operation(*client, std::move(request), std::move(reply));
    });
  }

  const S3Options options;
  const S3Address address;
  S3Counters counters;
  HttpLoop loop{options};
  /// Null once the loop has stopped.
  std::unique_ptr<S3Client> client = std::make_unique<S3Client>(options, address, loop, counters);
};

Result<std::unique_ptr<S3Store>> S3Store::Open(S3Options options) {
  TRY_ASSIGN(S3Address address, ResolveS3Address(options));
  if (!BodyChecksum::IsAvailable()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "object_storage.url: uploads need MD5 as their checksum; allow it in OpenSSL's "
                 "configuration."};
  }
  auto impl = std::make_unique<Impl>(std::move(options), std::move(address));
  return std::unique_ptr<S3Store>(new S3Store(std::move(impl)));
}

S3Store::S3Store(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

S3Store::~S3Store() { Stop(); }

void S3Store::Stop() {
  impl_->loop.Stop();
  impl_->client.reset();
}

void S3Store::Put(PutObject request, Executor& reply_to, Callback<Status> done) {
  impl_->Run(s3::Put, std::move(request), reply_to, std::move(done));
}

void S3Store::Get(GetObject request, Executor& reply_to, Callback<Result<Bytes>> done) {
  impl_->Run(s3::Get, std::move(request), reply_to, std::move(done));
}

void S3Store::List(ListObjects request, Executor& reply_to, Callback<Result<ObjectListing>> done) {
  impl_->Run(s3::List, std::move(request), reply_to, std::move(done));
}

void S3Store::Delete(std::string key, Executor& reply_to, Callback<Status> done) {
  impl_->Run(s3::Delete, std::move(key), reply_to, std::move(done));
}

void S3Store::Probe(std::string key, Executor& reply_to, Callback<Status> done) {
  impl_->Run(s3::Probe, std::move(key), reply_to, std::move(done));
}

ObjectStoreCounters S3Store::counters() const {
  const S3Counters& counters = impl_->counters;
  const auto tries = [&counters](S3Request::Kind kind) {
    return counters.tries[static_cast<size_t>(kind)].load();
  };
  return {.puts = tries(S3Request::Kind::kPut),
          .gets = tries(S3Request::Kind::kGet),
          .lists = tries(S3Request::Kind::kList),
          .deletes = tries(S3Request::Kind::kDelete),
          .failures = counters.failures,
          .uploaded_bytes = counters.uploaded_bytes,
          .downloaded_bytes = counters.downloaded_bytes};
}

}  // namespace jangada::storage
