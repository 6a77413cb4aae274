#include "server/controller/controller_members.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "server/controller/nodes.h"
#include "server/controller/placement.h"

namespace jangada::server {
namespace {

/// The voters, as they are chosen among the nodes that stay.
class VoterChoice {
 public:
  VoterChoice(const ClusterMetadata& metadata, const VoterView& view, std::vector<NodeId> staying)
      : metadata_(metadata), view_(view), staying_(std::move(staying)) {
    for (const NodeId node : staying_) {
      if (voters_.size() < kMaxControllerVoters && Contains(view.voters, node))
        voters_.push_back(node);
    }
  }

  const std::vector<NodeId>& voters() const { return voters_; }

  void FillVacancies() {
    size_t wanted = std::min(staying_.size(), kMaxControllerVoters);
    if (wanted % 2 == 0 && wanted > 0)
      --wanted;  // an even voter adds no fault that can be survived
    while (voters_.size() < wanted) {
      const std::optional<NodeId> next = BestAmong(view_.live);
      if (!next) return;
      voters_.push_back(*next);
    }
  }

  void ReplaceDead() {
    for (const NodeId dead : view_.dead) {
      if (std::erase(voters_, dead) > 0) voters_.push_back(BestAmong(view_.ready).value_or(dead));
    }
  }

  /// Each exchange lowers the sum of the squares of the racks' counts, so this ends.
  void SpreadOverRacks() {
    while (const std::optional<NodeId> next = BestAmong(view_.ready)) {
      const auto most_dispensable = std::ranges::max_element(voters_, {}, [this](NodeId voter) {
        return std::tuple(VotersInRackOf(voter), !Contains(view_.live, voter),
                          voter != view_.leader, voter);
      });
      if (most_dispensable == voters_.end() ||
          VotersInRackOf(*most_dispensable) - VotersInRackOf(*next) < 2) {
        return;
      }
      *most_dispensable = *next;
    }
  }

 private:
  /// A node without a rack stands for itself.
  ptrdiff_t VotersInRackOf(NodeId node) const {
    const std::string& rack = metadata_.nodes.at(node).rack;
    return std::ranges::count_if(voters_, [&](NodeId voter) {
      return rack.empty() ? voter == node : metadata_.nodes.at(voter).rack == rack;
    });
  }

  /// The one of `eligible` that is no voter yet, and whose rack has the fewest.
  std::optional<NodeId> BestAmong(const std::vector<NodeId>& eligible) const {
    std::optional<NodeId> best;
    for (const NodeId node : staying_) {
      if (Contains(voters_, node) || !Contains(eligible, node)) continue;
      if (!best || VotersInRackOf(node) < VotersInRackOf(*best)) best = node;
    }
    return best;
  }

  const ClusterMetadata& metadata_;
  const VoterView& view_;
  const std::vector<NodeId> staying_;  // by id
  std::vector<NodeId> voters_;
};

}  // namespace

ControllerMembers PlaceController(const ClusterMetadata& metadata, const VoterView& view) {
  std::vector<NodeId> staying;
  ControllerMembers members;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.disk_id.IsZero()) continue;
    if (!node.removing) staying.push_back(id);
    if (!node.removing || HoldsPartitions(metadata, id)) members.learners.push_back(id);
  }
  VoterChoice choice(metadata, view, std::move(staying));
  choice.FillVacancies();
  choice.ReplaceDead();
  choice.SpreadOverRacks();
  members.voters = choice.voters();
  std::ranges::sort(members.voters);
  std::erase_if(members.learners, [&](NodeId node) { return Contains(members.voters, node); });
  return members;
}

std::vector<NodeId> VoterAbsences::Update(const std::vector<NodeId>& absent, int64_t now_us) {
  std::erase_if(since_us_, [&](const auto& entry) { return !Contains(absent, entry.first); });
  std::vector<NodeId> dead;
  for (const NodeId node : absent) {
    const int64_t since_us = since_us_.try_emplace(node, now_us).first->second;
    if (now_us - since_us >= kDeadAfterUs) dead.push_back(node);
  }
  return dead;
}

}  // namespace jangada::server
