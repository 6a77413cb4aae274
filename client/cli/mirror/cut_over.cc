#include "client/cli/mirror/cut_over.h"

#include <algorithm>
#include <iostream>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/printable.h"
#include "client/cli/parser/values.h"
#include "client/mirror/group_copy.h"
#include "client/mirror/queue_losses.h"
#include "client/mirror/readiness.h"
#include "client/mirror/source/rules.h"
#include "client/mirror/verifier.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtCutOverUs = 500'000;
constexpr int64_t kLookAtGenerationsUs = 50'000;

Error NotPromoted(const std::vector<std::string>& obstacles) {
  std::cerr << AsList(obstacles);
  return {
      ErrorCode::kFailedPrecondition,
      "nothing was promoted: " + obstacles.front() +
          (obstacles.size() == 1 ? ""
                                 : ", and " + Counted(std::ssize(obstacles) - 1, "more obstacle"))};
}

/// The partitions whose ends differ.
std::vector<std::string> MovedEnds(const std::map<TopicPartition, int64_t>& before,
                                   const std::map<TopicPartition, int64_t>& after) {
  std::vector<std::string> moved;
  for (const auto& [where, end] : after) {
    const int64_t former = before.contains(where) ? before.at(where) : 0;
    if (former != end)
      moved.push_back(mirror::NameOf(where) + " has moved from " + std::to_string(former) + " to " +
                      std::to_string(end) + " at the source");
  }
  return moved;
}

class Promotion {
 public:
  Promotion(const Context& context, const MirrorOptions& options, const MirrorSetup& setup)
      : context_(context), options_(options), setup_(setup) {}

  Result<CutOver> Run(const CutOverOptions& cut_over) {
    TRY(AwaitQuiet(cut_over));
    TRY(CheckSeesGroups());
    TRY(CompareLastRecords());
    TRY(CheckQueuesAreDrained(cut_over.allows_undrained_queues));
    TRY(NoteLateStarts());
    TRY(CopySettings());
    for (const mirror::SourceGroup& group : view_.groups.groups) TRY(CopyPositions(group));
    TRY(CheckGroupsWithinCopies());
    TRY_ASSIGN(const std::vector<std::string> early, AwaitMovedEnds());
    if (!early.empty()) return NotPromoted(early);
    for (const mirror::MirroredTopic& topic : view_.mirrors.topics()) {
      if (topic.is_mirror()) TRY(setup_.target.Promote(topic.name()));
      done_.topics.push_back(topic.name());
    }
    TRY(AwaitGenerations(context_, setup_, done_.topics, /*as_mirrors=*/false));
    TRY(CheckSourceStayed());
    done_.notes.insert(done_.notes.end(), refused_settings_.begin(), refused_settings_.end());
    done_.listed_notes = AsList(done_.notes);
    return done_;
  }

 private:
  /// A group that is not seen would begin again here.
  Status CheckSeesGroups() {
    TRY_ASSIGN(const bool sees_all, mirror::SeesAllGroups(source_));
    if (sees_all || options_.groups.empty()) return {};
    const std::string fault = "the source's user cannot see all groups";
    if (options_.groups == MirrorOptions().groups) {
      return NotPromoted(
          {fault + "; allow it Describe on the cluster, or name the groups with --groups"});
    }
    done_.notes.push_back(fault + ", so those that it may not describe have no offsets here");
    return {};
  }

  /// A source that is quiet by the deadline gets the time to prove it.
  Status AwaitQuiet(const CutOverOptions& cut_over) {
    Progress progress(context_.output);
    const int64_t deadline_us = NowUs() + cut_over.wait.ms * 1000;
    std::optional<int64_t> quiet_since_us;
    for (bool has_looked = false;; has_looked = true, never_.Pause(kLookAtCutOverUs)) {
      Result<mirror::CutOverView> view =
          mirror::LookAtCutOver(source_, setup_.target, setup_.topics, setup_.groups);
      if (!view.ok() && (!has_looked || NowUs() > deadline_us)) return view.error();
      if (!view.ok()) continue;
      if (view->mirrors.topics().empty()) return NoneMatches("mirror", options_);
      std::vector<std::string> obstacles;
      bool may_pass = true;
      for (const mirror::Obstacle& one : mirror::ObstaclesOf(*view)) {
        obstacles.insert(one.may_pass ? obstacles.end() : obstacles.begin(), one.text);
        may_pass = may_pass && one.may_pass;
      }
      if (obstacles.empty() && has_looked) obstacles = MovedEnds(view_.ends, view->ends);
      if (obstacles.empty() && has_looked && view->groups.groups != view_.groups.groups) {
        obstacles.emplace_back("the offsets of a group still change at the source");
      }
      view_ = *std::move(view);
      if (!obstacles.empty()) {
        if (!may_pass || NowUs() > deadline_us) return NotPromoted(obstacles);
        quiet_since_us.reset();
        progress.Show("waiting: " + Printable(obstacles.front()));
        continue;
      }
      if (!quiet_since_us) quiet_since_us = NowUs();
      const int64_t left_ms = cut_over.quiet.ms - (NowUs() - *quiet_since_us) / 1000;
      if (left_ms <= 0 || view_.cluster.topics.empty()) return {};
      progress.Show("the copies are complete; the source must stay quiet for " +
                    AgeText(left_ms + 999));
    }
  }

