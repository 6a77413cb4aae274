#include "server/replication/batched_heartbeats.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace jangada::server {
namespace {

/// On a lane without a backlog, a round is acknowledged within two intervals and a round trip.
constexpr int64_t kLateIntervals = 3;
constexpr int64_t kOverdueIntervals = 5;
/// SendWindow::Limits::probe of all lanes to one peer together, and the least of one lane.
constexpr size_t kProbeOfPeer = 32;
constexpr size_t kLeastProbeOfLane = 8;
constexpr uint64_t kLongestWholePauseRounds = 16;

/// One turn of a shard with thousands of groups can outlast a few intervals. Taken for silence,
/// that wakes all groups of its peers, whose turns then take as long. So there a batch counts for
/// longer.
int64_t GraceUs(size_t groups) {
  constexpr int64_t kGroupsWithoutGrace = 1'000;
  constexpr int64_t kPerGroupUs = 300;
  constexpr int64_t kLongestUs = 1'200'000;
  return std::clamp<int64_t>((static_cast<int64_t>(groups) - kGroupsWithoutGrace) * kPerGroupUs, 0,
                             kLongestUs);
}

/// On a link whose queue overflows, TCP stands still for one to three round trips after each lost
/// packet. Taken for silence, that deposes all leaders again and again. So a batch counts for
/// longer on a lane whose last acknowledgement was late, and on no other.
int64_t StallAllowanceUs(const auto& lane, int64_t interval_us) {
  constexpr int64_t kTimesTheDelay = 4;
  constexpr int64_t kLongestUs = 3'000'000;
  if (lane.window.delivered_us() == 0) return 0;
  const int64_t late_us =
      lane.answered_at_us - lane.window.delivered_us() - (kLateIntervals * interval_us);
  return std::clamp<int64_t>(kTimesTheDelay * late_us, 0, kLongestUs);
}

/// The bound keeps the least common multiple of two nodes' shards within 32 bits.
bool HasValidLane(const HeartbeatBatch& heartbeats) {
  return heartbeats.lane < heartbeats.lanes && heartbeats.sender_shards > 0 &&
         heartbeats.sender_shards <= UINT16_MAX;
}

}  // namespace

BatchedHeartbeats::BatchedHeartbeats(const Options& options, Executor& executor,
                                     Transport& transport)
    : options_(options),
      executor_(executor),
      transport_(transport),
      clock_(executor, options.interval_us) {}

BatchedHeartbeats::~BatchedHeartbeats() { executor_.Cancel(timer_); }

// ---- lanes ----

/// Until a peer is heard, it is assumed to have as many shards as this node.
BatchedHeartbeats::Peer& BatchedHeartbeats::PeerOf(NodeId node) {
  const auto [entry, is_new] = peers_.try_emplace(node);
  if (is_new) entry->second.lane_count = options_.shards;
  return entry->second;
}

BatchedHeartbeats::Lane& BatchedHeartbeats::LaneOf(NodeId node, GroupId group) {
  Peer& peer = PeerOf(node);
  return peer.lanes[static_cast<uint32_t>(group.value() % peer.lane_count)];
}

const BatchedHeartbeats::Lane* BatchedHeartbeats::FindLane(NodeId node, GroupId group) const {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return nullptr;
  const Peer& peer = found->second;
  const auto lane = peer.lanes.find(static_cast<uint32_t>(group.value() % peer.lane_count));
  return lane == peer.lanes.end() ? nullptr : &lane->second;
}

/// Forgets all that was said in either direction, as if this node had just started.
void BatchedHeartbeats::ChangeLaneCount(NodeId node, uint32_t lane_count) {
  const std::vector<GroupId> concerned = GroupsWith(node);
  for (const GroupId group : concerned) {
    if (HeartbeatMember* member = Find(group)) member->HearHeartbeats();
    NoteChange(group);
  }
  PeerOf(node) = {.lane_count = lane_count, .lanes = {}};
  ++heard_;
  Wake(concerned);
}

// ---- what this shard's replicas say ----

void BatchedHeartbeats::Join(GroupId group, HeartbeatMember& member) {
  const auto [entry, is_new] = members_.try_emplace(group);
  entry->second.replica = &member;
  if (!is_new) NoteChange(group);  // what its predecessor said holds no more
  Arm();
}

