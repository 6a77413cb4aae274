#include "client/cli/recover/recover_plan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "client/cli/output/node_name.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Nodes = std::set<int32_t>;
using NodeList = google::protobuf::RepeatedField<int32_t>;

constexpr int64_t kBeginOf2026 = 1'767'225'600;
/// Elections that the nodes which are left may have missed.
constexpr uint64_t kMissedTerms = 1'000;

Error NotNow(std::string sentence) { return {ErrorCode::kFailedPrecondition, std::move(sentence)}; }
/// Time may help.
Error NotYet(std::string sentence) { return {ErrorCode::kUnavailable, std::move(sentence)}; }

/// One group's replica on a node that answers.
struct Copy {
  int32_t node = 0;
  const v1::SurveyedReplica* replica = nullptr;
};

/// What is known of one group.
struct Case {
  const v1::SurveyedPartition* partition = nullptr;  // nullptr: the controller
  std::vector<Copy> copies;
  uint64_t group() const { return partition == nullptr ? 0 : partition->group_id(); }
};

/// Raft's order: whoever comes last holds all that anybody before it knows to be committed.
auto OrderOf(const Copy& copy) {
  const auto& voters = copy.replica->members().voters();
  const bool votes = std::find(voters.begin(), voters.end(), copy.node) != voters.end();
  return std::make_tuple(!copy.replica->damaged(), copy.replica->last().term(),
                         copy.replica->last().index(),
                         -static_cast<int64_t>(copy.replica->damaged_entries()), votes, -copy.node);
}

/// Nothing can be continued from a damaged copy that holds nothing, and the controller knows the
/// groups of all others: a part of it would give their numbers away again.
bool IsOfUse(const Case& one, const Copy& copy) {
  return !copy.replica->damaged() || (one.partition != nullptr && copy.replica->last().index() > 0);
}

std::optional<Copy> BestOf(const Case& one) {
  std::optional<Copy> best;
  for (const Copy& copy : one.copies) {
    if (!IsOfUse(one, copy)) continue;
    if (!best || OrderOf(copy) > OrderOf(*best)) best = copy;
  }
  return best;
}

bool IsMajority(const NodeList& voters, const Nodes& of) {
  const auto count =
      std::count_if(voters.begin(), voters.end(), [&](int32_t node) { return of.contains(node); });
  return count > voters.size() / 2;
}

/// Of both halves, while members change.
bool IsMajority(const v1::GroupMembers& members, const Nodes& of) {
  return IsMajority(members.voters(), of) &&
         (members.outgoing().empty() || IsMajority(members.outgoing(), of));
}

/// What is to be known of the cluster as a whole.
struct Cluster {
  const v1::SurveyResponse* newest = nullptr;  // with the longest log of the controller
  std::map<int32_t, const v1::SurveyResponse*> left;
  Nodes gone;
};

const v1::SurveyedReplica* ControllerOf(const v1::SurveyResponse& survey) {
  for (const v1::SurveyedReplica& replica : survey.replicas()) {
    if (replica.group_id() == 0) return &replica;
  }
  return nullptr;
}

/// Ids of nodes' disks and of clusters.
bool IsZero(const std::string& uuid) { return uuid.find_first_not_of("0-") == std::string::npos; }

/// Nodes that wait to be admitted, with empty disks, know nothing of the cluster; nor is there one
/// before it is bootstrapped.
std::vector<const v1::SurveyResponse*> Members(const std::vector<v1::SurveyResponse>& surveys) {
  std::vector<const v1::SurveyResponse*> members;
  for (const v1::SurveyResponse& survey : surveys) {
    if (ControllerOf(survey) != nullptr && !IsZero(survey.cluster_id())) {
      members.push_back(&survey);
    }
  }
  return members;
}

