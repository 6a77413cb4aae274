#include "server/partition/cleaning_survey.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace jangada::server {
namespace {

constexpr int64_t kAnswerTimeoutUs = 2'000'000;
constexpr int32_t kWhole = 1000;

}  // namespace

void CleaningSurvey::Ask(Callback<int64_t> done) {
  const raft::MembershipAt members = replica_->status().membership;
  std::vector<NodeId> others = members.membership.Members();
  std::erase(others, self_);
  std::erase_if(reports_, [&](const auto& one) { return !members.membership.Contains(one.first); });
  round_ = std::make_shared<Round>(Round{.membership_index = members.index,
                                         .unanswered = others.size(),
                                         .cleaned = replica_->cleaning().mark().clean_point,
                                         .done = std::move(done)});
  for (const NodeId member : others) {
    auto answered = [this, &shard = context_.executor, round = std::weak_ptr<Round>(round_),
                     member](const Result<Bytes>& answer) {
      shard.Post([this, round, member, report = DecodeCleaningReport(answer)] {
        if (!round.expired()) OnAnswer(member, report);
      });
    };
    context_.transport.Call(member, EncodeCleaningQuestion(group_), kAnswerTimeoutUs,
                            std::move(answered));
  }
  EndIfAnswered();
}

void CleaningSurvey::OnAnswer(NodeId member, const Result<CleaningReport>& report) {
  reports_[member] = report.ok() ? std::optional(*report) : std::nullopt;
  round_->cleaned = std::min(round_->cleaned, report.ok() ? report->cleaned : 0);
  --round_->unanswered;
  EndIfAnswered();
}

void CleaningSurvey::EndIfAnswered() {
  if (round_->unanswered > 0) return;
  Round round = std::move(*std::exchange(round_, nullptr));
  const bool same_members = replica_->status().membership.index == round.membership_index;
  round.done(same_members ? round.cleaned : 0);
}

void CleaningSurvey::Describe(CompactionView* view) const {
  view->progress_permille = kWhole;
  const bool is_done = view->cleaned_everywhere >= view->clean_point;
  for (const NodeId member : replica_->status().membership.membership.Members()) {
    std::optional<CleaningReport> report = CleaningReport();
    if (member == self_) {
      report = replica_->cleaning().report();
    } else if (const auto known = reports_.find(member); known != reports_.end() && !is_done) {
      report = known->second;
    }
    if (report && !report->failure.empty()) {
      view->failure = report->failure;
      view->failed_node = member;
    }
    if (is_done || (report && report->cleaned >= view->clean_point)) continue;
    view->waiting_for.push_back(member);
    if (report) {
      view->progress_permille = std::min(view->progress_permille, report->permille);
    } else {
      view->absent.push_back(member);
    }
  }
}

}  // namespace jangada::server