void BatchedHeartbeats::Leave(GroupId group, const HeartbeatMember& member) {
  const auto found = members_.find(group);
  if (found == members_.end() || found->second.replica != &member) return;
  found->second.replica = nullptr;
  NoteChange(group);
}

/// Asks the member, and notes for each peer concerned what is news to it.
void BatchedHeartbeats::TakeHeartbeatState(GroupId group) {
  const auto found = members_.find(group);
  if (found == members_.end()) return;
  Member& member = found->second;
  const HeartbeatState now =
      member.replica != nullptr ? member.replica->CurrentHeartbeatState() : HeartbeatState{};
  const std::vector<NodeId> before = std::exchange(member.peers, now.peers);
  if (member.replica == nullptr) members_.erase(found);
  for (const NodeId node : before) {
    if (std::find(now.peers.begin(), now.peers.end(), node) == now.peers.end()) {
      SetLines(&LaneOf(node, group), group, 0, {});
    }
  }
  for (const NodeId node : now.peers) {
    const bool leads = now.kind == HeartbeatState::Kind::kLeads;
    SetLines(&LaneOf(node, group), group, leads ? now.term : 0,
             leads ? Standing{} : Standing{now.term, now.commit});
  }
}

void BatchedHeartbeats::SetLines(Lane* lane, GroupId group, raft::Term led,
                                 const Standing& followed) {
  if (const auto line = lane->led.find(group); line != lane->led.end() || led != 0) {
    if (line == lane->led.end() || line->second.term != led) {
      lane->led[group] = {led, 0};
      lane->news_led.insert(group);
    }
  }
  if (const auto line = lane->followed.find(group);
      line != lane->followed.end() || followed.term != 0) {
    if (line == lane->followed.end() || line->second != followed) {
      lane->followed[group] = followed;
      lane->news_followed.insert(group);
    }
  }
}

// ---- out ----

void BatchedHeartbeats::Arm() {
  if (timer_ != 0) return;
  // On one grid with the heartbeats, so that what is sent together leaves together.
  timer_ = executor_.After(clock_.ArmBeat(), [this] {
    timer_ = 0;
    clock_.Beat();
    if (!members_.empty()) Arm();  // first of all: the clock needs it
    Round();
  });
}

void BatchedHeartbeats::Round() {
  for (const GroupId group : std::exchange(changed_, {})) TakeHeartbeatState(group);
  for (auto& [node, peer] : peers_) {
    for (auto& [number, lane] : peer.lanes) {
      NoteSilence(node, &lane);
      // While no group has a leader, empty batches measure the backlog for the elections.
      const bool is_used = !lane.led.empty() || !lane.followed.empty() || !lane.window.IsIdle();
      if (is_used) Tell(node, number, &lane);
      AdvanceWindow(node, &lane, is_used);
    }
  }
}

void BatchedHeartbeats::Tell(NodeId node, uint32_t number, Lane* lane) {
  // Rounds begin at the clock, so that those of a process that was started anew are others.
  if (lane->round == 0) lane->round = static_cast<uint64_t>(executor_.NowUs());
  HeartbeatBatch heartbeats{.lane = number,
                            .lanes = PeerOf(node).lane_count,
                            .sender_shards = options_.shards,
                            .round = ++lane->round,
                            .whole = TakeWholeDue(lane),
                            .heard_round = lane->its_round,
                            .led = {},
                            .followed = {}};
  for (const GroupId group : lane->news_led) lane->led.at(group).since_round = heartbeats.round;
  if (heartbeats.whole) {
    for (const auto& [group, line] : lane->led) heartbeats.led.push_back({group, line.term});
    for (const auto& [group, line] : lane->followed) {
      heartbeats.followed.push_back({group, line.term, line.commit});
    }
  } else {
    for (const GroupId group : lane->news_led) {
      heartbeats.led.push_back({group, lane->led.at(group).term});
    }
    for (const GroupId group : lane->news_followed) {
      const Standing& line = lane->followed.at(group);
      heartbeats.followed.push_back({group, line.term, line.commit});
    }
  }
  for (const GroupId group : std::exchange(lane->news_led, {})) {
    if (lane->led.at(group).term == 0) lane->led.erase(group);
  }
  for (const GroupId group : std::exchange(lane->news_followed, {})) {
    if (lane->followed.at(group).term == 0) lane->followed.erase(group);
  }
  transport_.SendHeartbeatBatch(node, std::move(heartbeats));
}

