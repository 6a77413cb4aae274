// RollbackGuard: notices that this node runs on an older copy of its data folder. Such a node has
// forgotten votes and acknowledgements, so a majority that counts it can lose records.
//
// The folder has a generation, which rises when the node has found its cluster and then once a
// minute. It is synced before it is told. Every node records the newest that it hears of each other
// one, and shows those when a connection opens. A node that is shown a newer generation of itself
// than it has must end. Folders that were copied together agree, so a whole cluster can be
// restored. Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string_view>

#include "base/executor.h"
#include "server/cluster/node_status.h"
#include "server/replication/transport.h"

namespace jangada::server {

class RollbackGuard {
 public:
  static constexpr int64_t kAdvanceEveryUs = 60'000'000;

  struct Context {
    NodeId self;
    Uuid disk_id;
    Executor& executor;  // runs `save`, which blocks; stops before the guard goes
    /// Replaces what the folder says, synced before it returns.
    std::function<Status(std::string_view bytes)> save;
  };

  /// `saved`: what `save` was given last. If that is empty, cannot be read, or was left by an
  /// earlier node in this folder, `new_lineage` begins, of which no peer knows anything.
  RollbackGuard(Context context, std::string_view saved, const Uuid& new_lineage);

  /// Once, when the cluster has accepted this node. Not earlier: one that is refused and restarted
  /// again and again would outgrow what its peers remember.
  void StartAdvancing();

  /// kPermissionDenied: `peer` has seen a newer folder of this node.
  Status Check(const PeerIdentity& peer) const;
  /// Whether seen() changed.
  bool Learn(NodeId peer, const FolderGeneration& told);

  FolderGeneration own() const;
  std::map<NodeId, FolderGeneration> seen() const;

 private:
  struct Generations {
    Uuid disk_id;
    FolderGeneration own;
    std::map<NodeId, FolderGeneration> seen;
    static void Fields(auto& m, auto& v) { v(m.disk_id), v(m.own), v(m.seen); }
  };

  void Advance();
  /// Saves, with this node's number raised by `step`. On the executor.
  void Save(uint64_t step);

  const Context context_;
  mutable std::mutex mutex_;
  Generations known_;         // guarded by mutex_; `own` is never ahead of the disk
  bool save_posted_ = false;  // likewise
};

}  // namespace jangada::server
