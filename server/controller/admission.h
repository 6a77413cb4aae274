// NodeAdmission: lets a node with an empty data folder in without an operator, where the options
// allow it. The node asks again and again (BootstrapDriver), and the controller's leader takes one
// step for each request, so a new leader just goes on.
//
// A new id is admitted as by `jangada node add`. A member's id is first removed with its old disk
// as by `jangada node remove`, once the leader of each of that disk's groups has said that the
// group commits without it (lost_disk.h). So the empty disk joins every group as a learner, and
// never votes in the name of the old one. Runs on group 0's shard.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "server/controller/bootstrap.h"
#include "server/controller/controller.h"
#include "server/controller/records.h"

namespace jangada::server {

class NodeAdmission : public std::enable_shared_from_this<NodeAdmission> {
 public:
  static constexpr const char* kCallPrefix = "admission.";

  struct Context {  // all outlive the admission
    NodeId self;
    AdmissionPolicy policy;
    Executor& executor;
    Transport& transport;
    const Liveness& liveness;
    ControllerGroup& group;
    LocalReplicas& replicas;
    std::function<ClusterMetadataPtr()> metadata;
  };

  explicit NodeAdmission(Context context);

  /// Peer calls whose method begins with kCallPrefix. The error says what the node waits for.
  void OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Nothing is proposed any more.
  void Stop() { stopped_ = true; }

 private:
  using Groups = std::vector<GroupId>;

  // At the controller's leader.
  void OnRequest(NodeId node, const Uuid& disk, Callback<Status> done);
  Status CheckReplacement(NodeId node) const;
  void SurveyCluster(NodeId lost, Callback<std::set<GroupId>> done);
  void Replace(const NodeInfo& node, const std::set<GroupId>& able, Callback<Status> done);
  void Propose(record::Body body, Callback<Status> done);

  /// At any node: the groups that it leads, and that commit without `lost`.
  void SurveyHere(NodeId lost, Callback<Groups> done);
  bool IsSteady(NodeId node) const;

  const Context context_;
  const int64_t started_us_;
  std::set<NodeId> under_way_;  // nodes whose request is being worked on
  bool stopped_ = false;
};

}  // namespace jangada::server
