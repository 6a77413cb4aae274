// Eraser: keeps the promise that deleted records leave the node's files within a stated time. A
// pass has every replica drop exactly what is deleted, and then has the store erase it. On the
// controller's executor, but for state().
#pragma once

#include <cstdint>
#include <mutex>
#include <vector>

#include "base/executor.h"
#include "server/cluster/erase_state.h"
#include "server/cluster/metadata_cache.h"
#include "server/node/upkeep/saved_note.h"
#include "server/node/upkeep/with_replica.h"
#include "storage/log_store.h"

namespace jangada::server {

class Eraser {
 public:
  struct Context {  // the references outlive the eraser
    Executor& executor;
    storage::LogStore& store;
    const MetadataCache& metadata;
    int64_t within_ms = 0;  // the promise; a pass begins after half of it
    WithReplica with_replica;
    SavedNote memory;
  };

  explicit Eraser(Context context);

  void Start();
  /// No step follows.
  void Stop();
  /// Begins a pass, or another one after the one that runs.
  void EraseNow();
  /// Any thread.
  EraseState state() const;

 private:
  struct Note {
    int64_t erased_before_ms = 0;
    static void Fields(auto& m, auto& v) { v(m.erased_before_ms); }
  };
  struct Visit {
    GroupId group;
    int tries_left = 0;
    raft::Index held = 0;  // the log's end at the first try
  };

  /// Since what the last complete pass covers. The clock may have been far ahead then.
  int64_t AgeMs() const;
  void Look();
  void BeginPass();
  void VisitMore();
  void Try(Visit visit);
  void OnTried(Visit visit, const Status& status);
  void EndPass(const Status& erased);
  void Save(int64_t erased_before_ms);
  /// Brings state() up to date.
  void Publish();

  const Context context_;

  // Owned by the executor.
  Note note_;
  int64_t started_at_us_ = 0;
  int64_t retry_at_us_ = 0;
  bool stopped_ = false;
  Executor::TimerId timer_ = 0;
  struct Pass {
    bool running = false;
    bool is_asked_again = false;
    int64_t began_at_ms = 0;
    std::vector<GroupId> groups = {};  // that are yet to be visited, the next one last
    size_t visits = 0;                 // under way
    Status outcome = {};               // the first error
  } pass_;
  Status last_outcome_;

  mutable std::mutex mutex_;
  EraseState state_;  // written by the executor, under mutex_
};

}  // namespace jangada::server
