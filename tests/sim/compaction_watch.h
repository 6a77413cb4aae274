// CompactionWatch: keeps a model of each compacted partition (compacted_log.h) from its committed
// entries, and holds against it every cleaned entry that reaches a disk and, a moment later, all
// that this replica holds. It judges the leaders' decisions by the true time and by the disks: the
// clean point by the last stable offset and min.compaction.lag.ms, "cleaned everywhere" by what the
// members have noted, the delete horizon by delete.retention.ms. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"
#include "tests/sim/compacted_log.h"

namespace jangada::sim {

class CompactionWatch {
 public:
  /// Before the first node starts.
  CompactionWatch(ClientContext& context, Cluster& cluster);

  const CompactedLog& Of(const server::TopicPartition& where) { return partitions_[where].log; }
  /// Ends the run if there is an anomaly.
  void Report(const std::string& who, const server::TopicPartition& where,
              const CompactedLog::Verdict& verdict);
  void OnAcknowledged(const server::TopicPartition& where,
                      const std::vector<storage::Record>& records, int64_t offset);
  /// A member that holds more than the last value of each key, or more rows than these need; empty:
  /// there is none.
  std::string WhyNotClean(const server::TopicPartition& where);

 private:
  /// When the clean point rose to an offset, and by which entry.
  struct Rise {
    int64_t at_us = 0;
    raft::Index index = 0;
  };
  struct Partition {
    GroupId group;
    CompactedLog log;
    std::map<int64_t, Rise> rises;
  };
  struct Copy {
    Excerpt held;
    size_t joinable_rows = 0;  // below the clean point, and could be one with the row before
  };

  void OnCommitted(const server::TopicInfo& topic, const server::TopicPartition& where,
                   const raft::Entry& entry);
  CompactedLog::Verdict JudgeCleanPoint(const Partition& partition, const LogPoints& before,
                                        const server::TopicConfig& config) const;
  CompactedLog::Verdict JudgeEverywhere(const Partition& partition, raft::Index index);
  void OnCleaned(NodeId node, GroupId group, const raft::Entry& entry);
  void LookSoon(NodeId node, GroupId group);
  /// Also judges it.
  Copy ReadCopy(NodeId node, const server::TopicPartition& where);
  int64_t CleanedTo(NodeId node, GroupId group);

  ClientContext& context_;
  Cluster& cluster_;
  std::map<server::TopicPartition, Partition> partitions_;
  std::map<GroupId, server::TopicPartition> names_;
  std::set<std::pair<NodeId, GroupId>> changed_;  // copies that are about to be looked at
};

}  // namespace jangada::sim
