// DamagedStoreRemover: removes the stores that a start has moved aside, so that they take no space
// from the repair and keep no deleted records. It does so only when they can hold no last copy: for
// every group of this node, a majority of the members, another node among them, has read its whole
// log from the device and found it sound. On the controller's executor.
#pragma once

#include <cstdint>
#include <vector>

#include "server/cluster/metadata_cache.h"
#include "server/node/upkeep/copy_checker.h"

namespace jangada::server {

class DamagedStoreRemover {
 public:
  struct Context {  // the references outlive the remover
    NodeId self;
    Executor& executor;
    storage::LogStore& store;
    const MetadataCache& metadata;
    CopyChecker& checker;
    WithReplica with_replica;
  };

  explicit DamagedStoreRemover(Context context) : context_(std::move(context)) {}

  /// Once the node knows all that the cluster has decided.
  void Start();
  /// No step follows.
  void Stop() { stopped_ = true; }

 private:
  struct Group {
    GroupId id;
    std::vector<NodeId> members;  // this node last
  };

  void Begin();
  void BeginWith(const std::vector<NodeId>& controller_voters);
  void CheckNextGroup();
  /// Goes on with `member` of the last group, of which `sound` earlier ones have whole copies.
  void CheckMember(size_t member, size_t sound, const CopyQuestion& question);
  /// `step` after a pause that grows.
  void TryLater(void (DamagedStoreRemover::*step)());
  void After(int64_t delay_us, Callback<> step);
  void Remove();

  const Context context_;
  bool stopped_ = false;
  std::vector<Group> groups_;  // that are yet to be checked, the next one last
  int64_t pause_us_ = 0;
};

}  // namespace jangada::server
