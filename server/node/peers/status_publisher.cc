#include "server/node/peers/status_publisher.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/version.h"
#include "server/cluster/feature_level.h"

namespace jangada::server {

StatusPublisher::StatusPublisher(const Context& context, std::function<void()> on_round)
    : context_(context), on_round_(std::move(on_round)) {}

void StatusPublisher::Start() {
  stopped_ = false;
  Round();
  ArmBeat();
}

void StatusPublisher::Stop() { stopped_ = true; }

void StatusPublisher::OnInCluster() {
  if (stopped_) return;
  lone_rounds_left_ = kLoneRounds;
  first_rounds_left_ = kFirstRounds;
  informed_.clear();
  context_.executor.Cancel(round_timer_);
  Round();
}

void StatusPublisher::OnReadyToLead(GroupId group) {
  if (stopped_) return;
  news_.insert(group);
  if (std::exchange(is_gathering_, true)) return;
  context_.executor.After(kGatherUs, [this] {
    is_gathering_ = false;
    if (!stopped_) TellEveryoneNow();
  });
}

void StatusPublisher::OnStatus(const NodeStatus& status) {
  std::vector<NodeId> missed = status.unheard;
  if (!missed.empty()) {
    for (const NodeId node : Unheard()) std::erase(missed, node);
  }
  if (missed.empty()) {
    missed_by_.erase(status.from);
  } else if (std::exchange(missed_by_[status.from], missed) != missed) {
    informed_.erase(status.from);
  }
}

void StatusPublisher::SetDraining(bool draining) {
  draining_ = draining;
  informed_.clear();
  TellEveryoneNow();
  on_round_();
}

void StatusPublisher::OnRepair(GroupId group, RepairEvent event) {
  if (event == RepairEvent::kBegan) {
    ++repairs_begun_;
    repairing_.insert(group);
    return;
  }
  if (event == RepairEvent::kEnded) ++repairs_ended_;
  repairing_.erase(group);
}

void StatusPublisher::TellAll(NodeId to) {
  if (!stopped_) context_.transport.SendStatus(to, Full());
}

void StatusPublisher::Round() {
  if (stopped_) return;
  const storage::LogStore::Usage usage = context_.store.usage();
  const auto fitness = Fitness();
  LogRoom(usage);
  LogStall(usage);
  UpdateLinks();
  // The others must know that this node is unfit before it hands over, or they would hand back.
  if (first_rounds_left_ > 0 || Fitness() != fitness) TellEveryoneNow();
  on_round_();
  round_timer_ = context_.executor.After(NextPauseUs(), [this] { Round(); });
}

std::tuple<bool, bool, bool> StatusPublisher::Fitness() const {
  return {had_room_, stalled_since_us_.has_value(), links_.is_bad()};
}

/// On one grid with the batched heartbeats, so that a peer gets both in one packet.
void StatusPublisher::ArmBeat() {
  context_.executor.After(kRoundUs - context_.executor.NowUs() % kRoundUs, [this] { Beat(); });
}

void StatusPublisher::Beat() {
  if (stopped_) return;
  LookForEndedLeaderships();
  const size_t repeat_seconds =
      std::clamp(told_.size() * informed_.size() / kRepeatedHintsPerSecond, kShortestRepeatSeconds,
                 kLongestRepeatSeconds);
  if (++seconds_since_repeat_ >= repeat_seconds) {
    seconds_since_repeat_ = 0;
    informed_.clear();
  }
  TellEveryone();
  ArmBeat();
}

void StatusPublisher::LookForEndedLeaderships() {
  const uint64_t changes = context_.leaders.changes();
  if (std::exchange(seen_changes_, changes) == changes) return;
  std::vector<GroupId> ended;
  for (const GroupId group : told_) {
    const std::optional<LeaderHint> hint = context_.leaders.Find(group);
    if (!hint || hint->leader != context_.self) ended.push_back(group);
  }
  if (ended.empty()) return;
  for (const GroupId group : ended) told_.erase(group);
  for (const auto& [peer, missed] : missed_by_) informed_.erase(peer);
  context_.executor.After(kSuccessorUs, [this, ended = std::move(ended)] {
    const auto lacks_successor = [this](GroupId group) { return LacksSuccessor(group); };
    if (stopped_ || std::ranges::none_of(ended, lacks_successor)) return;
    informed_.clear();  // only the whole list can say that a group is no longer on it
    TellEveryoneNow();
  });
}

bool StatusPublisher::LacksSuccessor(GroupId group) const {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  const bool is_deleted = group != kControllerGroup && group.value() < metadata->next_group &&
                          metadata->FindGroup(group) == nullptr;
  return !is_deleted && !context_.leaders.Find(group);
}

int64_t StatusPublisher::NextPauseUs() {
  if (context_.metadata.Get()->nodes.size() > 1) lone_rounds_left_ = 0;
  if (lone_rounds_left_ > 0) {
    --lone_rounds_left_;
    return kLoneRoundUs;
  }
  if (first_rounds_left_ == 0) return kRoundUs;
  --first_rounds_left_;
  return kFirstRoundUs;
}

void StatusPublisher::UpdateLinks() {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  std::vector<NodeId> peers;
  for (const auto& [id, node] : metadata->nodes) {
    if (id != context_.self) peers.push_back(id);
  }
  const bool lags =
      !context_.metadata.IsCurrent() || !context_.leaders.WhereLagging(context_.self).empty();
  links_.Update(peers, lags, context_.executor.NowUs());
}

/// Producers hear of a full disk from the refusals, whoever runs the node from its log.
void StatusPublisher::LogRoom(const storage::LogStore::Usage& usage) {
  if (usage.accepts_produce == had_room_) return;
  had_room_ = usage.accepts_produce;
  if (had_room_) {
    log::Info("disk has space again; produce is accepted free_bytes={}", usage.disk_free_bytes);
  } else {
    log::Error(
        "disk has less free space than storage.min_free_bytes or than the store may need itself; "
        "produce is refused, reads are served free_bytes={}",
        usage.disk_free_bytes);
  }
}

int64_t StatusPublisher::StalledMs(const storage::LogStore::Usage& usage) const {
  const int64_t writing_ms = usage.writing_us / 1000;
  return writing_ms > context_.disk_stall_ms ? writing_ms : 0;
}

void StatusPublisher::LogStall(const storage::LogStore::Usage& usage) {
  const bool stalled = StalledMs(usage) > 0;
  if (stalled == stalled_since_us_.has_value()) return;
  const int64_t now_us = context_.executor.NowUs();
  if (stalled) {
    stalled_since_us_ = now_us - usage.writing_us;
    log::Error(
        "disk hangs: a write has not completed for longer than raft.disk_stall_ms; leadership "
        "moves to other nodes writing_ms={}",
        usage.writing_us / 1000);
  } else {
    log::Warn("disk works again hung_ms={}", (now_us - *stalled_since_us_) / 1000);
    stalled_since_us_.reset();
  }
}

NodeStatus StatusPublisher::News() {
  std::vector<LeaderHint> led;
  for (const GroupId group : std::exchange(news_, {})) {
    std::optional<LeaderHint> hint = context_.leaders.Find(group);
    if (!hint || hint->leader != context_.self) continue;
    told_.insert(group);
    led.push_back(*std::move(hint));
  }
  return {.from = context_.self,
          .full = false,
          .leaders = std::move(led),
          .condition = Condition(),
          .generation = Generation(),
          .unheard = Unheard()};
}

NodeCondition StatusPublisher::Condition() const {
  const storage::LogStore::Usage usage = context_.store.usage();
  const bool reports_floor =
      founds_with_older_nodes_ && context_.metadata.Get()->feature_level < kFloorFeatureLevel;
  NodeCondition condition{.disk_free_bytes = usage.disk_free_bytes,
                          .disk_total_bytes = usage.disk_total_bytes,
                          .accepts_produce = usage.accepts_produce,
                          .draining = draining_,
                          .repairing = {},
                          .repaired = repairs_ended_,
                          .version = std::string(Version()),
                          .feature_level = reports_floor ? kFloorFeatureLevel : kNewestFeatureLevel,
                          .date_ms = context_.executor.WallNowMs(),
                          .disk_stalled_ms = StalledMs(usage),
                          .commit = std::string(context_.commit),
                          .has_bucket = context_.has_bucket,
                          .link_stalls = links_.reported_stalls(),
                          .bad_link = links_.is_bad()};
  for (const GroupId group : repairing_) {
    if (condition.repairing.size() == kMaxRepairingTold) break;
    condition.repairing.push_back(group);
  }
  return condition;
}

NodeStatus StatusPublisher::Full() {
  std::vector<LeaderHint> led = context_.leaders.LedBy(context_.self);
  for (const LeaderHint& hint : led) told_.insert(hint.group);
  return {.from = context_.self,
          .full = true,
          .leaders = std::move(led),
          .condition = Condition(),
          .generation = Generation(),
          .unheard = Unheard()};
}

FolderGeneration StatusPublisher::Generation() const {
  return context_.rollback_guard != nullptr ? context_.rollback_guard->own() : FolderGeneration();
}

std::vector<NodeId> StatusPublisher::Unheard() const {
  return context_.unheard ? context_.unheard() : std::vector<NodeId>();
}

void StatusPublisher::TellEveryone() {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  std::erase_if(informed_, [&metadata](NodeId id) { return !metadata->nodes.contains(id); });
  std::erase_if(missed_by_,
                [&metadata](const auto& peer) { return !metadata->nodes.contains(peer.first); });
  const NodeStatus news = News();
  std::optional<NodeStatus> full;
  for (const auto& [id, node] : metadata->nodes) {
    if (id == context_.self) continue;
    if (!informed_.insert(id).second) {
      context_.transport.SendStatus(id, news);
      continue;
    }
    if (!full) full = Full();
    context_.transport.SendStatus(id, *full);
  }
}

void StatusPublisher::TellEveryoneNow() {
  TellEveryone();
  context_.transport.Flush();
}

}  // namespace jangada::server
