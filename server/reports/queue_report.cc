#include "server/reports/queue_report.h"

#include <utility>

#include "jangada/v1/status.pb.h"
#include "server/broker/queue_messages.h"
#include "server/diagnosis/stuck_queues.h"

namespace jangada::server {

void AddTroubledQueues(const std::vector<QueueBacklog>& sums, v1::NodeReport& report) {
  constexpr int kMaxReportedQueues = 100;
  for (const QueueBacklog& sum : sums) {
    if (report.queues_size() == kMaxReportedQueues) return;
    v1::QueueBacklog queue;
    queue_messages::ToProto(sum, &queue);
    // The other details may name a topic that the caller may not see.
    if (sum.stall_reason != QueueStallReason::kFull) queue.clear_hindrance_detail();
    if (!diagnosis::CausesOf(queue).empty()) *report.add_queues() = std::move(queue);
  }
}

}  // namespace jangada::server
