// The causes that concern queues. They are the applications' troubles, so all are notices. Each
// kind has one line, which names its queues.
#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/stuck_queues.h"

namespace jangada::diagnosis {
namespace {

/// `finding.what` follows the names of the queues.
template <class Test>
void FindQueuesThat(const Assessment& all, Test test, Finding finding, CauseList& causes) {
  std::set<std::string> names;
  int64_t waiting = 0;
  std::string detail;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr) continue;
    for (const v1::QueueBacklog& queue : node.report->queues()) {
      if (!test(queue)) continue;
      names.insert(Shown(queue.queue()));
      waiting += queue.waiting();
      // The longest is one that names a user.
      if (queue.hindrance_detail().size() > detail.size()) detail = queue.hindrance_detail();
    }
  }
  if (names.empty()) return;
  const bool is_one = names.size() == 1;
  finding.severity = v1::Cause::NOTICE;
  finding.what = (is_one ? "queue " : "queues ") + Listed({names.begin(), names.end()}) +
                 (is_one ? " has " : " have ") + finding.what;
  if (finding.impact.empty()) finding.impact = Counted(waiting, "{record waits|records wait}");
  if (std::string_view(finding.kind) == "queue_full" && !detail.empty())
    finding.impact += "; " + detail;
  causes.Add(finding);
}

auto IsHinderedBy(v1::QueueBacklog::Hindrance hindrance) {
  return [hindrance](const v1::QueueBacklog& queue) { return queue.hindrance() == hindrance; };
}

auto IsStalledWith(bool workers) {
  return [workers](const v1::QueueBacklog& queue) {
    return IsStalled(queue) && queue.has_workers() == workers &&
           queue.hindrance() == v1::QueueBacklog::NONE;
  };
}

}  // namespace

void FindQueueCauses(const Assessment& all, CauseList& causes) {
  FindQueuesThat(all, IsHinderedBy(v1::QueueBacklog::DAMAGED),
                 {.kind = "queue_stuck",
                  .what = "met records that no replica can read",
                  .next = "see where with jangada queue describe, then: jangada recover"},
                 causes);
  FindQueuesThat(all, IsHinderedBy(v1::QueueBacklog::BUCKET),
                 {.kind = "queue_stuck",
                  .what = "records that cannot be read from the bucket",
                  .impact = "they wait, and none is skipped",
                  .next = "jangada queue describe says why"},
                 causes);
  FindQueuesThat(all, IsHinderedBy(v1::QueueBacklog::DEAD_LETTERS),
                 {.kind = "queue_letters_waiting",
                  .what = "dead letters that cannot be written to the dead-letter queue",
                  .impact = "they wait, and none is lost",
                  .next = "jangada queue describe says why"},
                 causes);
  FindQueuesThat(all, IsHinderedBy(v1::QueueBacklog::FULL),
                 {.kind = "queue_full",
                  .what = "reached the limit of delayed and failed records",
                  .next = "new records are taken as those fall due; spread them over more "
                          "partitions"},
                 causes);
  FindQueuesThat(all, IsStalledWith(/*workers=*/true),
                 {.kind = "queue_stuck",
                  .what = "workers that have settled nothing in a partition for a minute or more",
                  .next = "read the logs of the workers that jangada queue describe names"},
                 causes);
  FindQueuesThat(all, IsStalledWith(/*workers=*/false),
                 {.kind = "queue_abandoned",
                  .what = "had no workers for a minute or more",
                  .next = "start them, or if they are not needed: jangada queue delete"},
                 causes);
  FindQueuesThat(
      all, HasManyDeaths,
      {.kind = "queue_jobs_dying",
       .what = "had a tenth or more of the jobs die within the last ten minutes",
       .impact = "dead jobs are not done until they are redriven",
       .next = "see why with jangada queue dead; fix the workers, then: jangada queue redrive"},
      causes);
  FindQueuesThat(all, FallsBehind,
                 {.kind = "queue_falling_behind",
                  .what = "been falling behind for a minute or more",
                  .next = "add workers, or make them quicker"},
                 causes);
  FindQueuesThat(all, std::mem_fn(&v1::QueueBacklog::delay_exceeds_retention),
                 {.kind = "queue_delay_exceeds_retention",
                  .what = "a delayed job that retention is going to remove before it is due",
                  .impact = "no worker would get it",
                  .next = "raise retention.ms of the topic that jangada queue describe names"},
                 causes);
  FindQueuesThat(all, LosesRecords,
                 {.kind = "queue_loses_records",
                  .what = "lost unfinished records to retention or a trim within the last hour",
                  .impact = "no worker gets them",
                  .next = "see how many with jangada queue describe; keep records for longer, or "
                          "add workers"},
                 causes);
}

}  // namespace jangada::diagnosis
