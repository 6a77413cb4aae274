#include "server/controller/admission.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"
#include "server/cluster/fields.h"
#include "server/controller/lost_disk.h"
#include "server/controller/nodes.h"
#include "server/controller/removal.h"

namespace jangada::server {
namespace {

constexpr const char* kSurveyMethod = "admission.survey";
constexpr int64_t kSurveyTimeoutUs = 2'000'000;
static_assert(kSurveyTimeoutUs < kAdmissionTimeoutUs, "the node is to learn what the survey found");

/// Collects groups from `missing` answers.
struct Gathering {
  size_t missing = 0;
  Callback<std::vector<GroupId>> done;
  std::vector<GroupId> groups = {};

  void Add(const std::vector<GroupId>& more) {
    groups.insert(groups.end(), more.begin(), more.end());
    if (--missing == 0) done(std::move(groups));
  }
};

/// A node that does not answer vouches for no group.
std::vector<GroupId> GroupsIn(const Result<Bytes>& reply) {
  if (!reply.ok()) return {};
  Result<std::vector<GroupId>> groups = fields::Decode<std::vector<GroupId>>(reply->view());
  return groups.ok() ? *std::move(groups) : std::vector<GroupId>();
}

Error CannotCommit(const ClusterMetadata& metadata, GroupId group, NodeId node) {
  const auto topic = metadata.FindTopicOfGroup(group);
  return NotNow("partition " + topic->name + "/" +
                std::to_string(metadata.FindGroup(group)->partition) +
                " cannot commit without the old disk of " + Name(node) +
                " now: start its other replicas, or see `jangada status`");
}

}  // namespace

NodeAdmission::NodeAdmission(Context context)
    : context_(std::move(context)), started_us_(context_.executor.NowUs()) {}

void NodeAdmission::OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply) {
  if (call.method == kSurveyMethod) {
    const Result<NodeId> lost = fields::Decode<NodeId>(call.payload.view());
    if (!lost.ok()) return reply(lost.error());
    return SurveyHere(*lost, [reply = std::move(reply)](const Groups& groups) mutable {
      reply(fields::Encode(groups));
    });
  }
  if (call.method != kAdmissionRequest) {
    return reply(Error{ErrorCode::kUnsupportedVersion,
                       "this node knows no call '" + call.method + "': run one version on all"});
  }
  const Result<Uuid> disk = fields::Decode<Uuid>(call.payload.view());
  if (!disk.ok()) return reply(disk.error());
  if (stopped_ || !context_.group.IsReadyLeader()) {
    return reply(Error{ErrorCode::kNotLeader, "this node does not lead the controller"});
  }
  if (!under_way_.insert(from).second) return reply(NotNow("its last request is still open"));
  OnRequest(
      from, *disk,
      [weak = weak_from_this(), from, reply = std::move(reply)](const Status& status) mutable {
        if (const auto self = weak.lock()) self->under_way_.erase(from);
        reply(status.ok() ? Result<Bytes>(Bytes()) : Result<Bytes>(status.error()));
      });
}

// ---- the controller's leader ----

void NodeAdmission::OnRequest(NodeId node, const Uuid& disk, Callback<Status> done) {
  const ClusterMetadataPtr metadata = context_.metadata();
  const NodeInfo* known = metadata->FindNode(node);
  if (known == nullptr) {
    if (!context_.policy.admits_new_nodes) {
      return done(NotNow("cluster.admit_new_nodes is off on " + Name(context_.self) +
                         ": run `jangada node add " + std::to_string(node.value()) + "`"));
    }
    log::Info("admitting a new node node={}", node.value());
    return Propose(record::AdmitNode{node}, std::move(done));
  }
  if (known->disk_id.IsZero() || known->disk_id == disk || known->removing) return done({});
  if (const Status may = CheckReplacement(node); !may.ok()) return done(may);
  SurveyCluster(node, [weak = weak_from_this(), surveyed = *known,
                       done = std::move(done)](const std::set<GroupId>& able) mutable {
    if (const auto self = weak.lock()) self->Replace(surveyed, able, std::move(done));
  });
}

