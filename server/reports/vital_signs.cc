#include "server/reports/vital_signs.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "jangada/v1/status.pb.h"

namespace jangada::server {
namespace {

constexpr int64_t kLeastStepMs = 700;
/// A link is forgotten when its peer has been away for so long.
constexpr int64_t kLinkRememberedMs = 3'600'000;
/// A larger sync takes long on a sound disk too.
constexpr uint64_t kSmallSyncBytes = 256 << 10;
constexpr uint64_t kFewestSegments = 100;
constexpr int64_t kPauseMs = 400;
constexpr int64_t kStallUs = 500'000;
/// An echo is late by about one retransmission.
constexpr int64_t kLateEchoUs = 100'000;
constexpr int kLostInARow = 2;

/// `field` makes the message, which happens only if there is a reading.
void AddTrend(const diagnosis::Trend& trend, int64_t now_ms, auto field) {
  const std::optional<diagnosis::Trend::Reading> reading = trend.Read(now_ms);
  if (!reading) return;
  v1::NodeReport::Trend& out = *field();
  out.set_recent(reading->recent);
  out.set_usual(reading->usual);
  out.set_raised_for_ms(reading->raised_for_ms);
}

/// REQUIRES: `after` has counted more.
int64_t MeanUs(const LatencyCounts& before, const LatencyCounts& after) {
  return static_cast<int64_t>((after.sum_us - before.sum_us) / (after.count() - before.count()));
}

int64_t Stalls(const LatencyCounts& counts) {
  const auto quick =
      std::ranges::upper_bound(kLatencyBoundsUs, kStallUs) - kLatencyBoundsUs.begin();
  return static_cast<int64_t>(std::reduce(counts.buckets.begin() + quick, counts.buckets.end()));
}

int32_t LatePercent(const diagnosis::Trend& round_trips, int64_t now_ms) {
  if (!round_trips.Read(now_ms)) return 0;
  const std::vector<int64_t> values = round_trips.Values(now_ms);
  const int64_t late_us = 2 * diagnosis::Percentile(values, 25) + kLateEchoUs;
  const auto late = std::ranges::count_if(values, [late_us](int64_t us) { return us > late_us; });
  return static_cast<int32_t>(100 * late / std::ssize(values));
}

}  // namespace

std::vector<VitalSigns::Echo> VitalSigns::Observe(int64_t now_ms, Counters counters,
                                                  const EchoPlan::Peers& peers) {
  const std::lock_guard lock(mutex_);
  if (last_ && now_ms - last_at_ms_ < kLeastStepMs) return {};
  if (last_) {
    const Counters& last = *last_;
    ObserveShards(now_ms, last, counters);
    ObserveDisk(now_ms, last, counters);
    ObserveNetwork(now_ms, last, counters);
  }
  last_ = std::move(counters);
  last_at_ms_ = now_ms;

  for (const NodeId peer : peers.heard) links_[peer].heard_at_ms = now_ms;
  std::erase_if(links_, [now_ms](const auto& one) {
    return now_ms - one.second.heard_at_ms > kLinkRememberedMs;
  });
  for (auto& [peer, link] : links_) {
    if (link.heard_at_ms == now_ms) continue;
    // A node that was away is no slow link.
    link.round_trip_us.Restart();
    link.spread_us.Restart();
    link.large_round_trip_us.Restart();
    link.large_lost = 0;
    link.quick_us.reset();
    link.large_quick_us.reset();
  }
  std::vector<Echo> echoes = plan_.Next(now_ms, peers);
  FillGaps(now_ms, echoes);
  return echoes;
}

/// A link that gets no echo now counts as quick if it last was. Such a value is never reported, but
/// a slow link is compared with it: as its own past, and as what is usual elsewhere.
void VitalSigns::FillGaps(int64_t now_ms, const std::vector<Echo>& echoes) {
  const bool large_are_due = std::ranges::any_of(echoes, &Echo::is_large);
  const auto gets = [&echoes](NodeId peer, bool is_large) {
    return std::ranges::any_of(
        echoes, [=](const Echo& echo) { return echo.peer == peer && echo.is_large == is_large; });
  };
  for (auto& [peer, link] : links_) {
    if (link.quick_us && !gets(peer, /*is_large=*/false)) {
      link.round_trip_us.Add(now_ms, *link.quick_us);
      link.spread_us.Add(now_ms, *link.quick_us);
    }
    if (!large_are_due || gets(peer, /*is_large=*/true)) continue;
    link.large_lost = 0;
    if (link.large_quick_us) link.large_round_trip_us.Add(now_ms, *link.large_quick_us);
  }
}

void VitalSigns::ObserveShards(int64_t now_ms, const Counters& last, const Counters& counters) {
  const std::vector<ShardStats>& shards = counters.shards;
  int64_t late_us = 0;
  int64_t cpu_us = counters.process_cpu_us - last.process_cpu_us;
  for (size_t i = 0; i < shards.size(); ++i) {
    late_us = std::max(late_us, shards[i].late_us - last.shards.at(i).late_us);
    cpu_us = std::max(cpu_us, shards[i].cpu_us - last.shards.at(i).cpu_us);
  }
  const int64_t step_ms = now_ms - last_at_ms_;
  late_permille_.Add(now_ms, std::min<int64_t>(late_us / step_ms, 1000));
  late_ms_.Add(now_ms, late_us / 1000);
  busy_percent_.Add(now_ms, cpu_us / step_ms / 10);
}

void VitalSigns::ObserveDisk(int64_t now_ms, const Counters& last, const Counters& counters) {
  const uint64_t syncs = counters.syncs.count() - last.syncs.count();
  if (syncs > 0 && (counters.synced_bytes - last.synced_bytes) / syncs <= kSmallSyncBytes) {
    sync_us_.Add(now_ms, MeanUs(last.syncs, counters.syncs));
    stalled_syncs_.Add(now_ms, Stalls(counters.syncs) - Stalls(last.syncs));
  }
  if (counters.reads.count() > last.reads.count()) {
    read_us_.Add(now_ms, MeanUs(last.reads, counters.reads));
  }
}

void VitalSigns::ObserveNetwork(int64_t now_ms, const Counters& last, const Counters& counters) {
  if (counters.tcp_segments < last.tcp_segments || counters.tcp_resent < last.tcp_resent) {
    tcp_segments_ = tcp_resent_ = diagnosis::CounterWindow(10'000);  // they could not be read
  }
  tcp_segments_.Add(now_ms, counters.tcp_segments);
  tcp_resent_.Add(now_ms, counters.tcp_resent);
  if (const uint64_t sent = tcp_segments_.Increase(); sent >= kFewestSegments) {
    resent_permille_.Add(now_ms, static_cast<int64_t>(1000 * tcp_resent_.Increase() / sent));
  }
}

void VitalSigns::OnEcho(int64_t now_ms, const Echo& echo, int64_t round_trip_us) {
  const std::lock_guard lock(mutex_);
  const auto found = links_.find(echo.peer);
  if (found == links_.end() || found->second.heard_at_ms != last_at_ms_) return;
  Link& link = found->second;
  plan_.OnEcho(now_ms, echo, round_trip_us);
  std::optional<int64_t>& quick_us = echo.is_large ? link.large_quick_us : link.quick_us;
  quick_us.reset();
  if (EchoPlan::IsQuick(echo, round_trip_us)) quick_us = round_trip_us;
  if (!echo.is_large) {
    link.round_trip_us.Add(now_ms, round_trip_us);
    link.spread_us.Add(now_ms, round_trip_us);
  } else if (round_trip_us < kEchoTimeoutUs) {
    link.large_round_trip_us.Add(now_ms, round_trip_us);
    link.large_lost = 0;
  } else if (++link.large_lost == 1) {
    link.large_lost_at_ms = now_ms - kEchoTimeoutUs / 1000;
  }
}

void VitalSigns::AddTo(v1::NodeReport& report) const {
  const std::lock_guard lock(mutex_);
  const int64_t now_ms = report.uptime_ms();
  v1::NodeReport::Vitals& out = *report.mutable_vitals();
  AddTrend(late_permille_, now_ms, [&out] { return out.mutable_late_permille(); });
  AddTrend(sync_us_, now_ms, [&out] { return out.mutable_sync_us(); });
  AddTrend(read_us_, now_ms, [&out] { return out.mutable_read_us(); });
  const std::vector<int64_t> stalls = stalled_syncs_.Values(now_ms);
  out.set_stalled_syncs(static_cast<int32_t>(std::reduce(stalls.begin(), stalls.end())));
  AddTrend(resent_permille_, now_ms, [&out] { return out.mutable_resent_permille(); });
  out.set_busy_percent(static_cast<int32_t>(
      busy_percent_.Read(now_ms).value_or(diagnosis::Trend::Reading()).recent));
  out.set_pauses(static_cast<int32_t>(
      std::ranges::count_if(late_ms_.Values(now_ms), [](int64_t ms) { return ms >= kPauseMs; })));
  for (const auto& [peer, link] : links_) {
    if (link.heard_at_ms != last_at_ms_) continue;
    v1::NodeReport::Link& to = *out.add_links();
    to.set_node_id(peer.value());
    AddTrend(link.round_trip_us, now_ms, [&to] { return to.mutable_round_trip_us(); });
    AddTrend(link.large_round_trip_us, now_ms, [&to] { return to.mutable_large_round_trip_us(); });
    to.set_late_percent(LatePercent(link.spread_us, now_ms));
    if (link.large_lost >= kLostInARow) to.set_large_lost_for_ms(now_ms - link.large_lost_at_ms);
  }
}

}  // namespace jangada::server
