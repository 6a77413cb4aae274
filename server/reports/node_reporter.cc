#include "server/reports/node_reporter.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/utf8.h"
#include "server/broker/broker.h"
#include "server/cluster/cluster_clock.h"
#include "server/diagnosis/diagnose.h"
#include "server/diagnosis/partition_classes.h"
#include "server/diagnosis/trends.h"

namespace jangada::server {
namespace {

using Member = v1::NodeReport::Member;

/// As for /healthz.
constexpr int64_t kHungMs = 5'000;
/// A node counts as live for this long after its last status.
constexpr int64_t kLivenessMs = 3'000;
constexpr int64_t kSyncWindowMs = 10'000;
/// A disk is slow where at least kFewestSyncs syncs of the window took this long on average.
constexpr uint64_t kSlowSyncUs = 250'000;
constexpr uint64_t kFewestSyncs = 3;
/// Each of the three connections to a peer, four times within the window.
constexpr uint64_t kTooManyConnections = 12;
/// Unasked, a node looks at about this many partitions a second: a larger cluster less often.
constexpr size_t kPartitionsPerSecond = 250;
constexpr size_t kMostSecondsBetweenLooks = 10;

/// What the walk over all partitions finds of each node.
struct Placement {
  std::map<NodeId, int32_t> preferred_leaders;
  std::set<NodeId> lagging;
};

Placement AddPartitions(const Broker& broker, const ClusterMetadata& metadata,
                        const std::map<NodeId, NodeView>& nodes, v1::NodeReport& report) {
  std::map<GroupId, std::vector<int32_t>> damaged;
  for (const auto& [id, node] : nodes) {
    for (const GroupId group : node.condition.repairing) damaged[group].push_back(id.value());
  }
  Placement placement;
  diagnosis::PartitionClasses classes(report);
  for (const auto& [name, topic] : metadata.topics) {
    TopicPartition where{.topic = name};
    for (const PartitionInfo& partition : topic->partitions) {
      diagnosis::PartitionClasses::State state{
          .replication_factor = ReplicationFactorOf(*topic, partition),
          .moving = !partition.leaving.empty()};
      state.replicas.reserve(partition.replicas.size());
      for (const NodeId node : partition.replicas) state.replicas.push_back(node.value());
      where.partition = partition.partition;
      if (const std::optional<KnownLeader> leader = broker.KnownLeaderOf(where)) {
        state.leader = leader->node.value();
        for (const NodeId node : leader->lagging) state.lagging.push_back(node.value());
        // Else the time of a copy would count as that of a lag once the move ends.
        if (!state.moving) placement.lagging.insert(leader->lagging.begin(), leader->lagging.end());
      }
      if (damaged.contains(partition.group)) state.damaged = damaged.at(partition.group);
      if (topic->kind == TopicKind::kRecords && !partition.replicas.empty()) {
        ++placement.preferred_leaders[partition.replicas.front()];
      }
      classes.Add(name, std::move(state));
    }
  }
  return placement;
}

void AddSelfReport(const SelfReport& self, v1::NodeReport& report) {
  for (const troubles::Report& trouble : self.troubles) {
    v1::NodeReport::Trouble& out = *report.add_troubles();
    out.set_kind(trouble.kind);
    out.set_severity(static_cast<v1::Cause::Severity>(trouble.severity));
    out.set_what(ToUtf8(trouble.what));
    out.set_impact(ToUtf8(trouble.impact));
    out.set_next(ToUtf8(trouble.next));
    out.set_for_ms(trouble.for_ms);
  }
  for (const SelfReport::Listener& listener : self.listeners) {
    v1::NodeReport::Listener& out = *report.add_listeners();
    out.set_name(listener.name);
    out.set_protocol(static_cast<v1::NodeReport::Listener::Protocol>(listener.protocol));
    out.set_address(listener.address);
    out.set_tls(listener.tls);
    out.set_external(listener.external);
    out.set_local(listener.local);
  }
  report.mutable_shared_options()->insert(self.shared_options.begin(), self.shared_options.end());
  report.set_last_end(ToUtf8(self.last_end));
  report.set_is_only_seed_node(self.is_only_seed_node);
}

}  // namespace

struct NodeReporter::Impl {
  Impl(const Broker& its_broker, std::unique_ptr<NodeSampler> its_sampler)
      : broker(its_broker), sampler(std::move(its_sampler)) {}

  void ObserveVitals(int64_t now_ms);