/// What can be said without asking the leaders of the partitions.
Status NodeAdmission::CheckReplacement(NodeId node) const {
  const ClusterMetadataPtr metadata = context_.metadata();
  const int64_t now_us = context_.executor.NowUs();
  if (!context_.policy.replaces_lost_disks) {
    return NotNow("cluster.replace_lost_disks is off on " + Name(context_.self) +
                  ": if the data is lost, run `jangada node remove " +
                  std::to_string(node.value()) + "`");
  }
  if (now_us - started_us_ <= Liveness::kWindowUs || context_.liveness.IsLive(node, now_us)) {
    return NotNow("another process may still run as " + Name(node) + ", with the old disk");
  }
  const raft::RaftStatus status = context_.group.status();
  if (!CanCommitWithout(node, context_.self, status, [this](NodeId id) { return IsSteady(id); })) {
    return NotNow("the controller cannot commit without the old disk of " + Name(node) +
                  " now: start the other nodes, or see `jangada status`");
  }
  const std::vector<NodeId> live = context_.liveness.LiveNodes(now_us);
  const std::vector<Candidate> candidates = Candidates(*metadata, live);
  const RemovalView view{.metadata = *metadata,
                         .candidates = candidates,
                         .live = live,
                         .controller_voters = status.membership.membership.voters,
                         .has_leader = [](GroupId) { return true; }};  // the survey shows it
  TRY(CheckRemoval(node, view));
  const std::vector<Uuid> in_the_way = TrashBlockingRemoval(node, view);
  if (in_the_way.empty()) return {};
  const std::string& name = metadata->trash.at(in_the_way.front())->name;
  return NotNow("the deleted topic '" + name + "' has no majority without the old disk of " +
                Name(node) + ": bring that disk back, or run `jangada topic purge " + name + "`");
}

void NodeAdmission::SurveyCluster(NodeId lost, Callback<std::set<GroupId>> done) {
  const std::vector<NodeId> live = context_.liveness.LiveNodes(context_.executor.NowUs());
  const auto gathering = std::make_shared<Gathering>();
  gathering->missing = live.size();
  gathering->done = [done = std::move(done)](const Groups& groups) mutable {
    done(std::set<GroupId>(groups.begin(), groups.end()));
  };
  for (const NodeId node : live) {
    if (node == context_.self) {
      SurveyHere(lost, [gathering](const Groups& groups) { gathering->Add(groups); });
      continue;
    }
    context_.transport.Call(
        node, {kSurveyMethod, fields::Encode(lost)}, kSurveyTimeoutUs,
        [gathering, &executor = context_.executor](const Result<Bytes>& reply) {
          executor.Post([gathering, groups = GroupsIn(reply)] { gathering->Add(groups); });
        });
  }
}

/// The survey took time, so everything is checked again, against the groups that there are now.
void NodeAdmission::Replace(const NodeInfo& node, const std::set<GroupId>& able,
                            Callback<Status> done) {
  if (stopped_) return done(Error{ErrorCode::kShuttingDown, "this node is being stopped"});
  if (const Status may = CheckReplacement(node.id); !may.ok()) return done(may);
  const ClusterMetadataPtr metadata = context_.metadata();
  for (const GroupId group : GroupsOf(*metadata, node.id)) {
    if (!able.contains(group)) return done(CannotCommit(*metadata, group, node.id));
  }
  log::Warn("replacing a lost disk node={} disk={}", node.id.value(), node.disk_id.ToString());
  Propose(record::RemoveNode{.node = node.id, .lost_disk = node.disk_id}, std::move(done));
}

/// Nobody waits for the record's outcome: the node's next probe shows it.
void NodeAdmission::Propose(record::Body body, Callback<Status> done) {
  Result<Bytes> command =
      record::EncodeFor(context_.metadata()->feature_level, {.body = std::move(body)});
  if (!command.ok()) return done(command.error());
  context_.group.Propose(*std::move(command), std::move(done));
}

// ---- any node ----

void NodeAdmission::SurveyHere(NodeId lost, Callback<Groups> done) {
  const Groups groups = GroupsOf(*context_.metadata(), lost);
  if (stopped_ || groups.empty()) return done({});
  const auto gathering = std::make_shared<Gathering>();
  gathering->missing = groups.size();
  gathering->done = std::move(done);
  for (const GroupId group : groups) {
    context_.replicas.QueryStatus(group, [weak = weak_from_this(), gathering, lost,
                                          group](const std::optional<raft::RaftStatus>& status) {
      const auto self = weak.lock();
      const auto steady = [&self](NodeId node) { return self->IsSteady(node); };
      const bool able =
          self && status && CanCommitWithout(lost, self->context_.self, *status, steady);
      gathering->Add(able ? Groups{group} : Groups());
    });
  }
}

/// A second node with an empty disk tells its status once, when it connects. That makes its id live
/// for one window, though the disk that the groups count is gone.
bool NodeAdmission::IsSteady(NodeId node) const {
  return context_.liveness.LiveForUs(node, context_.executor.NowUs()) > Liveness::kWindowUs;
}

}  // namespace jangada::server
