// Prefetcher: reads many objects in order, some of them ahead. On one executor.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "storage/objects/object_store.h"

namespace jangada::server::backup {

class Prefetcher {
 public:
  Prefetcher(storage::ObjectStore& store, Executor& executor)
      : store_(store), executor_(executor) {}

  void Add(storage::GetObject request, int64_t bytes);
  bool empty() const { return reads_.empty(); }
  /// The oldest that was added; in a later turn. REQUIRES: there is one, and no other call waits.
  void Next(Callback<Result<Bytes>> done);

 private:
  struct Read {
    storage::GetObject request;
    int64_t bytes = 0;
    bool is_begun = false;
    std::optional<Result<Bytes>> answer = {};
    Callback<Result<Bytes>> done = {};
  };

  storage::ObjectStore& store_;
  Executor& executor_;
  std::deque<std::shared_ptr<Read>> reads_;
  size_t depth_ = 2;  // it grows, since most scans end early
};

}  // namespace jangada::server::backup
