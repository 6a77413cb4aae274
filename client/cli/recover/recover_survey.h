// Asking the nodes that are left what they hold. An address counts as a process only if its port
// accepts connections: one that refuses them, or is silent, has no node. Blocks; one thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/recovery.h"

namespace jangada::client {

class Surveyor {
 public:
  /// `calls` outlives this.
  explicit Surveyor(RecoveryCalls& calls) : calls_(calls) {}

  /// What all nodes say that answer: those at `bootstrap`, and whom they know. kUnavailable: none
  /// does; kFailedPrecondition: one takes connections and says nothing, so it is not lost. Silent
  /// addresses delay the first survey that meets them by some seconds, and later ones hardly.
  Result<std::vector<v1::SurveyResponse>> Survey(const std::vector<std::string>& bootstrap);

 private:
  /// kUnavailable: no process listens there. Several threads call this at once.
  Result<v1::SurveyResponse> Ask(const std::string& address) const;

  RecoveryCalls& calls_;
  std::set<std::string> vacant_;  // the addresses at which no process listened when last asked
};

}  // namespace jangada::client
