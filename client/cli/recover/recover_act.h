// Carrying out a recovery plan on the nodes that are left, step by step. Each step may be repeated:
// an interrupted recovery goes on where it was.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/recovery.h"
#include "client/cli/recover/recover_survey.h"
#include "jangada/client.h"

namespace jangada::client {

class Recoverer {
 public:
  struct Surroundings {  // all outlive it
    RecoveryCalls& calls;
    Client& client;
    std::function<void(const std::string&)> say;  // a line for each step
    int64_t patience_us = 0;                      // with each step
  };

  Recoverer(const v1::RecoveryPlan& plan, Surroundings surroundings)
      : plan_(plan), to_(std::move(surroundings)), surveyor_(to_.calls) {}

  /// Does exactly what the plan says. kFailedPrecondition: something is not as the plan has it.
  Status Run();
  /// What Run could not do without keeping the partitions down. The operator must do it.
  const std::vector<std::string>& warnings() const { return warnings_; }
  /// One of the warnings is about clients that would skip or lose records.
  bool leaves_clients_at_risk() const { return leaves_clients_at_risk_; }

 private:
  using Surveys = std::vector<v1::SurveyResponse>;
  /// What a group's log holds. They continue in this order.
  enum class Content : uint8_t { kMetadata, kTransactions, kGroups, kRecords };

  static Content ContentOf(const v1::PlannedGroup& group);
  void Warn(const std::string& line);
  Result<Surveys> Look();
  Status CheckNodes(const Surveys& surveys) const;
  Status Continue(const v1::PlannedGroup& group, int64_t begin_at);
  Status Place(const v1::PlannedGroup& group);
  bool HasNobodyLost(const v1::PlannedGroup& group);
  Status ContinuePartitions(Content content);
  Status AbortTransactionsAtRisk();
  /// One attempt at each coordinator of transactions that is not in `done` yet.
  Status AbortAtCoordinators(v1::AbortTransactionsRequest request, std::set<uint64_t>* done);
  Status RewindGroupsAtRisk();
  /// One attempt.
  Status RewindGroups();
  /// Of the groups with that fate, up to those with the content `last`.
  Status AwaitLeaders(v1::GroupFate fate, Content last);
  Result<int64_t> BeginOf(const v1::PlannedGroup& group);
  // recover_losses.cc
  Status GiveUpLosses();
  Status AskLeader(const v1::GiveUpLostRequest& request, const v1::PlannedLoss& loss);
  /// Until each partition of which all losses were given up serves, and is repaired and compacted.
  Status AwaitDamagedPartitions();
  /// One look.
  Status CheckWhole(const v1::PlannedLoss& loss);

  Status DropLostReplicas();
  Result<bool> IsMember(const v1::PlannedNode& lost);
  Status RemoveNodes();
  const std::string& AddressOf(int32_t node) const;
  bool IsGone(int32_t node) const;
  /// Repeats `step` while it says kUnavailable, kNotLeader or kTimeout, until patience ends.
  Status Persist(const std::function<Status()>& step) const;

  const v1::RecoveryPlan& plan_;
  const Surroundings to_;
  Surveyor surveyor_;
  std::string controller_;  // the address of its leader; empty: not known
  Surveys seen_;            // by the last look
  std::vector<std::string> warnings_;
  bool leaves_clients_at_risk_ = false;
};

}  // namespace jangada::client
