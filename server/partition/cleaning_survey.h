// CleaningSurvey: a leader asks all members, learners included, how far they have cleaned. On the
// partition's shard; one round at a time.
//
// That every member holds a tombstone would not let it go: a learner could copy the old value from
// a leader that has not cleaned, and the rest from one that has dropped the tombstone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "server/cluster/partition_view.h"
#include "server/replication/cleaning_calls.h"
#include "server/replication/replica.h"

namespace jangada::server {

class CleaningSurvey {
 public:
  /// All outlive the survey, which lasts for one term at most.
  CleaningSurvey(const ReplicaContext& context, const ReplicaOptions& options, Replica* replica)
      : context_(context), group_(options.group), self_(options.raft.self), replica_(replica) {}

  /// `done` gets the offset below which all have cleaned; 0: one did not answer, or the members
  /// have changed meanwhile. It is dropped if the survey goes.
  void Ask(Callback<int64_t> done);
  bool is_asking() const { return round_ != nullptr; }

  /// Adds who has yet to reach the view's clean point, as far as the last answers tell.
  void Describe(CompactionView* view) const;

 private:
  struct Round {
    raft::Index membership_index = 0;
    size_t unanswered = 0;
    int64_t cleaned = 0;  // by the leader before it asked, and by all who have answered
    Callback<int64_t> done;
  };

  void OnAnswer(NodeId member, const Result<CleaningReport>& report);
  void EndIfAnswered();

  const ReplicaContext& context_;
  const GroupId group_;
  const NodeId self_;
  Replica* const replica_;

  std::shared_ptr<Round> round_;
  std::map<NodeId, std::optional<CleaningReport>> reports_;  // nullopt: it did not answer
};

}  // namespace jangada::server
