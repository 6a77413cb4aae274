// FailedReads: the ranges whose download has failed lately. Until a pause is over their readers get
// the same error again, and the bucket no request, however eagerly they ask: requests and downloads
// cost money. Time is an argument; owned by one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/result.h"

namespace jangada::server::bucket {

using RangeName = std::pair<std::string, int64_t>;  // a key, and a position in its object

class FailedReads {
 public:
  /// The range's last error, while it may not be tried again.
  Status Check(const RangeName& name, int64_t now_us) const;
  void NoteFailure(const RangeName& name, const Error& error, int64_t now_us);
  void NoteSuccess(const RangeName& name);

 private:
  struct Failure {
    Error error;
    Backoff backoff;
    int64_t retry_at_us = 0;
  };

  std::map<RangeName, Failure> failures_;
  int64_t weed_at_us_ = 0;
};

}  // namespace jangada::server::bucket
