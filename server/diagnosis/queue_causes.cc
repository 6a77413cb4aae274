// The causes that concern queues. They are the applications' troubles, so all are notices. Each
// kind has one line, which names its queues.
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/stuck_queues.h"

namespace jangada::diagnosis {
namespace {

struct QueueRule {
  bool (*applies)(const v1::QueueBacklog&);
  const char* kind;
  const char* label;
  const char* what;         // follows "queue NAME has"
  const char* impact = "";  // empty: how many records wait
  const char* next;
};

template <v1::QueueBacklog::Hindrance kHindrance>
bool IsHinderedBy(const v1::QueueBacklog& queue) {
  return queue.hindrance() == kHindrance;
}

template <bool kBehindKeys>
bool IsFullWith(const v1::QueueBacklog& queue) {
  return queue.hindrance() == v1::QueueBacklog::FULL &&
         (queue.behind_key() > queue.delayed()) == kBehindKeys;
}

template <bool kWorkers>
bool IsStalledWith(const v1::QueueBacklog& queue) {
  return IsStalled(queue) && queue.has_workers() == kWorkers &&
         queue.hindrance() == v1::QueueBacklog::NONE;
}

bool DelayExceedsRetention(const v1::QueueBacklog& queue) {
  return queue.delay_exceeds_retention();
}

constexpr auto kQueueRules = std::to_array<QueueRule>({
    {.applies = IsHinderedBy<v1::QueueBacklog::DAMAGED>,
     .kind = "queue_stuck",
     .label = "damaged record",
     .what = "met records that no replica can read",
     .next = "see where with jangada queue describe, then: jangada recover"},
    {.applies = IsHinderedBy<v1::QueueBacklog::BUCKET>,
     .kind = "queue_stuck",
     .label = "cannot read the bucket",
     .what = "records that cannot be read from the bucket",
     .impact = "they wait, and none is skipped",
     .next = "jangada queue describe says why"},
    {.applies = IsHinderedBy<v1::QueueBacklog::DEAD_LETTERS>,
     .kind = "queue_letters_waiting",
     .label = "cannot write dead letters",
     .what = "dead letters that cannot be written to the dead-letter queue",
     .impact = "they wait, and none is lost",
     .next = "jangada queue describe says why"},
    {.applies = IsFullWith</*kBehindKeys=*/true>,
     .kind = "queue_full",
     .label = "held up by a key",
     .what = "reached the limit of unfinished records with keys",
     .next = "new records are taken as that key's jobs finish; see its job with jangada consume"},
    {.applies = IsFullWith</*kBehindKeys=*/false>,
     .kind = "queue_full",
     .label = "full",
     .what = "reached the limit of delayed and failed records",
     .next = "new records are taken as those fall due; spread them over more partitions"},
    {.applies = IsStalledWith</*kWorkers=*/true>,
     .kind = "queue_stuck",
     .label = "stuck",
     .what = "workers that have settled nothing in a partition for a minute or more",
     .next = "read the logs of the workers that jangada queue describe names"},
    {.applies = IsStalledWith</*kWorkers=*/false>,
     .kind = "queue_abandoned",
     .label = "abandoned",
     .what = "had no workers for a minute or more",
     .next = "start them, or if they are not needed: jangada queue delete"},
    {.applies = HasManyDeaths,
     .kind = "queue_jobs_dying",
     .label = "many jobs die",
     .what = "had a tenth or more of the jobs die within the last ten minutes",
     .impact = "dead jobs are not done until they are redriven",
     .next = "see why with jangada queue dead; fix the workers, then: jangada queue redrive"},
    {.applies = FallsBehind,
     .kind = "queue_falling_behind",
     .label = "falling behind",
     .what = "been falling behind for a minute or more",
     .next = "add workers, or make them quicker"},
    {.applies = DelayExceedsRetention,
     .kind = "queue_delay_exceeds_retention",
     .label = "a delay exceeds retention",
     .what = "a delayed job that retention is going to remove before it is due",
     .impact = "no worker would get it",
     .next = "raise retention.ms of the topic that jangada queue describe names"},
    {.applies = LosesRecords,
     .kind = "queue_loses_records",
     .label = "loses records",
     .what = "lost unfinished records to retention or a trim within the last hour",
     .impact = "no worker gets them",
     .next = "see how many with jangada queue describe; keep records for longer, or add workers"},
});

void FindQueuesBy(const QueueRule& rule, const Assessment& all, CauseList& causes) {
  std::set<std::string> names;
  int64_t waiting = 0;
  std::string detail;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr) continue;
    for (const v1::QueueBacklog& queue : node.report->queues()) {
      if (!rule.applies(queue)) continue;
      names.insert(Shown(queue.queue()));
      waiting += queue.waiting();
      // The longest is one that names a user.
      if (queue.hindrance_detail().size() > detail.size()) detail = queue.hindrance_detail();
    }
  }
  if (names.empty()) return;
  const bool is_one = names.size() == 1;
  Finding finding{.kind = rule.kind,
                  .severity = v1::Cause::NOTICE,
                  .what = (is_one ? "queue " : "queues ") + Listed({names.begin(), names.end()}) +
                          (is_one ? " has " : " have ") + rule.what,
                  .impact = rule.impact,
                  .next = rule.next};
  if (finding.impact.empty()) finding.impact = Counted(waiting, "{record waits|records wait}");
  if (std::string_view(finding.kind) == "queue_full" && !detail.empty())
    finding.impact += "; " + detail;
  causes.Add(finding);
}

}  // namespace

std::vector<v1::QueueCause> CausesOf(const v1::QueueBacklog& queue) {
  std::vector<v1::QueueCause> causes;
  for (const QueueRule& rule : kQueueRules) {
    if (!rule.applies(queue)) continue;
    v1::QueueCause& cause = causes.emplace_back();
    cause.set_kind(rule.kind);
    cause.set_label(rule.label);
    cause.set_text(std::string("the queue has ") + rule.what + "; " + rule.next);
  }
  return causes;
}

void FindQueueCauses(const Assessment& all, CauseList& causes) {
  for (const QueueRule& rule : kQueueRules) FindQueuesBy(rule, all, causes);
}

}  // namespace jangada::diagnosis