  // REQUIRES: `mutex` is held.
  v1::NodeReport Look(const NodeSampler::Sample& sample);
  void AddMembers(const ClusterMetadata& metadata, const NodeSampler::Sample& sample,
                  v1::NodeReport& report);
  Member& AddMember(NodeId id, const NodeSampler::Sample& sample, v1::NodeReport& report) const;
  void NoteHearing(bool heard, int64_t unnoticed_ms, Member& member);
  void AddCondition(const NodeView& node, Member& member);
  void AddClusterAges(v1::NodeReport& report);
  void AddOwnState(const NodeSampler::Sample& sample, v1::NodeReport& report);
  void AddDamage(const ClusterMetadata& metadata, const NodeSampler::Sample& sample,
                 v1::NodeReport& report);

  const Broker& broker;
  const std::unique_ptr<NodeSampler> sampler;
  VitalSigns vitals;

  std::mutex mutex;
  // Under `mutex`. Times are uptimes.
  diagnosis::Onsets onsets;
  diagnosis::CounterWindow syncs{kSyncWindowMs};
  diagnosis::CounterWindow sync_us{kSyncWindowMs};
  std::map<NodeId, diagnosis::CounterWindow> connections;
  std::set<NodeId> empty_disks;
  std::set<NodeId> ever_heard;
  std::vector<NodeId> live;  // at the last Observe
  uint64_t repairs = 0;      // of whole replicas
  uint64_t repaired_entries = 0;
  int64_t repaired_at_ms = 0;
  int64_t observed_at_ms = 0;
  size_t looks_skipped = 0;
};

void NodeReporter::Impl::ObserveVitals(int64_t now_ms) {
  std::set<NodeId> heard;
  for (const auto& [id, node] : broker.Nodes()) {
    if (node.live && id != broker.self()) heard.insert(id);
  }
  std::map<NodeId, std::string> racks;
  const ClusterMetadataPtr metadata = broker.metadata();
  for (const auto& [id, node] : metadata->nodes) racks[id] = node.rack;
  const EchoPlan::Peers peers = EchoPlan::Arrange(broker.self(), std::move(racks), heard);
  for (const VitalSigns::Echo& echo : vitals.Observe(now_ms, sampler->CountVitals(), peers)) {
    sampler->SendEcho(echo, [this, echo](int64_t at_ms, int64_t round_trip_us) {
      vitals.OnEcho(at_ms, echo, round_trip_us);
    });
  }
}

v1::NodeReport NodeReporter::Impl::Look(const NodeSampler::Sample& sample) {
  onsets.BeginLook(sample.uptime_ms);
  looks_skipped = 0;
  v1::NodeReport report;
  report.set_node_id(broker.self().value());
  report.set_controller(broker.LiveController().value_or(NodeId()).value());
  const ClusterMetadataPtr metadata = broker.metadata();
  if (metadata->nodes.contains(broker.self())) {
    report.set_cluster_id(metadata->cluster_id.ToString());
    AddMembers(*metadata, sample, report);
  } else {
    // Without metadata, nodes send each other no status: a connection is the only sign of life.
    AddMember(broker.self(), sample, report);
    for (const auto& [id, peer] : sample.peers) {
      if (id != broker.self()) NoteHearing(peer.connected, 0, AddMember(id, sample, report));
    }
  }
  AddClusterAges(report);
  AddOwnState(sample, report);
  AddDamage(*metadata, sample, report);
  AddSelfReport(sample.self, report);
  vitals.AddTo(report);
  return report;
}

void NodeReporter::Impl::AddMembers(const ClusterMetadata& metadata,
                                    const NodeSampler::Sample& sample, v1::NodeReport& report) {
  const std::map<NodeId, NodeView> nodes = broker.Nodes();
  Placement placement = AddPartitions(broker, metadata, nodes, report);
  for (const auto& [id, info] : metadata.nodes) {
    Member& member = AddMember(id, sample, report);
    const auto age = [&](const char* condition) { return onsets.Age(condition, member.node_id()); };
    if (info.grpc.port != 0) member.set_grpc_address(info.grpc.ToString());
    member.set_rack(ToUtf8(info.rack));
    member.set_preferred_leaders(placement.preferred_leaders[id]);
    if (info.disk_id.IsZero()) member.set_unregistered_for_ms(age("unregistered"));
    if (info.removing) member.set_removing_for_ms(age("removing"));
    if (empty_disks.contains(id)) member.set_empty_disk_for_ms(age("empty disk"));
    if (placement.lagging.contains(id)) member.set_lagging_for_ms(age("lagging"));
    if (connections.contains(id) && connections.at(id).Increase() >= kTooManyConnections) {
      member.set_reconnecting_for_ms(age("reconnecting"));
    }
    // A node whose machine refuses connections is forgotten at once; a silent one stays known.
    const bool known = nodes.contains(id);
    const bool heard = known && nodes.at(id).live;
    NoteHearing(heard || id == broker.self(), known ? kLivenessMs : 0, member);
    if (heard) AddCondition(nodes.at(id), member);
  }
  for (const NodeId voter : broker.ControllerVoters()) report.add_controller_voters(voter.value());
  if (const auto own = nodes.find(broker.self()); own != nodes.end()) {
    const uint64_t ended = own->second.condition.repaired;
    if (std::exchange(repairs, ended) != ended) repaired_at_ms = sample.uptime_ms;
  }
}

Member& NodeReporter::Impl::AddMember(NodeId id, const NodeSampler::Sample& sample,
                                      v1::NodeReport& report) const {
  Member& member = *report.add_members();
  member.set_node_id(id.value());
  member.set_connected(id == broker.self() ||
                       (sample.peers.contains(id) && sample.peers.at(id).connected));
  return member;
}

void NodeReporter::Impl::NoteHearing(bool heard, int64_t unnoticed_ms, Member& member) {
  const NodeId id(member.node_id());
  if (heard) {
    ever_heard.insert(id);
    return;
  }
  member.set_unheard_for_ms(onsets.Age("unheard", id.value(), unnoticed_ms));
  member.set_never_heard(!ever_heard.contains(id));
}

void NodeReporter::Impl::AddCondition(const NodeView& node, Member& member) {
  const auto age = [&](const char* condition) { return onsets.Age(condition, member.node_id()); };
  const NodeCondition& told = node.condition;
  member.set_disk_free_bytes(told.disk_free_bytes);
  member.set_clock_ahead_ms(node.clock_ahead_ms);
  if (told.draining) member.set_stopping_for_ms(age("stopping"));
  if (told.bad_link) member.set_bad_link_for_ms(age("bad link"));
  if (!told.accepts_produce) member.set_disk_full_for_ms(age("disk full"));
  if (told.disk_stalled_ms > 0) member.set_disk_hung_for_ms(told.disk_stalled_ms);
  if (!told.repairing.empty()) member.set_repairing_for_ms(age("repairing"));
  if (ClusterClock::IsFar(node.clock_ahead_ms)) member.set_clock_wrong_for_ms(age("clock"));
}

void NodeReporter::Impl::AddClusterAges(v1::NodeReport& report) {
  if (report.controller() == 0) report.set_no_controller_for_ms(onsets.Age("no controller"));
  if (diagnosis::CountPartitions(report).without_leader() > 0) {
    report.set_leaderless_for_ms(onsets.Age("leaderless"));
  }
  for (const v1::NodeReport::PartitionClass& partitions : report.partitions()) {
    if (partitions.moving()) report.set_moving_for_ms(onsets.Age("moving"));
    if (partitions.replicas_size() < partitions.replication_factor()) {
      report.set_too_few_nodes_for_ms(onsets.Age("too few nodes"));
    }
  }
  // A cluster without topics finalizes its upgrade by itself.
  if (report.partitions().empty()) return;
  if (const UpgradeView upgrade = broker.Upgrade(); upgrade.next != 0) {
    report.set_upgrade_for_ms(onsets.Age("upgrade"));
    report.set_upgrade_hindrance(upgrade.hindrance);
  }
}

void NodeReporter::Impl::AddOwnState(const NodeSampler::Sample& sample, v1::NodeReport& report) {
  const int64_t now_ms = sample.uptime_ms;
  report.set_uptime_ms(now_ms);
  report.set_bootstrapping(sample.bootstrapping);
  report.set_restarted(sample.restarted);
  if (now_ms - observed_at_ms > kHungMs) report.set_thread_hung_for_ms(now_ms - observed_at_ms);
  if (sample.disk_low) report.set_disk_low_for_ms(onsets.Age("disk low"));
  if (sample.certificate_left_ms) report.set_certificate_left_ms(*sample.certificate_left_ms);
  if (sample.tls_files_refused) report.set_tls_files_refused_for_ms(onsets.Age("TLS files"));
  if (syncs.Increase() < kFewestSyncs) return;
  const uint64_t mean_us = sync_us.Increase() / syncs.Increase();
  report.set_sync_ms(static_cast<int64_t>(mean_us / 1000));
  if (mean_us >= kSlowSyncUs) report.set_disk_slow_for_ms(onsets.Age("disk slow"));
}

void NodeReporter::Impl::AddDamage(const ClusterMetadata& metadata,
                                   const NodeSampler::Sample& sample, v1::NodeReport& report) {
  if (std::exchange(repaired_entries, sample.repaired_entries) != sample.repaired_entries)
    repaired_at_ms = sample.uptime_ms;
  if (repairs + repaired_entries > 0) report.set_repaired_ago_ms(sample.uptime_ms - repaired_at_ms);
  report.set_scrubbed_at_ms(sample.scrubbed_at_ms);
  report.set_repaired_entries(repaired_entries);
  report.set_erased_before_ms(sample.erase.erased_before_ms);
  if (sample.erase.is_overdue) report.set_erasure_overdue_for_ms(onsets.Age("erasure overdue"));
  report.set_erasure_error(sample.erase.error);
  for (const std::string& path : sample.erase.damaged_stores) report.add_damaged_stores(path);
  report.set_damaged_store_bytes(sample.damaged_store_bytes);
  report.set_waiting_entries(sample.waiting_entries);
  if (sample.waiting_entries > 0) report.set_entries_damaged_for_ms(onsets.Age("entries damaged"));
  if (!sample.losses.empty()) report.set_entries_lost_for_ms(onsets.Age("entries lost"));
  for (const NodeSampler::Loss& loss : sample.losses) {
    const auto topic = metadata.FindTopicOfGroup(loss.group);
    if (topic == nullptr && loss.group != kControllerGroup) continue;  // it is being erased
    if (topic != nullptr && topic->deleted_at_ms) continue;
    v1::NodeReport::Loss& out = *report.add_losses();
    if (topic != nullptr) {
      out.set_topic(topic->name);
      out.set_partition(metadata.FindGroup(loss.group)->partition);
    }
    out.set_first_offset(loss.base_offset);
    out.set_last_offset(loss.end_offset - 1);
    out.set_records(loss.records);
  }
}

NodeReporter::NodeReporter(const Broker& broker, std::unique_ptr<NodeSampler> sampler)
    : impl_(std::make_unique<Impl>(broker, std::move(sampler))) {}

NodeReporter::~NodeReporter() = default;

void NodeReporter::Observe(std::set<NodeId> empty_disks) {
  Impl& state = *impl_;
  const std::lock_guard lock(state.mutex);
  const NodeSampler::Sample sample = state.sampler->Take();
  state.observed_at_ms = sample.uptime_ms;
  state.ObserveVitals(sample.uptime_ms);
  state.empty_disks = std::move(empty_disks);
  state.syncs.Add(sample.uptime_ms, sample.syncs);
  state.sync_us.Add(sample.uptime_ms, sample.sync_us);
  std::erase_if(state.connections,
                [&sample](const auto& peer) { return !sample.peers.contains(peer.first); });
  for (const auto& [id, peer] : sample.peers) {
    state.connections.try_emplace(id, diagnosis::kReconnectWindowMs)
        .first->second.Add(sample.uptime_ms, peer.connections);
  }
  const std::vector<NodeId> live = state.broker.LiveNodes();
  const bool nodes_changed = std::exchange(state.live, live) != live;
  const size_t every = std::min(state.broker.metadata()->partitions.live / kPartitionsPerSecond,
                                kMostSecondsBetweenLooks);
  if (nodes_changed || ++state.looks_skipped >= every) state.Look(sample);
}

v1::NodeReport NodeReporter::Report() {
  const std::lock_guard lock(impl_->mutex);
  return impl_->Look(impl_->sampler->Take());
}

NodeReporter::Counts NodeReporter::CountPartitions() {
  const v1::PartitionCounts counts = diagnosis::CountPartitions(Report());
  return {.without_leader = counts.without_leader(),
          .read_only = counts.read_only(),
          .short_of_replicas = counts.short_of_replicas(),
          .at_risk = counts.at_risk(),
          .moving = counts.moving()};
}

const NodeSampler& NodeReporter::sampler() const { return *impl_->sampler; }

}  // namespace jangada::server
