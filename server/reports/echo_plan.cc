#include "server/reports/echo_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace jangada::server {
namespace {

constexpr int64_t kLargeEchoEveryMs = 4'500;
constexpr int64_t kQuickUs = 20'000;
constexpr int64_t kQuickLargeUs = 50'000;
/// A slow link shows itself again with the next echo, so it is followed only for a few more.
constexpr int64_t kFollowMs = 4'000;
constexpr int64_t kFollowLargeMs = 12'000;
/// A link that loses packets does so only now and then, and each loss takes a retransmission.
constexpr int64_t kRetransmissionUs = 100'000;
constexpr int64_t kFollowLossMs = 40'000;

}  // namespace

EchoPlan::Peers EchoPlan::Arrange(NodeId self, std::map<NodeId, std::string> racks,
                                  const std::set<NodeId>& heard) {
  // The metadata may be older than they are.
  racks.try_emplace(self);
  for (const NodeId peer : heard) racks.try_emplace(peer);
  std::vector<NodeId> ring;
  ring.reserve(racks.size());
  for (const auto& [id, rack] : racks) ring.push_back(id);
  std::ranges::sort(ring, {}, [&racks](NodeId id) { return std::pair(racks.at(id), id); });
  std::ranges::rotate(ring, std::ranges::find(ring, self));

  Peers peers;
  for (const NodeId id : ring) {
    if (heard.contains(id)) peers.heard.push_back(id);
  }
  // With this node they divide the ring into equal parts.
  constexpr size_t kParts = kSteadyPeers + 1;
  const auto is_free = [&](NodeId id) {
    return heard.contains(id) && std::ranges::count(peers.steady, id) == 0;
  };
  for (size_t part = 1; part <= std::min(kSteadyPeers, heard.size()); ++part) {
    size_t place = (part * ring.size() + kParts / 2) / kParts;
    while (!is_free(ring[place % ring.size()])) ++place;
    peers.steady.push_back(ring[place % ring.size()]);
  }
  return peers;
}

bool EchoPlan::IsQuick(const Echo& echo, int64_t round_trip_us) {
  return round_trip_us < (echo.is_large ? kQuickLargeUs : kQuickUs);
}

std::vector<EchoPlan::Echo> EchoPlan::Next(int64_t now_ms, const Peers& peers) {
  for (Doubts* doubts : {&doubts_, &large_doubts_}) {
    std::erase_if(*doubts, [now_ms](const auto& one) { return one.second.until_ms < now_ms; });
  }
  std::vector<NodeId> others = peers.heard;
  std::erase_if(others, [&peers](NodeId id) { return std::ranges::count(peers.steady, id) > 0; });
  const std::vector<NodeId> followed = Followed(doubts_, others, kMostFollowed);
  const std::vector<NodeId> followed_large =
      Followed(large_doubts_, peers.heard, kMostFollowedLarge);

  // What large echoes show is judged beside the small ones of the same link.
  std::set<NodeId> small(followed_large.begin(), followed_large.end());
  small.insert(followed.begin(), followed.end());
  small.insert(peers.steady.begin(), peers.steady.end());
  if (!others.empty()) small.insert(others[turn_++ % others.size()]);
  std::vector<Echo> echoes;
  echoes.reserve(small.size());
  for (const NodeId peer : small) {
    echoes.push_back({.peer = peer, .is_steady = std::ranges::count(peers.steady, peer) > 0});
  }

  if (now_ms - large_sent_at_ms_ < kLargeEchoEveryMs) return echoes;
  large_sent_at_ms_ = now_ms;
  std::set<NodeId> large(followed_large.begin(), followed_large.end());
  if (others.empty()) {
    large.insert(peers.heard.begin(), peers.heard.end());
  } else {
    large.insert(peers.heard[large_turn_++ % peers.heard.size()]);
  }
  for (const NodeId peer : large) echoes.push_back({.peer = peer, .is_large = true});
  return echoes;
}

void EchoPlan::OnEcho(int64_t now_ms, const Echo& echo, int64_t round_trip_us) {
  if (IsQuick(echo, round_trip_us)) return;
  Doubts& doubts = echo.is_large ? large_doubts_ : doubts_;
  Doubt& doubt = doubts.try_emplace(echo.peer, Doubt{.since_ms = now_ms}).first->second;
  // A distant link must not keep the rank that one lost packet gave it.
  if (round_trip_us < doubt.worst_us / 2) return;
  doubt.worst_us = std::max(doubt.worst_us, round_trip_us);
  const int64_t small_ms = round_trip_us < kRetransmissionUs ? kFollowMs : kFollowLossMs;
  doubt.until_ms = std::max(doubt.until_ms, now_ms + (echo.is_large ? kFollowLargeMs : small_ms));
}

/// Among equally bad links the choice must stay the same, or none would get a row of values. So the
/// worst echo counts, which grows while a link is followed, and then the older doubt.
std::vector<NodeId> EchoPlan::Followed(const Doubts& doubts, std::vector<NodeId> candidates,
                                       size_t most) {
  std::erase_if(candidates, [&doubts](NodeId id) { return !doubts.contains(id); });
  std::ranges::sort(candidates, {}, [&doubts](NodeId id) {
    return std::tuple(-doubts.at(id).worst_us, doubts.at(id).since_ms, id);
  });
  candidates.resize(std::min(candidates.size(), most));
  return candidates;
}

}  // namespace jangada::server