  /// Equal ends alone may be chance.
  Status CompareLastRecords() {
    TRY_ASSIGN(const std::set<std::string> compacted, setup_.target.CompactedTopics());
    mirror::Verifier verifier(&source_, setup_.target, setup_.topics, view_.cluster);
    std::vector<std::string> differences;
    for (const v1::MirrorPartition& copy : view_.mirrors.partitions()) {
      if (!view_.cluster.topics.contains(copy.topic()) || copy.end_offset() == copy.start_offset())
        continue;
      TRY_ASSIGN(const mirror::Verified tail,
                 verifier.Compare(copy, view_.ends.at({copy.topic(), copy.partition()}),
                                  compacted.contains(copy.topic()), copy.records_end_offset() - 1));
      if (tail.comparison.first_difference < 0) continue;
      differences.push_back(mirror::NameOf(tail.where) + " has diverged at offset " +
                            std::to_string(tail.comparison.first_difference) + ": " +
                            tail.comparison.difference);
      const Status stored = verifier.StoreDivergence(
          tail, *std::ranges::find_if(view_.mirrors.topics(), [&copy](const auto& topic) {
            return topic.name() == copy.topic();
          }));
      if (!stored.ok()) differences.back() += "; that is not stored: " + stored.error().message;
    }
    return differences.empty() ? Status() : NotPromoted(differences);
  }

  Status NoteLateStarts() {
    TRY_ASSIGN(const auto starts,
               mirror::ReadBounds(source_, view_.cluster, mirror::Bound::kStart));
    for (const v1::MirrorPartition& copy : view_.mirrors.partitions()) {
      const auto start = starts.find({copy.topic(), copy.partition()});
      if (start != starts.end() && start->second < copy.start_offset())
        done_.notes.push_back(mirror::LateStart(start->first, copy.start_offset(), start->second));
    }
    return {};
  }

  /// Retention begins with the promotion, so it must be the source's.
  Status CopySettings() {
    std::vector<std::string> names;
    for (const auto& [name, topic] : view_.cluster.topics) names.push_back(name);
    TRY_ASSIGN(const auto settings, source_.SettingsOf(names));
    for (const std::string& name : names) {
      if (!settings.at(name).ok())
        return NotPromoted({name + ": " + settings.at(name).error().message});
      TRY_ASSIGN(const v1::FollowResponse response, setup_.target.Follow(mirror::FollowRequestOf(
                                                        view_.cluster, name, *settings.at(name))));
      for (const auto& [key, why] : response.refused_configs())
        refused_settings_.insert(mirror::RefusedSetting(name, key, why));
    }
    return {};
  }

  Status CheckQueuesAreDrained(bool allows_undrained) {
    std::vector<std::string> losses;
    for (mirror::SourceGroup& group : view_.groups.groups) {
      if (!group.is_queue) continue;
      mirror::SkipFinishedJobs(group, view_.ends);
      std::ranges::move(mirror::LossesOfQueue(group, view_.ends), std::back_inserter(losses));
    }
    done_.notes.insert(done_.notes.end(), losses.begin(), losses.end());
    if (losses.empty() || allows_undrained) return {};
    Error refusal = NotPromoted(losses);
    refusal.message +=
        ". Drain the queue at the source: run its workers until `jangada queue describe` shows no "
        "waiting or delayed job, and redrive or discard what `jangada queue dead` lists. A demoted "
        "topic takes no dead letters, so if jobs are dying, first take the demotion back with "
        "`jangada mirror promote --source-lost` there. Or accept this with "
        "--allow-undrained-queues";
    return refusal;
  }

