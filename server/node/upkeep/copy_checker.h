// CopyChecker: reads one replica's log from the device, a step at a time, and tells whether it is a
// copy that others may rely on. It asks this node or another (PeerCall "replica.check"). On the
// controller's executor, but for Answer.
#pragma once

#include "base/executor.h"
#include "server/node/upkeep/with_replica.h"
#include "server/replication/transport.h"
#include "storage/log_store.h"

namespace jangada::server {

struct CopyQuestion {
  GroupId group;
  raft::Index first = 0;
  raft::Index last = UINT64_MAX;
  static void Fields(auto& m, auto& v) { v(m.group), v(m.first), v(m.last); }
};

struct CopyAnswer {
  raft::Index next = 0;  // where to go on; 0: the range is checked
  raft::Index last = 0;  // of the log now; 0: its replica does not run
  /// No entry of the log is known to be damaged, and the replica votes and has caught up with a
  /// leader.
  bool is_whole = false;
  static void Fields(auto& m, auto& v) { v(m.next), v(m.last), v(m.is_whole); }
};

class CopyChecker {
 public:
  struct Context {  // the references outlive the checker
    NodeId self;
    Executor& executor;
    storage::LogStore& store;
    Transport& transport;
    WithReplica with_replica;
  };

  explicit CopyChecker(Context context) : context_(std::move(context)) {}

  /// One step. Damage that it finds is repaired as any other.
  void Check(NodeId node, const CopyQuestion& question, Callback<Result<CopyAnswer>> done);

  static bool IsCall(const PeerCall& call);
  /// Any thread.
  void Answer(const PeerCall& call, Callback<Result<Bytes>> reply);

 private:
  /// `done` on the group's shard.
  void CheckHere(const CopyQuestion& question, Callback<Result<CopyAnswer>> done);

  const Context context_;
};

}  // namespace jangada::server
