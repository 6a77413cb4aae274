// GroupWorkload: the members of a run's consumer groups, and what must hold of them when all is
// mended. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/group_member.h"
#include "tests/sim/group_watch.h"
#include "tests/sim/progress_counter.h"

namespace jangada::sim {

class GroupWorkload {
 public:
  GroupWorkload(ClientContext& context, Cluster& cluster, GroupWatch& watch)
      : context_(context), cluster_(cluster), watch_(watch) {}

  /// `number`: that of the last client so far.
  void Start(uint64_t* number);
  /// The members have no more mishaps.
  void Settle();
  /// Every member that lives knows its part, each partition has its reader, and all there is was
  /// read and committed. Empty: it is so.
  std::string WhyNotSettled() const;
  /// For the judge of an outage.
  void AddProgressCounters(std::vector<ProgressCounter>* counters) const;
  void LogMembers() const;
  void Finish();

 private:
  ClientContext& context_;
  Cluster& cluster_;
  GroupWatch& watch_;
  std::vector<std::unique_ptr<GroupMember>> members_;
};

}  // namespace jangada::sim