  Status CopyPositions(const mirror::SourceGroup& group) {
    TRY_ASSIGN(const std::vector<mirror::Omission> omissions,
               mirror::GroupCopy().Copy(setup_.target, group, view_.ends,
                                        mirror::GroupCopy::Round::kLast));
    for (const mirror::Omission& omission : omissions) done_.notes.push_back(omission.text);
    if (!group.positions.empty()) ++done_.groups;
    return {};
  }

  Status CheckGroupsWithinCopies() {
    mirror::Verifier verifier(&source_, setup_.target, setup_.topics, view_.cluster);
    TRY_ASSIGN(const std::vector<std::string> beyond,
               verifier.GroupsBeyondCopies(setup_.groups, view_.ends));
    return beyond.empty() ? Status() : NotPromoted(beyond);
  }

  Result<std::vector<std::string>> ReadMovedEnds() {
    TRY_ASSIGN(mirror::SourceCluster now, source_.Describe(setup_.topics, mirror::Brokers::kAll));
    for (const mirror::MirroredTopic& topic : view_.mirrors.topics()) {
      if (!topic.is_mirror()) now.topics.erase(topic.name());
    }
    TRY_ASSIGN(const auto ends, mirror::ReadBounds(source_, now, mirror::Bound::kEnd));
    TRY(mirror::ConfirmAllLeaders(source_, setup_.topics, now));
    return MovedEnds(view_.ends, ends);
  }

  /// It waits out a change of leaders.
  Result<std::vector<std::string>> AwaitMovedEnds() {
    const int64_t deadline_us = NowUs() + context_.timeout_ms * 1000;
    Result<std::vector<std::string>> moved = ReadMovedEnds();
    while (!moved.ok() && NowUs() < deadline_us && never_.Pause(kLookAtCutOverUs))
      moved = ReadMovedEnds();
    return moved;
  }

  Status CheckSourceStayed() {
    const Result<std::vector<std::string>> moved = AwaitMovedEnds();
    if (!moved.ok()) {
      return Error{moved.error().code,
                   "the topics are promoted, but whether the source has taken records meanwhile is "
                   "not known: " +
                       moved.error().message};
    }
    if (moved->empty()) return {};
    std::cerr << AsList(*moved);
    return Error{ErrorCode::kDataCorrupt,
                 "the topics are promoted, but THE SOURCE HAS TAKEN RECORDS THAT ARE NOT HERE; "
                 "stop its producers. "
                 "If none has written here yet, run `jangada mirror demote`, let the mirror catch "
                 "up, and promote again"};
  }

  const Context& context_;
  const MirrorOptions& options_;
  const MirrorSetup& setup_;
  const mirror::Stop never_;
  mirror::Source source_{setup_.source, never_.requested()};
  mirror::CutOverView view_;
  std::set<std::string> refused_settings_;
  CutOver done_;
};

}  // namespace

Result<CutOver> PromoteChecked(const Context& context, const MirrorOptions& options,
                               const MirrorSetup& setup, const CutOverOptions& cut_over) {
  return Promotion(context, options, setup).Run(cut_over);
}

Status AwaitGenerations(const Context& context, const MirrorSetup& setup,
                        const std::vector<std::string>& topics, bool as_mirrors) {
  const mirror::Stop never;
  for (const int64_t deadline_us = NowUs() + context.timeout_ms * 1000;;
       never.Pause(kLookAtGenerationsUs)) {
    TRY_ASSIGN(const auto mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/true));
    std::map<std::pair<std::string, uint64_t>, int32_t>
        fenced;  // partitions, by topic and generation
    for (const v1::MirrorPartition& one : mirrors.partitions())
      ++fenced[{one.topic(), one.generation()}];
    std::set<std::string> waiting(topics.begin(), topics.end());
    for (const mirror::MirroredTopic& topic : mirrors.topics()) {
      if (topic.is_mirror() == as_mirrors &&
          fenced[{topic.name(), topic.generation()}] == topic.partitions())
        waiting.erase(topic.name());
    }
    if (waiting.empty()) return {};
    if (NowUs() > deadline_us) {
      return Error{ErrorCode::kTimeout,
                   "the change is decided, but a partition of " + *waiting.begin() +
                       " has not confirmed it; see `jangada status`, and run this command again"};
    }
  }
}

}  // namespace jangada::client
