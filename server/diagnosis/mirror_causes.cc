// The causes that concern mirrored topics: a partition that is stopped, a process that is silent,
// records that were missed or are kept, what is not copied, and how far the copies are behind. Each
// kind has one line.
#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/mirror_processes.h"

namespace jangada::diagnosis {
namespace {

using Sum = v1::MirrorSum;

/// The nodes' sums that have something in common.
struct Mirrors {
  std::vector<const Sum*> sums;
  bool is_cut = false;  // the reports do not name all

  Mirrors Where(const auto& holds) const {
    Mirrors found{.is_cut = is_cut};
    for (const Sum* sum : sums) {
      if (holds(*sum)) found.sums.push_back(sum);
    }
    return found;
  }
  int64_t Total(auto field) const {
    int64_t total = 0;
    for (const Sum* sum : sums) total += (sum->*field)();
    return total;
  }
  int64_t Greatest(auto field) const {
    int64_t greatest = 0;
    for (const Sum* sum : sums) greatest = std::max<int64_t>(greatest, (sum->*field)());
    return greatest;
  }
  /// "customers and orders"
  std::string Topics() const {
    std::set<std::string> names;
    for (const Sum* sum : sums) names.insert(sum->topic());
    return Listed({names.begin(), names.end()}) + (is_cut ? ", at least" : "");
  }
};

/// A mirroring process has written it, and braces have a meaning in a Finding.
std::string AsPlainText(std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c > '~' || c == '{' || c == '}'; }, '?');
  return text;
}

Finding StoppedMirrors(const Mirrors& stopped) {
  const Sum& first = *stopped.sums.front();
  const int64_t partitions = stopped.Total(&Sum::stopped_partitions);
  std::string what =
      "mirroring has stopped in " + first.topic() + "/" + std::to_string(first.stopped_partition());
  if (partitions > 1) what += " and " + Counted(partitions - 1, "more {partition|partitions}");
  return {.kind = "mirror_stopped",
          .what = what,
          .impact = AsPlainText(first.stop_reason()),
          .partitions = static_cast<int32_t>(partitions),
          .next = "see: jangada mirror status"};
}

Finding SilentMirrors(const Mirrors& silent) {
  return {.kind = "mirror_silent",
          .what = "no process has mirrored " + silent.Topics(),
          .for_ms = silent.Greatest(&Sum::silent_ms),
          .impact = "the copies fall behind their source",
          .partitions = static_cast<int32_t>(silent.Total(&Sum::silent_partitions)),
          .next =
              "start `jangada mirror run`, or read why it fails; if the source is lost: "
              "jangada mirror promote --source-lost"};
}

Finding SkippingMirrors(const Mirrors& skipping) {
  return {.kind = "mirror_missed_records",
          .what = "the source deleted up to " +
                  Counted(skipping.Total(&Sum::skipped_offsets), "{record|records}") + " of " +
                  skipping.Topics() + " that had not been mirrored",
          .impact = "consumers that had not read them have missed them",
          .next = "keep the mirror running, or raise the source's retention"};
}

Finding UnverifiedMirrors(const Mirrors& unverified) {
  return {.kind = "mirror_needs_verify",
          .what = "the mirror of " + unverified.Topics() +
                  " was behind for longer than delete.retention.ms",
          .impact = "keys that the source deleted may live on here",
          .partitions = static_cast<int32_t>(unverified.Total(&Sum::unverified_partitions)),
          .next = "compare them: jangada mirror verify"};
}

Finding KeepingMirrors(const Mirrors& keeping) {
  return {.kind = "mirror_keeps_records",
          .what = "the source no longer has up to " +
                  Counted(keeping.Total(&Sum::kept_offsets), "{record|records}") + " of " +
                  keeping.Topics() + ", and may have lost them",
          .impact = "the copy keeps them until they expire, and may be the last one",
          .next = "read what you need; to delete them now: jangada mirror trim --topics PATTERN"};
}

