#include "server/diagnosis/slowness.h"

#include <algorithm>

namespace jangada::diagnosis {
namespace {

using Measure = v1::NodeReport::Trend;
using Vitals = v1::NodeReport::Vitals;
using ReportsByNode = std::map<int32_t, const v1::NodeReport*>;
using Ends = std::pair<int32_t, int32_t>;

constexpr Tolerance kLatePermille = {.harmless = 100, .doubtful = 400, .harmful = 600};
constexpr Tolerance kSyncUs = {.harmless = 20'000, .doubtful = 100'000, .harmful = 250'000};
constexpr Tolerance kReadUs = {.harmless = 250'000, .doubtful = 400'000, .harmful = 900'000};
constexpr Tolerance kResentPermille = {.harmless = 20, .doubtful = 50, .harmful = INT64_MAX};
constexpr Tolerance kRoundTripUs = {.harmless = 20'000, .doubtful = 80'000, .harmful = 200'000};
constexpr Tolerance kLargeTripUs = {.harmless = 50'000, .doubtful = 200'000, .harmful = 1'000'000};
constexpr int32_t kBusyPercent = 70;
constexpr int32_t kManyPauses = 3;  // in a minute
constexpr int32_t kVeryManyPauses = 15;
constexpr int32_t kErraticPercent = 12;
constexpr int32_t kVeryErraticPercent = 30;

Slowness::OfNodes SlowNodes(const ReportsByNode& reports, bool (Vitals::*has)() const,
                            const Measure& (Vitals::*measure)() const, const Tolerance& tolerance) {
  std::map<int32_t, const Measure*> trends;
  for (const auto& [id, report] : reports) {
    if ((report->vitals().*has)()) trends[id] = &(report->vitals().*measure)();
  }
  return FindDeviations(trends, tolerance);
}

Deviation OfPauses(int32_t pauses) {
  return {.severity = pauses < kVeryManyPauses ? v1::Cause::NOTICE : v1::Cause::WARNING,
          .recent = pauses};
}

void FindSlowNodes(const ReportsByNode& reports, Slowness& slow) {
  for (auto [id, late] :
       SlowNodes(reports, &Vitals::has_late_permille, &Vitals::late_permille, kLatePermille)) {
    slow.late.insert(id);
    if (reports.at(id)->vitals().busy_percent() < kBusyPercent) {
      slow.starved[id] = late;
    } else if (late.of_peers) {  // where all are as busy, the cluster is only under full load
      late.severity = v1::Cause::NOTICE;
      slow.overloaded[id] = late;
    }
  }
  for (const auto& [id, report] : reports) {
    const int32_t pauses = report->vitals().pauses();
    if (pauses >= kManyPauses && !slow.late.contains(id)) slow.pausing[id] = OfPauses(pauses);
  }
}

void FindSlowDisks(const ReportsByNode& reports, Slowness& slow) {
  slow.slow_disks = SlowNodes(reports, &Vitals::has_sync_us, &Vitals::sync_us, kSyncUs);
  slow.slow_reads = SlowNodes(reports, &Vitals::has_read_us, &Vitals::read_us, kReadUs);
  for (const auto& [id, report] : reports) {
    const auto hangs = [id = id](const auto& member) {
      return member.node_id() == id && member.has_disk_hung_for_ms();
    };
    // Beyond its fixed bound a disk has a line already.
    if (slow.starved.contains(id) || report->has_disk_slow_for_ms() ||
        std::ranges::any_of(report->members(), hangs)) {
      slow.slow_disks.erase(id);
      slow.slow_reads.erase(id);
    } else if (!slow.slow_disks.contains(id) && !slow.late.contains(id)) {
      const int32_t stalls = report->vitals().stalled_syncs();
      if (stalls >= kManyPauses + report->vitals().pauses())
        slow.stalling_disks[id] = OfPauses(stalls);
    }
  }
}

/// Both ends measure a link; the worse one counts.
void KeepWorse(const Measure& trend, const Measure*& kept) {
  if (kept == nullptr || trend.recent() > kept->recent()) kept = &trend;
}

void FindSlowLinks(const ReportsByNode& reports, Slowness& slow) {
  const auto has_paused = [&reports](int32_t id) {
    return reports.contains(id) && reports.at(id)->vitals().pauses() > 0;
  };
  std::map<Ends, const Measure*> small, large;
  for (const auto& [id, report] : reports) {
    for (const v1::NodeReport::Link& link : report->vitals().links()) {
      const int32_t other = link.node_id();
      if (slow.late.contains(id) || slow.late.contains(other)) continue;
      const Ends ends = std::minmax(id, other);
      if (link.has_round_trip_us()) KeepWorse(link.round_trip_us(), small[ends]);
      if (link.has_large_round_trip_us()) KeepWorse(link.large_round_trip_us(), large[ends]);
      if (link.has_large_lost_for_ms() && link.has_round_trip_us()) {
        slow.losing_large[ends] = {.severity = v1::Cause::WARNING,
                                   .for_ms = link.large_lost_for_ms()};
      }
      const int32_t late = link.late_percent();
      if (late < kErraticPercent || has_paused(id) || has_paused(other)) continue;
      if (slow.erratic.contains(ends) && slow.erratic.at(ends).recent > late) continue;
      slow.erratic[ends] = {
          .severity = late < kVeryErraticPercent ? v1::Cause::NOTICE : v1::Cause::WARNING,
          .recent = late};
    }
  }
  slow.delayed = FindDeviations(small, kRoundTripUs);
  slow.narrow = FindDeviations(large, kLargeTripUs);
  // Where small messages are late too, the size of the packets is not the cause.
  std::erase_if(slow.losing_large, [&](const auto& one) {
    return small.at(one.first)->recent() >= kRoundTripUs.doubtful ||
           slow.erratic.contains(one.first);
  });
  for (const auto& [ends, deviation] : slow.losing_large) slow.delayed.erase(ends);
  for (const Slowness::OfLinks* cause : {&slow.losing_large, &slow.delayed, &slow.erratic}) {
    for (const auto& [ends, deviation] : *cause) {
      slow.narrow.erase(ends);
      if (cause != &slow.erratic) slow.erratic.erase(ends);
    }
  }
}

/// A node's neighbours send again what they send to it. The loss is that node's where the slow
/// links meet, or else where the rate is highest.
void FindLostPackets(const ReportsByNode& reports, Slowness& slow) {
  if (!slow.losing_large.empty()) return;
  slow.resending =
      SlowNodes(reports, &Vitals::has_resent_permille, &Vitals::resent_permille, kResentPermille);
  std::map<int32_t, int64_t> guilt;
  for (const Slowness::OfLinks* cause : {&slow.delayed, &slow.erratic, &slow.narrow}) {
    for (const auto& [ends, deviation] : *cause) {
      ++guilt[ends.first];
      ++guilt[ends.second];
    }
  }
  if (guilt.empty()) {
    for (const auto& [id, resent] : slow.resending) guilt[id] = resent.recent;
  }
  int64_t most = 0;
  for (const auto& [id, amount] : guilt) most = std::max(most, amount);
  std::erase_if(slow.resending, [&](const auto& one) { return 4 * guilt[one.first] < 3 * most; });
}

}  // namespace

bool Slowness::Explains(int32_t node) const {
  const auto is_warning = [](const Deviation& one) { return one.severity == v1::Cause::WARNING; };
  if (starved.contains(node) && is_warning(starved.at(node))) return true;
  const auto touches = [&](const OfLinks::value_type& link) {
    return is_warning(link.second) && (link.first.first == node || link.first.second == node);
  };
  return std::ranges::any_of(losing_large, touches) || std::ranges::any_of(delayed, touches);
}

Slowness FindSlowness(const ReportsByNode& reports) {
  Slowness slow;
  FindSlowNodes(reports, slow);
  FindSlowDisks(reports, slow);
  FindSlowLinks(reports, slow);
  FindLostPackets(reports, slow);
  return slow;
}

}  // namespace jangada::diagnosis
