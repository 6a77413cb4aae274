// The plan of `jangada recover`: who goes on with what when disks are lost for good. A function of
// what the nodes that are left say, and of nothing else. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/v1/recovery.pb.h"

namespace jangada::client {

inline constexpr int32_t kPlanFormat = 1;

struct PlanOptions {
  /// "topic/3", or "topic" for all of its partitions: one that is lost begins anew, empty; of one
  /// that has a leader, the batches without a sound copy are given up.
  std::vector<std::string> give_up;
  /// The terms that the plan gives are not below it. Those of the lost nodes are known to nobody,
  /// and clients ignore what an older term than they have met says: take LowestTerm.
  uint64_t lowest_term = 1;
};

/// Above all terms of any group: a second brings at most one election, and there was no cluster
/// before 2026. Fits into Kafka's leader epochs until 2094.
uint64_t LowestTerm(int64_t seconds_since_1970);

/// `surveys`: of all nodes that answer. kUnavailable: what was lost was lost just now, and the
/// others have yet to notice; kFailedPrecondition: why there can be no plan; kNotFound: there is
/// nothing of a name in give_up.
Result<v1::RecoveryPlan> MakePlan(const std::vector<v1::SurveyResponse>& surveys,
                                  const PlanOptions& options);

/// Whether there is anything to do but to look at what is lost.
bool ChangesAnything(const v1::RecoveryPlan& plan);

/// "the controller", "partition 3 of events"
std::string NameOf(const v1::PlannedGroup& group);
/// "offsets 100 to 199 of events/3"
std::string NameOf(const v1::PlannedLoss& loss);

}  // namespace jangada::client
