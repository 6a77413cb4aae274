#include "server/node/peers/link_watch.h"

#include <algorithm>
#include <functional>
#include <limits>

#include "base/log.h"
#include "server/reports/echo_plan.h"

namespace jangada::server {
namespace {

constexpr int64_t kStallPercent = 30;  // of the election timeout
/// TCP sends a lost packet again after 200 ms or more, and producers wait for it at any timeout.
constexpr int64_t kCertainStallUs = 150'000;
/// Nodes compare their stalls over this time. The factor is beyond what chance does to equal links.
constexpr int64_t kStallsComparedUs = 60'000'000;
constexpr uint32_t kStallsFactor = 6;
/// Echoes that fail within this time are one stall, and a link without an answer for so long is
/// down.
constexpr int64_t kLinkOutageUs = 3'000'000;
/// When all links turn bad at once, the peers' counts take a moment to show it.
constexpr int64_t kPeersNoticeUs = 2'000'000;
/// After a start, leaders take this long to report that the node lags.
constexpr int64_t kLagReportedUs = 3'000'000;
constexpr uint32_t kLinkIsDown = std::numeric_limits<uint32_t>::max();

}  // namespace

LinkWatch::LinkWatch(int64_t election_timeout_ms)
    : stall_us_(std::min(kCertainStallUs, election_timeout_ms * 1000 * kStallPercent / 100)) {}

void LinkWatch::OnEcho(const Echo& echo) {
  Link& link = links_[echo.peer];
  link.echoed_us = echo.ended_us;
  if (echo.is_answered) {
    link.answered.push_back(echo);
    const auto round_trip_us = [](const Echo& one) { return one.ended_us - one.sent_us; };
    // A distant node is slow all the time, and may be the preferred leader on purpose.
    const int64_t quickest_us = round_trip_us(std::ranges::min(link.answered, {}, round_trip_us));
    if (round_trip_us(echo) <= 2 * quickest_us + stall_us_) return;
  }
  if (!has_caught_up_ || echo.sent_us < link.stall_ends_us) return;
  link.stalls_us.push_back(echo.ended_us);
  link.stall_ends_us = std::max(echo.ended_us, echo.is_answered ? 0 : echo.sent_us + kLinkOutageUs);
}

void LinkWatch::OnStatus(const NodeStatus& status, int64_t now_us) {
  Link& link = links_[status.from];
  link.status_us = now_us;
  link.peer_stalls = status.condition.link_stalls;
}

template <class Count>
uint32_t LinkWatch::Median(Count count) const {
  std::vector<uint32_t> counts;
  for (const NodeId peer : measured_)
    counts.push_back(static_cast<uint32_t>(count(links_.at(peer))));
  std::ranges::sort(counts);
  return counts.empty() ? 0 : counts[(counts.size() - 1) / 2];
}

void LinkWatch::Update(const std::vector<NodeId>& peers, bool lags, int64_t now_us) {
  Prune(peers, now_us);
  ChooseMeasured(now_us);
  if (!began_us_) began_us_ = now_us;
  if (now_us - *began_us_ >= (lags ? kLongestCatchUpUs : kLagReportedUs)) has_caught_up_ = true;
  Judge(now_us);
  const uint32_t stalls = Median([now_us](const Link& link) -> size_t {
    const bool is_up =
        !link.answered.empty() && now_us - link.answered.back().sent_us <= kLinkOutageUs;
    return is_up ? link.stalls_us.size() : kLinkIsDown;
  });
  reported_stalls_.reset();
  if (has_caught_up_ && !is_bad_ && stalls != kLinkIsDown) reported_stalls_ = stalls;
}

void LinkWatch::Prune(const std::vector<NodeId>& peers, int64_t now_us) {
  std::erase_if(links_, [&](const auto& one) { return std::ranges::count(peers, one.first) == 0; });
  const int64_t oldest_us = now_us - kStallsComparedUs;
  for (const NodeId peer : peers) {
    Link& link = links_[peer];
    std::erase_if(link.answered, [=](const Echo& echo) { return echo.ended_us < oldest_us; });
    std::erase_if(link.stalls_us, [=](int64_t at_us) { return at_us < oldest_us; });
  }
}

/// Links that are down fill up the sample, so that a few that work do not speak for all.
void LinkWatch::ChooseMeasured(int64_t now_us) {
  measured_.clear();
  for (const auto& [peer, link] : links_) measured_.push_back(peer);
  const auto echoed_us = [this](NodeId peer) { return links_.at(peer).echoed_us; };
  std::ranges::sort(measured_, [&echoed_us](NodeId a, NodeId b) {
    return echoed_us(a) != echoed_us(b) ? echoed_us(a) > echoed_us(b) : a < b;
  });
  while (measured_.size() > EchoPlan::kSteadyPeers &&
         now_us - echoed_us(measured_.back()) > kLinkOutageUs) {
    measured_.pop_back();
  }
}

uint32_t LinkWatch::RecentStalls(const Link& link, int64_t now_us) {
  const auto is_recent = [now_us](int64_t at_us) { return now_us - at_us <= kSuspectWindowUs; };
  return static_cast<uint32_t>(std::ranges::count_if(link.stalls_us, is_recent));
}

bool LinkWatch::IsSuspect(int64_t now_us) const {
  return Median([now_us](const Link& link) { return RecentStalls(link, now_us); }) >=
         kSuspectStalls;
}

bool LinkWatch::IsMajorityBetter(int64_t reported_after_us, int64_t now_us) const {
  const uint32_t own = Median([](const Link& link) { return link.stalls_us.size(); });
  int64_t better = 0;
  // A sample may hold mostly peers whose own links are bad, and those stalls are theirs.
  bool stalls_with_a_better_one = false;
  for (const auto& [peer, link] : links_) {
    if (link.status_us < reported_after_us) continue;
    if (link.peer_stalls.value_or(kLinkIsDown) > own / kStallsFactor) continue;
    ++better;
    stalls_with_a_better_one |= RecentStalls(link, now_us) >= kSuspectStalls;
  }
  return stalls_with_a_better_one && 2 * better > std::ssize(links_) + 1;
}

void LinkWatch::Judge(int64_t now_us) {
  if (!IsSuspect(now_us)) {
    suspect_since_us_.reset();
    if (!is_bad_ || now_us < pause_ends_us_) return;
    is_bad_ = false;
    log::Info("network link is steady again; this node takes its leaderships back");
    return;
  }
  if (!suspect_since_us_) suspect_since_us_ = now_us;
  const int64_t fresh_us = std::max(*suspect_since_us_ + kPeersNoticeUs, now_us - kSuspectWindowUs);
  if (!is_bad_) {
    if (!IsMajorityBetter(fresh_us, now_us)) return;
    is_bad_ = true;
    if (now_us - pause_ends_us_ > kProbationUs) pauses_.Reset();
    const int64_t pause_ms = pauses_.NextUs() / 1000;
    log::Warn("network link keeps stalling; leadership moves to other nodes pause_ms={}", pause_ms);
  }
  pause_ends_us_ = now_us + pauses_.last_us();
}

}  // namespace jangada::server
