// SecondClusterGuard: what a node does while another cluster claims it, that is, lists its id and
// address and keeps dialing it. A member that lost its disk and was its own only seed node gets
// there, and would take a share of the records that clients mean for its old cluster. So an unused
// node refuses clients. Any other node keeps serving, because its records must stay available.
// Both report the two clusters. On the controller's executor, except for CheckServing.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

#include "base/callback.h"
#include "base/executor.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/node/identity/node_use.h"
#include "server/node/upkeep/saved_note.h"
#include "server/replication/transport.h"

namespace jangada::server {

class SecondClusterGuard {
 public:
  static constexpr int64_t kTickUs = 1'000'000;
  /// A claim ends after so many ticks without a call; a refused peer calls every second. Ticks are
  /// counted, so that a pause of this process does not end it.
  static constexpr int kClaimTicks = 30;

  struct Context {
    Executor& executor;  // runs nothing once the guard is destroyed
    bool allows_second_cluster = false;
    /// Keeps a refusal across a restart, after which clients may call before the other cluster.
    SavedNote note = {};
    /// Answers on the executor, perhaps within the call.
    std::function<void(Callback<NodeUse>)> find_use;
  };

  explicit SecondClusterGuard(Context context);

  /// The node knows its metadata, and is about to serve clients.
  void Start();
  void Stop() { is_running_ = false; }
  void OnClaim(const PeerIdentity& caller, const Uuid& own_cluster_id);

  /// kUnavailable while clients are refused. Any thread; cheap enough for each request.
  Status CheckServing() const;

 private:
  void Tick();
  void Decide(NodeUse use);
  void SetRefusing(bool refuses);

  const Context context_;
  bool is_running_ = false;
  bool is_finding_use_ = false;
  int ticks_left_ = 0;  // 0: there is no claim
  std::atomic<bool> refuses_ = false;

  mutable std::mutex mutex_;
  std::string claim_;  // names both clusters; written under mutex_, by the executor only
};

}  // namespace jangada::server