Result<Cluster> ClusterOf(const std::vector<v1::SurveyResponse>& surveys) {
  Cluster cluster;
  Case controller;
  const auto members = Members(surveys);
  for (const v1::SurveyResponse* survey : members) {
    if (survey->cluster_id() != members.front()->cluster_id()) {
      return NotNow("nodes " + std::to_string(members.front()->node_id()) + " and " +
                    std::to_string(survey->node_id()) +
                    " belong to different clusters: name the nodes of one with -b");
    }
    controller.copies.push_back({survey->node_id(), ControllerOf(*survey)});
  }
  const std::optional<Copy> best = BestOf(controller);
  if (!best) {
    return NotNow(members.empty()
                      ? "no node answers that holds anything of a cluster"
                      : "every copy of the controller's log that is left is damaged, so the list "
                        "of partitions is uncertain: nothing can be recovered; keep the nodes' "
                        "directories, and restore a backup (docs/operate/backup.md)");
  }
  for (const v1::SurveyResponse* survey : members) {
    if (survey->node_id() == best->node) cluster.newest = survey;
  }
  for (const v1::SurveyedNode& node : cluster.newest->nodes()) {
    const auto own = std::find_if(members.begin(), members.end(), [&](const auto* survey) {
      return survey->node_id() == node.node_id() && survey->disk_id() == node.disk_id();
    });
    if (own != members.end()) {
      cluster.left[node.node_id()] = *own;
    } else if (!IsZero(node.disk_id())) {  // it has been there
      cluster.gone.insert(node.node_id());
    }
  }
  for (const auto& [id, survey] : cluster.left) {
    for (const int32_t heard : survey->heard()) {
      if (!cluster.gone.contains(heard)) continue;
      return NotYet(Name(heard) + " does not answer here, but " + Name(id) +
                    " heard from it in the last seconds: if it has just ended, try again; if it is "
                    "running, run this where all nodes can be reached");
    }
  }
  return cluster;
}

std::vector<Case> CasesOf(const Cluster& cluster) {
  std::vector<Case> cases(1);
  std::map<uint64_t, size_t> places{{0, 0}};
  for (const v1::SurveyedPartition& partition : cluster.newest->partitions()) {
    places[partition.group_id()] = cases.size();
    cases.push_back({.partition = &partition, .copies = {}});
  }
  for (const auto& [id, survey] : cluster.left) {
    for (const v1::SurveyedReplica& replica : survey->replicas()) {
      const auto place = places.find(replica.group_id());
      if (place != places.end()) cases[place->second].copies.push_back({id, &replica});
    }
  }
  return cases;
}

/// The members that the group goes by: those that its best log ends with.
v1::GroupMembers MembersOf(const Case& one, const std::optional<Copy>& best) {
  if (best && !best->replica->members().voters().empty()) return best->replica->members();
  v1::GroupMembers members;
  if (one.partition != nullptr) *members.mutable_voters() = one.partition->replicas();
  return members;
}

/// Raft needs no help: a majority can elect, or has elected.
bool LivesOn(const Case& one, const std::optional<Copy>& best, const Cluster& cluster) {
  const v1::GroupMembers members = MembersOf(one, best);
  Nodes voting;
  Nodes present;
  bool led = false;
  for (const Copy& copy : one.copies) {
    present.insert(copy.node);
    if (!copy.replica->damaged()) voting.insert(copy.node);
    led = led || copy.replica->leads();
  }
  if (one.copies.empty()) {  // so new that nobody has made it yet
    for (const auto& [id, survey] : cluster.left) voting.insert(id);
  }
  return IsMajority(members, voting) || (led && IsMajority(members, present));
}

class RecoveryPlanner {
 public:
  RecoveryPlanner(const Cluster& cluster, const PlanOptions& options)
      : cluster_(cluster), options_(options) {
    for (const auto& [id, survey] : cluster.left) load_[id] = 0;
    for (const v1::SurveyedPartition& partition : cluster.newest->partitions()) {
      for (const int32_t node : partition.replicas()) {
        if (load_.contains(node)) ++load_[node];
      }
    }
  }

  Result<v1::RecoveryPlan> Make() {
    plan_.set_format(kPlanFormat);
    plan_.set_cluster_id(cluster_.newest->cluster_id());
    for (const Case& one : CasesOf(cluster_)) {
      const std::optional<Copy> best = BestOf(one);
      if (LivesOn(one, best, cluster_)) {
        if (one.partition != nullptr) {
          plan_.set_untouched_partitions(plan_.untouched_partitions() + 1);
          AddLosses(one);
        }
      } else if (best) {
        TRY(CheckNotLed(one));
        Continue(one, *best);
      } else {
        BeginAnewOrLose(one);
      }
    }
    AddNodes();
    TRY(CheckGivenUp());
    return std::move(plan_);
  }

