// CleaningPass: reads a log up to its clean point twice, first for the keys and then to rewrite it,
// one read or write at a time and at a bounded pace. On the cleaner's executor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/executor.h"
#include "storage/cleaner/cleaning_job.h"
#include "storage/cleaner/entry_rewriter.h"
#include "storage/cleaner/key_hasher.h"
#include "storage/cleaner/scratch.h"
#include "storage/cleaner/survivors.h"
#include "storage/log_store.h"

namespace jangada::storage {

struct CleanerOptions {
  /// For keys and offsets. One read and one unpacked batch come on top of it.
  size_t memory_bytes = 48 << 20;
  int64_t max_bytes_per_second = 128 << 20;  // read and written; 0: no limit
  size_t read_bytes = 1 << 20;
  /// Of one write. The appends of all groups wait for one step at most.
  size_t step_bytes = 256 << 10;
  size_t step_entries = 4096;
};

class CleaningPass {
 public:
  struct Context {  // all outlive the pass
    const CleanerOptions& options;
    Executor& executor;
    LogStore& store;
    Scratch& scratch;
  };

  /// `job` outlives the pass.
  CleaningPass(const Context& context, CleaningJob& job, KeyHasher hasher);

  /// The pass may be destroyed once `done` has returned, or when the executor has stopped.
  void Run(Callback<Result<CleanedMark>> done);

 private:
  /// Goes on once the pace allows for the bytes that were just read or written.
  void ContinueAfter(size_t bytes);
  void Continue();
  void Read();
  void OnRead(Result<std::vector<raft::Entry>> read);
  void Scan();
  void OnScanned(const Status& status);
  void Rewrite();
  void WriteStep();
  void NoteProgress(const raft::Entry& last);

  const Context context_;
  CleaningJob& job_;
  Callback<Result<CleanedMark>> done_;
  int64_t began_us_ = 0;
  int64_t paid_until_us_ = 0;

  KeyHasher hasher_;
  Survivors survivors_;
  std::unique_ptr<EntryRewriter> rewriter_;  // set once the scan is over

  std::vector<raft::Entry> entries_;  // of the last read
  size_t rewritten_ = 0;              // of those
  size_t read_bytes_ = 0;
  raft::Index next_ = 0;  // to read
  bool at_end_ = false;   // the last read has reached the clean point
};

}  // namespace jangada::storage
