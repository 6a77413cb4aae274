// The causes that concern compacted topics: a cleaning that fails, falls behind or waits for a
// transaction, members that hold tombstones back, and topics that wait for an operator. Each kind
// has one line.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/slow_cleanings.h"

namespace jangada::diagnosis {
namespace {

using Cleaning = v1::NodeReport::Cleaning;

constexpr size_t kMaxFailureBytes = 300;

/// The cleanings of one kind.
struct Cleanings {
  std::vector<const Cleaning*> found;
  Nodes nodes;
  bool is_cut = false;  // the reports do not name all

  /// "orders/0", "orders/0 and 3 more partitions"
  std::string Places() const {
    const Cleaning& first = *found.front();
    const std::string place = first.topic() + "/" + std::to_string(first.partition());
    if (found.size() == 1) return place;
    return place + " and " + (is_cut ? "at least " : "") +
           Counted(std::ssize(found) - 1, "more {partition|partitions}");
  }

  Finding Describe(const char* kind) const {
    Finding finding{.kind = kind, .nodes = nodes, .partitions = static_cast<int32_t>(found.size())};
    for (const Cleaning* one : found) finding.topics.insert(one->topic());
    return finding;
  }
};

/// One line, without what a terminal or a Finding would interpret.
std::string ShownFailure(const std::string& failure) {
  std::string shown = failure.substr(0, kMaxFailureBytes);
  std::ranges::replace_if(
      shown, [](unsigned char c) { return c < ' ' || c > '~' || c == '{' || c == '}'; }, '?');
  return shown;
}

Finding FailedCleanings(const Cleanings& failed) {
  Finding finding = failed.Describe("compaction_failed");
  finding.what = "{nodes} {has|have} failed to compact " + failed.Places();
  finding.impact = "old values and tombstones stay there (" +
                   ShownFailure(failed.found.front()->failure()) + ")";
  finding.next = "it is tried again; read {its log|their logs}";
  return finding;
}

Finding SlowCleanings(const Cleanings& slow) {
  const bool grows = std::ranges::any_of(slow.found, [](const Cleaning* one) {
    return IsBacklogGrowing(one->dirty_bytes(), one->log_bytes());
  });
  Finding finding = slow.Describe("compaction_behind");
  finding.severity = grows ? v1::Cause::WARNING : v1::Cause::NOTICE;
  finding.what = "{nodes} {has|have} been behind in compacting " + slow.Places();
  for (const Cleaning* one : slow.found) {
    finding.for_ms = std::max(finding.for_ms, one->pending_ms());
  }
  finding.impact = grows ? "records come faster than they are cleaned, so the disks fill up"
                         : "old values stay until the pass has ended";
  finding.next = "raise compaction.max_bytes_per_second, or add nodes";
  return finding;
}

Finding HeldBackCleanings(const Cleanings& held) {
  Finding finding = held.Describe("compaction_held_back");
  finding.severity = v1::Cause::NOTICE;
  finding.what = "{nodes} {has|have} not compacted " + held.Places();
  finding.impact = "new tombstones stay on all replicas, so that no deleted key returns";
  finding.next = "bring {it|them} back, or: jangada node remove {id}";
  return finding;
}

Finding WaitingCleanings(const Cleanings& waiting) {
  const Cleaning& first = *waiting.found.front();
  const std::string& id = first.transactional_id();
  return {.kind = "compaction_waits",
          .severity = v1::Cause::NOTICE,
          .what = "the compaction of " + waiting.Places() + " has waited for " +
                  (id.empty() ? "a transaction" : "transaction " + Shown(id)),
          .for_ms = first.transaction_for_ms(),
          .impact = "old values stay behind its first record",
          .partitions = static_cast<int32_t>(waiting.found.size()),
          .next = "let its producer end it, or: jangada transaction abort ID"};
}

Finding AwaitingTopics(const v1::NodeReport& view) {
  std::vector<std::string> names;
  for (const auto& one : view.awaiting_compaction()) names.push_back(one.topic());
  const int32_t count = view.topics_awaiting_compaction();
  const std::string argument = count == 1 && names.size() == 1 ? names.front() : "TOPIC";
  Finding finding{.kind = "compaction_not_started",
                  .severity = v1::Cause::NOTICE,
                  .what = Counted(count,
                                  "{topic has|topics have} had cleanup.policy=compact since before "
                                  "there was compaction"),
                  .impact = "old values are kept",
                  .next = "to keep only the last of each key: jangada topic compact " + argument};
  if (!names.empty()) finding.impact += " in " + Listed(std::move(names));
  return finding;
}

}  // namespace

void FindCompactionCauses(const Assessment& all, CauseList& causes) {
  Cleanings failed, slow, held, waiting;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    if (node.report->more_cleanings())
      failed.is_cut = slow.is_cut = held.is_cut = waiting.is_cut = true;
    for (const Cleaning& one : node.report->cleanings()) {
      if (!one.failure().empty()) {
        failed.found.push_back(&one);
        failed.nodes.insert(one.failed_node_id());
      } else if (one.pending_ms() > kSlowCleaningMs) {
        slow.found.push_back(&one);
        slow.nodes.insert(id);
      }
      if (one.has_transaction_for_ms()) waiting.found.push_back(&one);
      if (one.absent_node_ids().empty()) continue;
      held.found.push_back(&one);
      held.nodes.insert(one.absent_node_ids().begin(), one.absent_node_ids().end());
    }
  }
  if (!failed.found.empty()) causes.Add(FailedCleanings(failed));
  if (!slow.found.empty()) causes.Add(SlowCleanings(slow));
  if (!held.found.empty()) causes.Add(HeldBackCleanings(held));
  if (!waiting.found.empty()) causes.Add(WaitingCleanings(waiting));
  if (all.view.topics_awaiting_compaction() > 0) causes.Add(AwaitingTopics(all.view));
}

}  // namespace jangada::diagnosis
