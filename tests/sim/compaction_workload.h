// CompactionWorkload: the clients of a run's compacted topic, and what must hold of its replicas
// when they are done. In a world without one it does nothing, and every question is answered with
// yes. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/compaction_watch.h"
#include "tests/sim/keyed_reader.h"
#include "tests/sim/keyed_writer.h"

namespace jangada::sim {

class CompactionWorkload {
 public:
  /// Before the first node starts.
  CompactionWorkload(ClientContext& context, Cluster& cluster);

  // In this order.
  void Start();
  /// All is mended.
  void Settle();
  /// What a writer was told that has written nothing since then; empty: there is none.
  std::string WhoIsNotServed() const;
  void Finish();
  /// Why not all replicas hold just the last value of each key; empty: they do. Asks for a pass
  /// unless max.compaction.lag.ms must bring one.
  std::string WhyNotClean();
  /// Reads everything once more.
  void BeginEnd();
  bool HasEnded() const { return ended_; }

 private:
  void AskForPassLater();
  void AskForPass(const server::TopicPartition& where);

  ClientContext& context_;
  Cluster& cluster_;
  const CompactionPlan& plan_;
  Random random_;
  Routes routes_;
  CompactionWatch watch_;
  std::vector<std::unique_ptr<KeyedWriter>> writers_;
  std::vector<uint64_t> acknowledged_when_settled_;  // by each of them
  std::vector<std::unique_ptr<KeyedReader>> readers_;
  bool finished_ = false;
  bool ended_ = false;
};

}  // namespace jangada::sim