 private:
  /// Whoever led goes on for a moment before it sees that nobody follows, and appends.
  Status CheckNotLed(const Case& one) const {
    for (const Copy& copy : one.copies) {
      if (!copy.replica->leads()) continue;
      return NotYet(Name(copy.node) +
                    " still leads a group that has lost its majority, and will notice within "
                    "seconds: try again");
    }
    return {};
  }

  v1::PlannedGroup* Add(const Case& one, v1::GroupFate fate) {
    v1::PlannedGroup* group = plan_.add_groups();
    group->set_group_id(one.group());
    group->set_fate(fate);
    if (one.partition != nullptr) {
      group->set_topic(one.partition->topic());
      group->set_partition(one.partition->partition());
      group->set_revision(one.partition->revision());
    }
    uint64_t term = options_.lowest_term;
    for (const Copy& copy : one.copies) {
      term = std::max(term, copy.replica->term() + kMissedTerms);
    }
    group->set_term(term);
    return group;
  }

  void Continue(const Case& one, const Copy& best) {
    const v1::SurveyedReplica& replica = *best.replica;
    v1::PlannedGroup* group = Add(one, v1::GROUP_CONTINUES);
    group->set_node_id(best.node);
    *group->mutable_last() = replica.last();
    group->set_log_start_offset(replica.log_start_offset());
    group->set_end_offset(replica.end_offset());
    group->set_damaged(replica.damaged());
    group->set_damaged_entries(replica.damaged_entries());
    int64_t committed = 0;
    Nodes others;  // that could have been a majority without any whole copy that is left
    const v1::GroupMembers members = MembersOf(one, best);
    for (const auto* half : {&members.voters(), &members.outgoing()}) {
      others.insert(half->begin(), half->end());
    }
    overruled_.insert(others.begin(), others.end());
    for (const Copy& copy : one.copies) {
      committed = std::max(committed, copy.replica->high_watermark());
      if (!copy.replica->damaged()) others.erase(copy.node);
    }
    group->set_committed_offset(committed);
    group->set_may_lack_records(replica.damaged() || IsMajority(members, others));
    if (one.partition == nullptr) return;
    Nodes placed;
    for (const int32_t node : one.partition->replicas()) {
      if (cluster_.left.contains(node) && placed.insert(node).second) group->add_replicas(node);
    }
    if (placed.insert(best.node).second) group->add_replicas(best.node);
  }

  bool IsGivenUp(const Case& one) {
    const std::string& topic = one.partition->topic();
    const std::string name = topic + "/" + std::to_string(one.partition->partition());
    const auto named = [&](const std::string& what) { return what == name || what == topic; };
    bool given_up = false;
    for (const std::string& what : options_.give_up) {
      if (!named(what)) continue;
      given_up = true;
      used_.insert(what);
    }
    return given_up;
  }

  /// As the leader knows them, which is the one to decide. Replicas that wait before a lost entry
  /// pass the leadership around, so for a moment there may be none.
  void AddLosses(const Case& one) {
    const auto rank = [](const Copy& copy) {
      return std::pair(copy.replica->leads() && !copy.replica->is_unready(),
                       copy.replica->lost_size());
    };
    const auto best = std::ranges::max_element(one.copies, {}, rank);
    if (best == one.copies.end()) return;
    const auto& ranges = best->replica->lost();
    const auto holds_records = [](const v1::LostRange& range) {
      return range.base_offset() < range.end_offset();
    };
    // To give up no record needs no name, where that brings the partition back.
    const bool needs_name = std::ranges::any_of(
        ranges, [&](const auto& range) { return range.stops_replica() && holds_records(range); });
    for (const v1::LostRange& range : ranges) {
      v1::PlannedLoss* loss = plan_.add_losses();
      loss->set_group_id(one.group());
      loss->set_topic(one.partition->topic());
      loss->set_partition(one.partition->partition());
      *loss->mutable_range() = range;
      loss->set_give_up(IsGivenUp(one) || (range.stops_replica() && !needs_name));
    }
  }

  void BeginAnewOrLose(const Case& one) {
    const bool given_up = IsGivenUp(one);
    v1::PlannedGroup* group = Add(one, given_up ? v1::GROUP_BEGINS_ANEW : v1::GROUP_LOST);
    group->set_may_lack_records(true);
    if (!given_up) {
      *group->mutable_replicas() = one.partition->replicas();
      return;
    }
    const auto home =
        std::min_element(load_.begin(), load_.end(),
                         [](const auto& a, const auto& b) { return a.second < b.second; });
    ++home->second;
    overruled_.insert(one.partition->replicas().begin(), one.partition->replicas().end());
    group->set_node_id(home->first);
    group->add_replicas(home->first);
    group->set_end_offset(HighestCommitted(*one.partition));
  }

