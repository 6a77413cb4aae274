#include "server/monitoring/queue_families.h"

#include <map>
#include <utility>

#include "base/printable.h"

namespace jangada::server {

void AddQueueFamilies(const std::vector<QueueBacklog>& sums, bool names_queues,
                      std::vector<Family>& out) {
  using enum MetricType;
  constexpr double kSecondsOfMilli = 1e-3;
  std::map<Labels, QueueBacklog> series;
  for (const QueueBacklog& one : sums) {
    series[names_queues ? Labels{{"queue", Printable(one.queue)}, {"topic", one.topic}} : Labels()]
        .Add(one);
  }
  const auto add = [&](MetricType type, const char* name, const char* help,
                       int64_t QueueBacklog::* field, double unit = 1) {
    Family& family = out.emplace_back(name, type, help);
    for (const auto& [labels, sum] : series)
      family.Add(labels, static_cast<double>(sum.*field) * unit);
  };
  add(kGauge, "jangada_queue_waiting_records", "Records that wait for a worker of the queue.",
      &QueueBacklog::waiting);
  add(kGauge, "jangada_queue_behind_key_records",
      "Those of the waiting records that wait for an earlier record of their key.",
      &QueueBacklog::behind_key);
  add(kGauge, "jangada_queue_in_flight_records", "Records that its workers hold.",
      &QueueBacklog::in_flight);
  add(kGauge, "jangada_queue_delayed_records", "Records that are not due yet.",
      &QueueBacklog::delayed);
  add(kGauge, "jangada_queue_dying_records", "Records whose dead letters are not written yet.",
      &QueueBacklog::dying);
  add(kGauge, "jangada_queue_dead_records", "Dead records that can be redriven.",
      &QueueBacklog::dead);
  add(kGauge, "jangada_queue_oldest_record_seconds",
      "The age of the oldest record that waits or is in flight.", &QueueBacklog::oldest_age_ms,
      kSecondsOfMilli);
  add(kGauge, "jangada_queue_stalled_seconds",
      "For how long records have waited in a partition in which none was settled.",
      &QueueBacklog::stalled_ms, kSecondsOfMilli);
  // These move with the leaders, so they are no counters of the node.
  add(kGauge, "jangada_queue_accepted_records", "Records that the queue has ever accepted.",
      &QueueBacklog::accepted_total);
  add(kGauge, "jangada_queue_lost_records",
      "Records that retention or a trim has ever removed before they were finished.",
      &QueueBacklog::lost_total);
}

}  // namespace jangada::server
