// VitalSigns: how quick this node's processor, disk and links are, and how quick they usually are.
// It only measures; server/diagnosis/slow_causes.cc compares. Times are uptimes. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/latency_histogram.h"
#include "base/shard_stats.h"
#include "server/diagnosis/trend.h"
#include "server/diagnosis/trends.h"
#include "server/reports/echo_plan.h"

namespace jangada::v1 {
class NodeReport;
}

namespace jangada::server {

class VitalSigns {
 public:
  /// Counters, since the process or the machine began.
  struct Counters {
    std::vector<ShardStats> shards = {};
    int64_t process_cpu_us = 0;  // for each processor that it may use
    LatencyCounts syncs = {};
    LatencyCounts reads = {};  // that went to the disk
    uint64_t synced_bytes = 0;
    uint64_t tcp_segments = 0;  // that the machine has sent
    uint64_t tcp_resent = 0;
  };
  using Echo = EchoPlan::Echo;
  /// An echo that takes longer counts as lost.
  static constexpr int64_t kEchoTimeoutUs = 3'000'000;

  /// About once a second. Returns the echoes to send now.
  std::vector<Echo> Observe(int64_t now_ms, Counters counters, const EchoPlan::Peers& peers);
  void OnEcho(int64_t now_ms, const Echo& echo, int64_t round_trip_us);

  void AddTo(v1::NodeReport& report) const;

 private:
  struct Link {
    // The lower quartile leaves out the waits for a processor at both ends.
    diagnosis::Trend round_trip_us{{.percent = 25}};
    diagnosis::Trend spread_us{
        {.window_ms = 40'000, .fewest_samples = 20}};  // the same, for longer
    diagnosis::Trend large_round_trip_us{{.window_ms = 22'000, .fewest_samples = 4, .percent = 25}};
    int large_lost = 0;  // in a row
    int64_t large_lost_at_ms = 0;
    // The last round trips, if they were quick.
    std::optional<int64_t> quick_us;
    std::optional<int64_t> large_quick_us;
    int64_t heard_at_ms = 0;
  };

  void FillGaps(int64_t now_ms, const std::vector<Echo>& echoes);
  void ObserveShards(int64_t now_ms, const Counters& last, const Counters& counters);
  void ObserveDisk(int64_t now_ms, const Counters& last, const Counters& counters);
  void ObserveNetwork(int64_t now_ms, const Counters& last, const Counters& counters);

  mutable std::mutex mutex_;  // guards the rest
  std::optional<Counters> last_;
  int64_t last_at_ms_ = 0;
  diagnosis::Trend late_permille_{{}};
  diagnosis::Trend busy_percent_{{}};
  diagnosis::Trend late_ms_{{.window_ms = 60'000}};
  diagnosis::Trend sync_us_{{}};
  diagnosis::Trend stalled_syncs_{{.window_ms = 60'000}};
  diagnosis::Trend read_us_{{.window_ms = 24'000, .fewest_samples = 4}};
  diagnosis::Trend resent_permille_{{}};
  diagnosis::CounterWindow tcp_segments_{10'000};
  diagnosis::CounterWindow tcp_resent_{10'000};
  std::map<NodeId, Link> links_;
  EchoPlan plan_;
};

}  // namespace jangada::server
