// EchoPlan: which links a node measures, so that an idle node sends as few echoes in a large
// cluster as in a small one. Up to five nodes, each link gets a small echo every second and a large
// one every five. In a larger cluster
// - a few *steady* peers get the small ones, and show whether this node's own link is bad;
// - one more peer, in turn, gets a small one each second, and one a large one every five;
// - the few links whose echoes were slowest are *followed*: measured at the full rate until
//   they are quick again, since status needs a row of values to name a link.
// Times are uptimes. Pure; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"

namespace jangada::server {

class EchoPlan {
 public:
  static constexpr size_t kSteadyPeers = 4;
  static constexpr size_t kMostFollowed = 4;
  static constexpr size_t kMostFollowedLarge = 2;

  /// A message that a peer sends back. A large one needs several packets of any size.
  struct Echo {
    NodeId peer;
    bool is_large = false;
    bool is_steady = false;  // a small one to a steady peer
  };
  struct Peers {
    std::vector<NodeId> heard;   // that answer echoes, in the order of their turns
    std::vector<NodeId> steady;  // some of them
  };

  /// Spreads the steady peers evenly over the racks, and gives each node its own order, so that all
  /// get equally many echoes. A peer that is not heard changes no other choice than its own.
  /// `racks`: of the members. `heard` does not hold `self`.
  static Peers Arrange(NodeId self, std::map<NodeId, std::string> racks,
                       const std::set<NodeId>& heard);
  /// Status reports no such round trip (server/diagnosis/slowness.cc).
  static bool IsQuick(const Echo& echo, int64_t round_trip_us);

  /// About once a second: the echoes to send now.
  std::vector<Echo> Next(int64_t now_ms, const Peers& peers);
  void OnEcho(int64_t now_ms, const Echo& echo, int64_t round_trip_us);

 private:
  /// Why a link should be followed.
  struct Doubt {
    int64_t worst_us = 0;
    int64_t since_ms = 0;
    int64_t until_ms = 0;
  };
  using Doubts = std::map<NodeId, Doubt>;

  /// Those of `candidates` with the worst doubts, up to `most`.
  static std::vector<NodeId> Followed(const Doubts& doubts, std::vector<NodeId> candidates,
                                      size_t most);

  Doubts doubts_;
  Doubts large_doubts_;
  size_t turn_ = 0;
  size_t large_turn_ = 0;
  int64_t large_sent_at_ms_ = 0;
};

}  // namespace jangada::server
