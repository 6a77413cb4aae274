// Cleaner: runs the passes of all compacted logs of a node, one at a time, on an executor of its
// own. The dirtiest log goes first, and waiting counts as dirt, so that each has its turn.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/executor.h"
#include "storage/cleaner/cleaning_job.h"
#include "storage/cleaner/cleaning_pass.h"
#include "storage/cleaner/scratch.h"
#include "storage/log_store.h"

namespace jangada::storage {

class Cleaner {
 public:
  /// All outlive the cleaner, which is destroyed only after `executor` has stopped.
  Cleaner(const CleanerOptions& options, Executor& executor, LogStore& store, Scratch& scratch)
      : options_(options), context_{options_, executor, store, scratch} {}
  Cleaner(const Cleaner&) = delete;
  Cleaner& operator=(const Cleaner&) = delete;

  /// Any thread. A replica has one job at a time; one that it has cancelled may never be answered.
  void Submit(CleaningJob job);
  /// Also for the pass that runs. Any thread.
  void SetMaxBytesPerSecond(int64_t bytes);

 private:
  struct Waiting {
    CleaningJob job;
    int64_t since_us = 0;
  };

  void RunNext();
  void OnEnded(const Result<CleanedMark>& mark);

  // Owned by the executor.
  CleanerOptions options_;
  const CleaningPass::Context context_;
  std::vector<Waiting> waiting_;
  std::unique_ptr<CleaningJob> job_;  // that runs
  std::unique_ptr<CleaningPass> pass_;
};

}  // namespace jangada::storage
