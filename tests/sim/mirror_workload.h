// MirrorWorkload: two mirroring processes import into one topic, and repeat imports whose answers
// are lost. An operator promotes and demotes it in turn, and a producer writes whenever it may. The
// value of an imported record is its offset at the source. The committed log must hold each at that
// offset, imports only while it is a mirror, and the producer's records only while it is none.
// Readers must never meet a batch without records. The writers of OffsetRace run beside these. One
// thread.
#pragma once

#include <cstdint>

#include "server/partition/mirror/requests.h"
#include "tests/sim/cluster.h"
#include "tests/sim/offset_race.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class MirrorWorkload {
 public:
  /// Before the first node starts. It does nothing unless the swarm `mirrors`.
  MirrorWorkload(ClientContext& context, Cluster& cluster);

  void Start();
  void Finish();
  bool IsIdle() const { return race_.IsIdle(); }

 private:
  void Later(int64_t most_us, Callback<> step);
  void ChangeRole();
  /// Holes, whole and thinned batches, or only a new start.
  server::ImportRequest NextImport(const server::MirrorView& copy);
  void Import(server::ImportRequest request);
  void OnImported(const server::ImportRequest& request, const server::ImportResult& result);
  void Produce();
  void Read();
  void OnCommitted(GroupId group, const raft::Entry& entry);

  ClientContext& context_;
  Cluster& cluster_;
  Random random_;
  Routes routes_;
  OffsetRace race_;
  const server::TopicPartition where_{kMirrorTopic, 0};
  // As the controller's committed log has them.
  Uuid topic_id_ = {};
  uint64_t generation_ = 0;
  bool finishing_ = false;
};

}  // namespace jangada::sim
