// Scrubber: reads all that the node stores from the device, slowly, so that damage is found while
// other replicas still have sound copies. The files that a start needs come first, and are mended
// in place; the replicas repair their entries. It remembers its place across restarts. On the
// controller's executor, but for state().
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <vector>

#include "base/executor.h"
#include "server/cluster/scrub_state.h"
#include "server/node/upkeep/saved_note.h"
#include "storage/file_scrub.h"
#include "storage/log_store.h"

namespace jangada::server {

/// Checks one of the node's files, and answers on the scrubber's executor. The first place is 0.
using ScrubFile = std::function<void(uint64_t place, Callback<Result<storage::FileScrub>>)>;

class Scrubber {
 public:
  struct Context {  // the references outlive the scrubber
    Executor& executor;
    storage::LogStore& store;
    int64_t interval_ms = 0;  // from the start of one pass to the next; 0: only on request
    std::function<void(GroupId)> on_damage;
    SavedNote memory;
    ScrubFile scrub_file = {};  // may be empty
  };

  explicit Scrubber(Context context);

  void Start();
  /// Saves the place. No step follows.
  void Stop();
  /// Begins a pass at the first entry, as fast as the disk reads, unless such a pass runs.
  void ScrubNow();
  /// Any thread.
  ScrubState state() const;

 private:
  struct Place {
    int64_t began_at_ms = 0;  // the last pass
    int64_t completed_at_ms = 0;
    bool running = false;
    GroupId group;
    raft::Index index = 0;
    static void Fields(auto& m, auto& v) {
      v(m.began_at_ms), v(m.completed_at_ms), v(m.running), v(m.group), v(m.index);
    }
  };

  void BeginIfDue();
  /// From `place_` on.
  void RunPass();
  void NextFile();
  void OnFileChecked(const Result<storage::FileScrub>& checked);
  void NextGroup();
  void Step();
  void OnVerified(const Result<storage::LogStore::Verified>& verified);
  /// Goes on at once if it hurries, else after a pause in proportion to `bytes`.
  void GoOn(int64_t bytes, void (Scrubber::*step)());
  bool HasFailed() const { return state_.unchecked_groups > 0 || state_.damaged_files > 0; }
  void EndPass();
  void Later(int64_t delay_us, void (Scrubber::*step)());
  void Save();

  const Context context_;

  // Owned by the executor.
  Place place_;
  std::vector<GroupId> groups_;  // that the pass has yet to begin, the next one last
  uint64_t file_place_ = 0;
  int64_t group_bytes_left_ = 0;
  bool hurries_ = false;
  bool stopped_ = false;
  uint64_t pass_ = 0;  // an answer of the store to an earlier pass is dropped
  int64_t saved_at_us_ = 0;
  Executor::TimerId timer_ = 0;

  mutable std::mutex mutex_;
  ScrubState state_;  // written by the executor, under mutex_
};

}  // namespace jangada::server