/// A peer asks for the whole lists in each of its rounds until they arrive. On a congested link an
/// answer to each request would add more to the backlog than the link carries.
bool BatchedHeartbeats::TakeWholeDue(Lane* lane) {
  if (!std::exchange(lane->whole_due, false)) return false;
  if (lane->round < lane->whole_round + lane->whole_pause) return false;
  lane->whole_round = lane->round;
  lane->whole_pause = std::clamp<uint64_t>(2 * lane->whole_pause, 1, kLongestWholePauseRounds);
  return true;
}

void BatchedHeartbeats::AdvanceWindow(NodeId node, Lane* lane, bool has_told) {
  if (!has_told) {
    lane->window = {};  // the peer has fallen quiet too, and acknowledges the last rounds no more
    return;
  }
  const SendWindow::Limits limits{
      .probe = std::max(kLeastProbeOfLane, kProbeOfPeer / PeerOf(node).lane_count),
      .patience_us = (kOverdueIntervals * options_.interval_us) + GraceUs(members_.size())};
  lane->window.EndRound(lane->round, clock_.NowUs(), limits, [this, node](GroupId group) -> size_t {
    HeartbeatMember* member = Find(group);
    return member == nullptr ? 0 : member->OnTurnToSend(node);
  });
}

bool BatchedHeartbeats::Admit(GroupId group, NodeId peer, size_t cost) {
  return LaneOf(peer, group).window.Admit(group, cost, clock_.NowUs());
}

// ---- in ----

void BatchedHeartbeats::OnHeartbeatBatch(NodeId from, const HeartbeatBatch& heartbeats) {
  if (from == options_.self || !HasValidLane(heartbeats)) return;
  Peer& peer = PeerOf(from);
  const uint32_t lane_count = std::lcm(options_.shards, heartbeats.sender_shards);
  if (lane_count != peer.lane_count) ChangeLaneCount(from, lane_count);
  // The peer learns this node's number of shards from the next batch.
  if (heartbeats.lanes != lane_count || heartbeats.lane % options_.shards != options_.shard) return;
  Lane& lane = peer.lanes[heartbeats.lane];
  const bool adds_up = heartbeats.whole || heartbeats.round == lane.its_round + 1;
  // Whom it concerns takes in what held until now, before something else does.
  const std::vector<GroupId> concerned =
      adds_up && !heartbeats.whole ? GroupsIn(heartbeats) : GroupsWith(from, &lane);
  for (const GroupId group : concerned) {
    if (!lane.its_led.contains(group) && !lane.its_followed.contains(group)) continue;
    if (HeartbeatMember* member = Find(group)) member->HearHeartbeats();
  }
  // Not before: the answer of a peer that returns would vouch for all that it said before it left.
  NoteAnswer(&lane, heartbeats.heard_round);
  ++heard_;
  if (!adds_up || heartbeats.whole) {
    lane.its_led.clear();
    lane.its_followed.clear();
  }
  if (adds_up) {
    lane.its_round = heartbeats.round;
    lane.heard_at_us = clock_.NowUs();
    TakeLines(heartbeats, &lane);
  } else {
    // A part of what it said is missing, so that nothing that it says means anything now.
    lane.its_round = 0;
  }
  Wake(concerned);
}

void BatchedHeartbeats::TakeLines(const HeartbeatBatch& heartbeats, Lane* lane) {
  for (const HeartbeatBatch::Led& line : heartbeats.led) {
    if (line.term == 0) {
      lane->its_led.erase(line.group);
    } else {
      lane->its_led[line.group] = line.term;
    }
  }
  for (const HeartbeatBatch::Followed& line : heartbeats.followed) {
    if (line.term == 0) {
      lane->its_followed.erase(line.group);
    } else {
      lane->its_followed[line.group] = {line.term, line.commit};
    }
  }
}

void BatchedHeartbeats::NoteAnswer(Lane* lane, uint64_t heard_round) {
  if (heard_round == 0) {
    lane->whole_due = true;
  } else if (heard_round > lane->hears && heard_round <= lane->round) {
    lane->hears = heard_round;
    lane->answered_at_us = clock_.NowUs();
    lane->whole_pause = 0;
    lane->window.OnAcknowledged(heard_round);
  }
}

