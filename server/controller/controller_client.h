// ControllerClient: the way of a request from any node to group 0's leader and its answer back.
// Tries again, here or elsewhere, while the request is surely not done and time is left; a request
// whose fate is unknown is sent again only if that changes nothing more. Runs on group 0's shard.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/ids.h"
#include "server/controller/controller_leader.h"
#include "server/controller/requests.h"
#include "server/replication/transport.h"

namespace jangada::server {

inline constexpr const char* kControllerRequestMethod = "controller.request";

class ControllerClient : public std::enable_shared_from_this<ControllerClient> {
 public:
  /// `first_peers`: whom to ask while neither a leader nor metadata is known. `check_may_wait`: see
  /// ControllerHost::CheckMayAwaitController; may be empty.
  ControllerClient(NodeId self, std::vector<NodeId> first_peers, Executor& executor,
                   Transport& transport, std::function<Status()> check_may_wait = {});

  /// This node has a replica of group 0 from now on; both outlive the client.
  void Attach(ControllerGroup& group, ControllerLeader& leader);
  /// The nodes of the cluster, to be asked one after the other when no leader is known.
  void SetNodes(const ClusterMetadata& metadata);

  /// `done` once: the leader's answer; at the deadline kUnavailable if the request is surely not
  /// done (kPermissionDenied if the others did not even let this node connect), else kTimeout;
  /// kShuttingDown after Stop. A registration also gets kPermissionDenied if most nodes did not
  /// let this one connect, whatever became of the attempts at the rest. Other requests end before
  /// their deadline if this node is cut off.
  void Submit(request::Request request, int64_t timeout_us, Callback<request::Answer> done);
  /// As Submit, for ControllerLeader::ReadBarrier.
  void ReadBarrier(int64_t timeout_us, Callback<request::Answer> done);
  void Stop();

  /// Further topics wait here: thousands in one request would outlast an attempt and be sent again.
  static constexpr size_t kMaxCreationsUnderWay = 64;

 private:
  struct Pending {
    std::optional<request::Request> request;  // nullopt: a read barrier
    int64_t deadline_us = 0;
    Callback<request::Answer> done;
    Executor::TimerId deadline_timer = 0;
    bool under_way = false;               // somebody may be acting on it
    bool unknown_before = false;          // the fate of an earlier attempt is unknown
    std::optional<Error> last_refusal;    // why it is not done yet
    std::map<NodeId, Error> shut_out_by;  // who refused the connection, and has not answered since
    bool queued = false;
    std::list<std::shared_ptr<Pending>>::iterator place;  // in queued_, or else in pending_
  };
  using PendingPtr = std::shared_ptr<Pending>;

  void Start(std::optional<request::Request> request, int64_t timeout_us,
             Callback<request::Answer> done);
  void StartQueued();
  void Try(const PendingPtr& asked);
  void Ask(const PendingPtr& asked, NodeId whom);
  void TryLater(const PendingPtr& asked);
  void OnReply(const PendingPtr& asked, NodeId from, const Result<Bytes>& reply);
  void OnAnswer(const PendingPtr& asked, request::Answer answer);
  void OnDeadline(const PendingPtr& asked);
  void Finish(const PendingPtr& asked, request::Answer answer);
  std::vector<NodeId> Peers() const;
  std::optional<NodeId> WhomToAsk();

  // Constant after construction (group, leader: after Attach).
  const NodeId self_;
  const std::vector<NodeId> first_peers_;
  Executor& executor_;
  Transport& transport_;
  const std::function<Status()> check_may_wait_;
  ControllerGroup* group_ = nullptr;
  ControllerLeader* leader_ = nullptr;

  // Owned by the executor.
  std::list<PendingPtr> pending_;
  std::list<PendingPtr> queued_;  // creations that were not tried yet
  size_t creations_ = 0;          // in pending_
  std::vector<NodeId> nodes_;     // of the metadata
  std::optional<NodeId> hint_;    // who was said to lead
  size_t turns_ = 0;              // of asking around
  bool stopped_ = false;
};

}  // namespace jangada::server