  /// Whoever goes on where its group had come must not pass over new records.
  int64_t HighestCommitted(const v1::SurveyedPartition& partition) const {
    int64_t highest = 0;
    for (const auto& [id, survey] : cluster_.left) {
      for (const v1::CommittedOffset& committed : survey->committed()) {
        if (committed.topic() != partition.topic()) continue;
        if (committed.partition() != partition.partition()) continue;
        highest = std::max(highest, committed.offset());
      }
    }
    return highest;
  }

  /// In a restored cluster that never had a majority, each node knows only its own address.
  std::string AddressOf(const v1::SurveyedNode& node) const {
    const auto left = cluster_.left.find(node.node_id());
    if (!node.grpc_address().empty() || left == cluster_.left.end()) return node.grpc_address();
    for (const v1::SurveyedNode& own : left->second->nodes()) {
      if (own.node_id() == node.node_id()) return own.grpc_address();
    }
    return "";
  }

  void AddNodes() {
    for (const v1::SurveyedNode& node : cluster_.newest->nodes()) {
      const bool gone = cluster_.gone.contains(node.node_id());
      if (!gone && !cluster_.left.contains(node.node_id())) continue;
      v1::PlannedNode* planned = plan_.add_nodes();
      planned->set_node_id(node.node_id());
      planned->set_grpc_address(AddressOf(node));
      planned->set_disk_id(node.disk_id());
      planned->set_gone(gone);
      planned->set_remove(gone && overruled_.contains(node.node_id()));
    }
  }

  Status CheckGivenUp() const {
    for (const std::string& what : options_.give_up) {
      if (used_.contains(what)) continue;
      const auto& partitions = cluster_.newest->partitions();
      const bool exists = std::any_of(partitions.begin(), partitions.end(), [&](const auto& one) {
        return what == one.topic() || what == one.topic() + "/" + std::to_string(one.partition());
      });
      if (!exists) {
        return Error{ErrorCode::kNotFound,
                     "there is no partition " + what +
                         ": name what to give up as TOPIC/PARTITION, or a topic for all of its "
                         "partitions that are lost"};
      }
      return NotNow(
          what +
          " is not lost, so it is not given up: a node that answers holds it. If it has "
          "damage, start every node that is down and run `jangada node scrub`; if it has no "
          "leader, first make a plan without --give-up");
    }
    return {};
  }

  const Cluster& cluster_;
  const PlanOptions& options_;
  v1::RecoveryPlan plan_;
  std::map<int32_t, int> load_;  // replicas of each node that is left
  Nodes overruled_;              // voted in a group that goes on without them
  std::set<std::string> used_;   // of options_.give_up
};

}  // namespace

uint64_t LowestTerm(int64_t seconds_since_1970) {
  return static_cast<uint64_t>(std::max<int64_t>(1, seconds_since_1970 - kBeginOf2026));
}

Result<v1::RecoveryPlan> MakePlan(const std::vector<v1::SurveyResponse>& surveys,
                                  const PlanOptions& options) {
  TRY_ASSIGN(const Cluster cluster, ClusterOf(surveys));
  return RecoveryPlanner(cluster, options).Make();
}

bool ChangesAnything(const v1::RecoveryPlan& plan) {
  return std::any_of(plan.groups().begin(), plan.groups().end(),
                     [](const auto& group) { return group.fate() != v1::GROUP_LOST; }) ||
         std::ranges::any_of(plan.losses(), &v1::PlannedLoss::give_up);
}

std::string NameOf(const v1::PlannedGroup& group) {
  if (group.group_id() == 0) return "the controller";
  return "partition " + std::to_string(group.partition()) + " of " + group.topic();
}

std::string NameOf(const v1::PlannedLoss& loss) {
  if (loss.range().base_offset() == loss.range().end_offset()) {
    return "the lost entries without records in " + loss.topic() + "/" +
           std::to_string(loss.partition());
  }
  return "offsets " + std::to_string(loss.range().base_offset()) + " to " +
         std::to_string(loss.range().end_offset() - 1) + " of " + loss.topic() + "/" +
         std::to_string(loss.partition());
}

}  // namespace jangada::client
