// CredentialCache: keeps a source's credentials fresh. Temporary ones are renewed from the middle
// of their life on, while requests go on with the old ones; others are read again each second.
// While the source fails, the last ones serve until they expire or the bucket refuses them. One
// fetch is under way at a time. Runs on the loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/objects/credential_sources.h"

namespace jangada::storage {

class CredentialCache {
 public:
  CredentialCache(CredentialSource source, HttpLoop& loop)
      : source_(std::move(source)), loop_(loop) {}

  /// `done` may run inside the call.
  void Get(Callback<Result<Credentials>> done);

  /// The bucket has refused these, so the next Get asks the source.
  void Forget(const Credentials& refused);

  const std::string& source_name() const { return source_.name; }

 private:
  void Fetch();
  void OnFetched(Result<FetchedCredentials> fetched);

  CredentialSource source_;
  HttpLoop& loop_;
  std::optional<Credentials> current_;
  int64_t usable_until_ms_ = 0;  // these three by HttpLoop::NowMs
  int64_t renew_at_ms_ = 0;
  int64_t fetched_at_ms_ = 0;
  bool is_fetching_ = false;
  std::vector<Callback<Result<Credentials>>> waiting_;  // only while is_fetching_
};

}  // namespace jangada::storage
