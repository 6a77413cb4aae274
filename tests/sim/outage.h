// Outage: the phase of a run in which the faults of a minority of the nodes do not end, after
// TigerBeetle's liveness mode. All other faults are healed. Within a bound of virtual time the
// controller must then commit, and so must each partition that keeps a sound majority, and each
// client that needs only such partitions must be served: running ones and newly started ones, also
// those that are connected to a faulty node. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/kafka_probe.h"
#include "tests/sim/lasting_faults.h"
#include "tests/sim/progress_counter.h"

namespace jangada::sim {

class Outage {
 public:
  Outage(ClientContext& context, Cluster& cluster, Nemesis& nemesis);

  /// Runs the world through the whole phase. The caller heals the cluster afterwards. `workloads`:
  /// the run's other clients, which have no more mishaps. False: the run has failed.
  bool Run(std::vector<ProgressCounter> workloads);

 private:
  /// What has not made progress yet, and how long it may take.
  struct Stall {
    std::string what;
    int64_t limit_us = 0;
  };
  /// Answers nullopt once the progress is made, or if it cannot be asked for.
  using Demand = std::function<std::optional<Stall>()>;
  using Probes = std::vector<KafkaProbe*>;

  bool AwaitSettledCluster();
  bool RunFaults();
  void Strike(const FaultyNodes& victims);
  void ShrinkOntoFaultyNode();
  Probes StartProbes(const FaultyNodes& victims);
  int32_t ChooseProbedPartition(const FaultyNodes& victims);

  bool KeepsMajority(GroupId group);
  bool CanBeServed(const ProgressCounter::Needs& needs);
  bool AwaitProgress(bool of_workloads);
  Demand DemandCommit(GroupId group);
  Demand DemandControllerWrite();
  void WriteToController(const std::shared_ptr<uint64_t>& version);
  Demand DemandCycles(const KafkaProbe& probe);
  Demand DemandWork(const ProgressCounter& counter);
  std::vector<NodeId> SoundNodes() const;

  ClientContext& context_;
  Cluster& cluster_;
  Nemesis& nemesis_;
  Random random_;
  LastingFaults faults_;
  std::vector<ProgressCounter> workloads_;
  std::vector<std::unique_ptr<KafkaProbe>> probes_;  // all that were ever started
  Probes running_;                                   // since before the faults
  std::map<GroupId, std::vector<NodeId>> voters_;    // of the partitions, when the faults began
  int64_t controller_writes_ = 0;
};

}  // namespace jangada::sim
