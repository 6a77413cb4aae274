// RollbackGuard: notices that this node runs on an older copy of its data folder. Such a node has
// forgotten votes and acknowledgements, so a majority that counts it can lose records.
//
// The folder has a generation, which is synced before it is told. It rises by a random gap when the
// node has found its cluster, and then by one a minute. So a copy never takes the numbers that its
// original took after it was made, however long it runs. Every node records the newest generation
// that it hears of each other one, and shows those when a connection opens. A node that is shown
// one that it never had must end. Folders that were copied together agree, so a whole cluster can
// be restored. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string_view>

#include "base/executor.h"
#include "base/random.h"
#include "server/cluster/node_status.h"
#include "server/replication/transport.h"

namespace jangada::server {

class RollbackGuard {
 public:
  static constexpr int64_t kAdvanceEveryUs = 60'000'000;
  /// Of a peer that was away for more starts than these, nothing can be told.
  static constexpr size_t kKeptRuns = 100;

  struct Context {
    NodeId self;
    Uuid disk_id;
    Executor& executor;  // runs `save`, which blocks; stops before the guard goes
    /// Replaces what the folder says, synced before it returns.
    std::function<Status(std::string_view bytes)> save;
  };

  /// `saved`: what `save` was given last. If that is empty, cannot be read, or was left by an
  /// earlier node in this folder, a new lineage begins, of which no peer knows anything.
  RollbackGuard(Context context, std::string_view saved, Random& random);

  /// Once, when the cluster has accepted this node. Not earlier: one that is refused and restarted
  /// again and again would push the evidence out of its history.
  void StartAdvancing();

  /// kPermissionDenied: `peer` has seen a generation that this folder never had.
  Status Check(const PeerIdentity& peer) const;
  /// Whether seen() changed.
  bool Learn(NodeId peer, const FolderGeneration& told);

  FolderGeneration own() const;
  std::map<NodeId, FolderGeneration> seen() const;

 private:
  struct Generations {
    Uuid disk_id;
    FolderGeneration own;
    std::map<uint64_t, uint64_t> runs;  // the first and last number of each of the newest starts
    std::map<NodeId, FolderGeneration> seen;
    static void Fields(auto& m, auto& v) { v(m.disk_id), v(m.own), v(m.runs), v(m.seen); }
  };

  // On the executor.
  void Advance();
  Generations TakeSnapshot();
  bool Save(const Generations& generations) const;

  const Context context_;
  const uint64_t gap_;     // between the last start's numbers and this one's
  bool advanced_ = false;  // in this start; owned by the executor
  mutable std::mutex mutex_;
  Generations known_;         // guarded by mutex_; `own` and `runs` are never ahead of the disk
  bool save_posted_ = false;  // likewise
};

}  // namespace jangada::server