/// A replica rests only on a sign that is fresh, so each end of freshness is told once.
void BatchedHeartbeats::NoteSilence(NodeId node, Lane* lane) {
  const int64_t allowance_us = StallAllowanceUs(*lane, options_.interval_us);
  const bool heard = std::exchange(lane->heard_fresh, Sign(lane->heard_at_us + allowance_us).fresh);
  const bool answered =
      std::exchange(lane->answer_fresh, Sign(lane->answered_at_us + allowance_us).fresh);
  if (allowance_us > 0 && heard) ++heard_;  // its signs move on with the clock
  if ((heard && !lane->heard_fresh) || (answered && !lane->answer_fresh)) {
    Wake(GroupsWith(node, lane));
  }
}

std::vector<GroupId> BatchedHeartbeats::GroupsWith(NodeId node, const Lane* lane) const {
  std::vector<GroupId> groups;
  for (const auto& [group, member] : members_) {
    const std::vector<NodeId>& peers = member.peers;
    if (std::find(peers.begin(), peers.end(), node) == peers.end()) continue;
    if (lane == nullptr || FindLane(node, group) == lane) groups.push_back(group);
  }
  return groups;
}

std::vector<GroupId> BatchedHeartbeats::GroupsIn(const HeartbeatBatch& heartbeats) {
  std::vector<GroupId> groups;
  for (const HeartbeatBatch::Led& line : heartbeats.led) groups.push_back(line.group);
  for (const HeartbeatBatch::Followed& line : heartbeats.followed) groups.push_back(line.group);
  return groups;
}

HeartbeatMember* BatchedHeartbeats::Find(GroupId group) const {
  const auto member = members_.find(group);
  return member == members_.end() ? nullptr : member->second.replica;
}

void BatchedHeartbeats::Wake(const std::vector<GroupId>& groups) {
  for (const GroupId group : groups) {
    if (HeartbeatMember* member = Find(group)) member->OnHeartbeatChange();
  }
}

// ---- what it comes to ----

HeartbeatSign BatchedHeartbeats::Sign(int64_t at_us) const {
  const int64_t now_us = clock_.NowUs();
  at_us = std::min(now_us, at_us + GraceUs(members_.size()));
  return {at_us, now_us - at_us < kSilentIntervals * options_.interval_us};
}

std::optional<HeartbeatSign> BatchedHeartbeats::FromLeader(GroupId group, NodeId leader,
                                                           raft::Term term) const {
  const Lane* lane = FindLane(leader, group);
  if (lane == nullptr) return std::nullopt;
  const auto line = lane->its_led.find(group);
  if (line == lane->its_led.end() || line->second != term) return std::nullopt;
  return Sign(lane->heard_at_us + StallAllowanceUs(*lane, options_.interval_us));
}

std::optional<HeartbeatSign> BatchedHeartbeats::FromFollower(GroupId group, NodeId node,
                                                             raft::Term term,
                                                             raft::Index commit) const {
  const Lane* found = FindLane(node, group);
  if (found == nullptr) return std::nullopt;
  const Lane& lane = *found;
  const auto told = lane.led.find(group);
  if (told == lane.led.end() || told->second.term != term) return std::nullopt;
  if (told->second.since_round == 0 || told->second.since_round > lane.hears) return std::nullopt;
  const auto line = lane.its_followed.find(group);
  if (line == lane.its_followed.end() || line->second != Standing{term, commit}) {
    return std::nullopt;
  }
  return Sign(lane.answered_at_us + StallAllowanceUs(lane, options_.interval_us));
}

std::optional<LateAcknowledgement> BatchedHeartbeats::Backlog(GroupId group, NodeId peer) const {
  const Lane* lane = FindLane(peer, group);
  if (lane == nullptr) return std::nullopt;
  const int64_t allowance_us = StallAllowanceUs(*lane, options_.interval_us);
  if (allowance_us == 0) return std::nullopt;
  return LateAcknowledgement{.at_us = Sign(lane->answered_at_us + allowance_us).at_us,
                             .delivered_us = lane->window.delivered_us()};
}

}  // namespace jangada::server
