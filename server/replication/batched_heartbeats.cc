#include "server/replication/batched_heartbeats.h"

#include <algorithm>
#include <utility>

namespace jangada::server {
namespace {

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

}  // namespace

BatchedHeartbeats::BatchedHeartbeats(const Options& options, Executor& executor,
                                     Transport& transport)
    : options_(options),
      executor_(executor),
      transport_(transport),
      clock_(executor, options.interval_us) {}

BatchedHeartbeats::~BatchedHeartbeats() { executor_.Cancel(timer_); }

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
      SetLines(&peers_[node], group, 0, {});
    }
  }
  for (const NodeId node : now.peers) {
    const bool leads = now.kind == HeartbeatState::Kind::kLeads;
    SetLines(&peers_[node], group, leads ? now.term : 0,
             leads ? Standing{} : Standing{now.term, now.commit});
  }
}

void BatchedHeartbeats::SetLines(Peer* peer, GroupId group, raft::Term led,
                                 const Standing& followed) {
  if (const auto line = peer->led.find(group); line != peer->led.end() || led != 0) {
    if (line == peer->led.end() || line->second.term != led) {
      peer->led[group] = {led, 0};
      peer->news_led.insert(group);
    }
  }
  if (const auto line = peer->followed.find(group);
      line != peer->followed.end() || followed.term != 0) {
    if (line == peer->followed.end() || line->second != followed) {
      peer->followed[group] = followed;
      peer->news_followed.insert(group);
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
    NoteSilence(node, &peer);
    Tell(node, &peer);
  }
}

void BatchedHeartbeats::Tell(NodeId node, Peer* peer) {
  if (peer->led.empty() && peer->followed.empty()) return;
  // Rounds begin at the clock, so that those of a process that was started anew are others.
  if (peer->round == 0) peer->round = static_cast<uint64_t>(executor_.NowUs());
  HeartbeatBatch heartbeats{.shard = options_.shard,
                            .shards = options_.shards,
                            .round = ++peer->round,
                            .whole = std::exchange(peer->whole_due, false),
                            .heard_round = peer->its_round,
                            .led = {},
                            .followed = {}};
  for (const GroupId group : peer->news_led) peer->led.at(group).since_round = heartbeats.round;
  if (heartbeats.whole) {
    for (const auto& [group, line] : peer->led) heartbeats.led.push_back({group, line.term});
    for (const auto& [group, line] : peer->followed) {
      heartbeats.followed.push_back({group, line.term, line.commit});
    }
  } else {
    for (const GroupId group : peer->news_led) {
      heartbeats.led.push_back({group, peer->led.at(group).term});
    }
    for (const GroupId group : peer->news_followed) {
      const Standing& line = peer->followed.at(group);
      heartbeats.followed.push_back({group, line.term, line.commit});
    }
  }
  for (const GroupId group : std::exchange(peer->news_led, {})) {
    if (peer->led.at(group).term == 0) peer->led.erase(group);
  }
  for (const GroupId group : std::exchange(peer->news_followed, {})) {
    if (peer->followed.at(group).term == 0) peer->followed.erase(group);
  }
  transport_.SendHeartbeatBatch(node, std::move(heartbeats));
}

// ---- in ----

void BatchedHeartbeats::OnHeartbeatBatch(NodeId from, const HeartbeatBatch& heartbeats) {
  if (heartbeats.shard != options_.shard || heartbeats.shards != options_.shards ||
      from == options_.self) {
    return;
  }
  Peer& peer = peers_[from];
  const bool adds_up = heartbeats.whole || heartbeats.round == peer.its_round + 1;
  // Whom it concerns takes in what held until now, before something else does.
  const std::vector<GroupId> concerned =
      adds_up && !heartbeats.whole ? GroupsIn(heartbeats) : GroupsWith(from);
  for (const GroupId group : concerned) {
    if (!peer.its_led.contains(group) && !peer.its_followed.contains(group)) continue;
    if (HeartbeatMember* member = Find(group)) member->HearHeartbeats();
  }
  // Not before: the answer of a peer that returns would vouch for all that it said before it left.
  NoteAnswer(&peer, heartbeats.heard_round);
  ++heard_;
  if (!adds_up || heartbeats.whole) {
    peer.its_led.clear();
    peer.its_followed.clear();
  }
  if (adds_up) {
    peer.its_round = heartbeats.round;
    peer.heard_at_us = clock_.NowUs();
    TakeLines(heartbeats, &peer);
  } else {
    // A part of what it said is missing, so that nothing that it says means anything now.
    peer.its_round = 0;
  }
  Wake(concerned);
}

void BatchedHeartbeats::TakeLines(const HeartbeatBatch& heartbeats, Peer* peer) {
  for (const HeartbeatBatch::Led& line : heartbeats.led) {
    if (line.term == 0) {
      peer->its_led.erase(line.group);
    } else {
      peer->its_led[line.group] = line.term;
    }
  }
  for (const HeartbeatBatch::Followed& line : heartbeats.followed) {
    if (line.term == 0) {
      peer->its_followed.erase(line.group);
    } else {
      peer->its_followed[line.group] = {line.term, line.commit};
    }
  }
}

void BatchedHeartbeats::NoteAnswer(Peer* peer, uint64_t heard_round) {
  if (heard_round == 0) {
    peer->whole_due = true;
  } else if (heard_round > peer->hears && heard_round <= peer->round) {
    peer->hears = heard_round;
    peer->answered_at_us = clock_.NowUs();
  }
}

/// A replica rests only on a sign that is fresh, so each end of freshness is told once.
void BatchedHeartbeats::NoteSilence(NodeId node, Peer* peer) {
  const bool heard = std::exchange(peer->heard_fresh, Sign(peer->heard_at_us).fresh);
  const bool answered = std::exchange(peer->answer_fresh, Sign(peer->answered_at_us).fresh);
  if ((heard && !peer->heard_fresh) || (answered && !peer->answer_fresh)) Wake(GroupsWith(node));
}

std::vector<GroupId> BatchedHeartbeats::GroupsWith(NodeId node) const {
  std::vector<GroupId> groups;
  for (const auto& [group, member] : members_) {
    const std::vector<NodeId>& peers = member.peers;
    if (std::find(peers.begin(), peers.end(), node) != peers.end()) groups.push_back(group);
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
  const auto peer = peers_.find(leader);
  if (peer == peers_.end()) return std::nullopt;
  const auto line = peer->second.its_led.find(group);
  if (line == peer->second.its_led.end() || line->second != term) return std::nullopt;
  return Sign(peer->second.heard_at_us);
}

std::optional<HeartbeatSign> BatchedHeartbeats::FromFollower(GroupId group, NodeId node,
                                                             raft::Term term,
                                                             raft::Index commit) const {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return std::nullopt;
  const Peer& peer = found->second;
  const auto told = peer.led.find(group);
  if (told == peer.led.end() || told->second.term != term) return std::nullopt;
  if (told->second.since_round == 0 || told->second.since_round > peer.hears) return std::nullopt;
  const auto line = peer.its_followed.find(group);
  if (line == peer.its_followed.end() || line->second != Standing{term, commit}) {
    return std::nullopt;
  }
  return Sign(peer.answered_at_us);
}

}  // namespace jangada::server
