// What the steps of `jangada recover --apply` share. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/result.h"
#include "jangada/v1/recovery.pb.h"

namespace jangada::client {

inline constexpr int64_t kStepMs = 10'000;

inline bool MayPass(const Status& status) {
  if (status.ok()) return false;
  const ErrorCode code = status.error().code;
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotLeader ||
         code == ErrorCode::kTimeout;
}

inline const v1::SurveyedReplica* ReplicaOf(const v1::SurveyResponse& survey, uint64_t group) {
  for (const v1::SurveyedReplica& replica : survey.replicas()) {
    if (replica.group_id() == group) return &replica;
  }
  return nullptr;
}

/// The node that leads the group, or nullptr. The controller's leader has the newest metadata.
inline const v1::SurveyResponse* LeaderAmong(const std::vector<v1::SurveyResponse>& surveys,
                                             uint64_t group = 0) {
  for (const v1::SurveyResponse& survey : surveys) {
    const v1::SurveyedReplica* replica = ReplicaOf(survey, group);
    if (replica != nullptr && replica->leads()) return &survey;
  }
  return nullptr;
}

}  // namespace jangada::client