void AddOmissions(const std::vector<v1::MirrorProcess>& processes, CauseList& causes) {
  std::vector<std::string> faults;
  for (const v1::MirrorProcess& process : processes) {
    for (const auto* omissions : {&process.topics(), &process.groups()}) {
      for (const v1::MirrorProcess::Omission& one : *omissions) {
        if (one.is_fault()) faults.push_back(one.text());
      }
    }
  }
  if (faults.empty()) return;
  std::string impact = AsPlainText(faults.front());
  if (faults.size() > 1) impact += " (and " + std::to_string(faults.size() - 1) + " more)";
  causes.Add({.kind = "mirror_omits",
              .what = "the mirror does not copy all that is selected",
              .impact = impact,
              .next = "see: jangada mirror status"});
}

Finding RunningMirrors(const Mirrors& running) {
  const std::string offsets =
      running.Total(&Sum::has_offsets_age_ms) < std::ssize(running.sums)
          ? ""
          : ", and the offsets of groups are " +
                std::to_string(running.Greatest(&Sum::offsets_age_ms) / 1000) + " s old";
  const std::string lag =
      running.Total(&Sum::unreported_partitions) > 0
          ? " has not reported how far it is"
          : " is " + Counted(running.Total(&Sum::lag_records), "{record|records}") + " and " +
                std::to_string(running.Greatest(&Sum::lag_ms) / 1000) + " s";
  return {.kind = "mirroring",
          .severity = v1::Cause::NOTICE,
          .what = "the mirror of " + running.Topics() + lag + " behind its source" + offsets,
          .impact = "producers are refused there",
          .partitions = static_cast<int32_t>(running.Total(&Sum::partitions)),
          .next = "see: jangada mirror status"};
}

Finding DemotedMirrors(const Mirrors& demoted) {
  return {
      .kind = "topics_demoted",
      .severity = v1::Cause::NOTICE,
      .what = "nothing is mirrored into the demoted " + demoted.Topics(),
      .impact = "producers are refused there, and retention is off",
      .partitions = static_cast<int32_t>(demoted.Total(&Sum::partitions)),
      .next = "start `jangada mirror run`, or take it back: jangada mirror promote --source-lost"};
}

}  // namespace

void FindMirrorCauses(const Assessment& all, CauseList& causes) {
  Mirrors mirrors;
  std::vector<v1::MirrorProcess> processes;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    mirrors.is_cut |= node.report->more_mirrors();
    for (const Sum& sum : node.report->mirrors()) mirrors.sums.push_back(&sum);
    std::ranges::copy(node.report->mirror_processes(), std::back_inserter(processes));
  }
  const auto add = [&](Finding (*describe)(const Mirrors&), const auto& holds) {
    const Mirrors found = mirrors.Where(holds);
    if (found.sums.empty()) return;
    Finding finding = describe(found);
    for (const Sum* sum : found.sums) finding.topics.insert(sum->topic());
    causes.Add(finding);
  };
  add(StoppedMirrors, [](const Sum& sum) { return sum.stopped_partitions() > 0; });
  add(SilentMirrors, [](const Sum& sum) { return sum.silent_partitions() > 0; });
  AddOmissions(LastReports(std::move(processes)), causes);
  add(KeepingMirrors, [](const Sum& sum) { return sum.kept_offsets() > 0; });
  add(SkippingMirrors, [](const Sum& sum) { return sum.skipped_offsets() > 0; });
  add(UnverifiedMirrors, [](const Sum& sum) { return sum.unverified_partitions() > 0; });
  add(RunningMirrors, [](const Sum& sum) {
    return sum.has_source() && sum.stopped_partitions() + sum.silent_partitions() == 0;
  });
  add(DemotedMirrors, [](const Sum& sum) { return !sum.has_source(); });
}

}  // namespace jangada::diagnosis
