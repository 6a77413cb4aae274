#include "server/node/peers/peer_dispatcher.h"

#include <utility>

#include "server/backup/local_backup.h"
#include "server/broker/partition_calls.h"
#include "server/controller/lost_disk.h"
#include "server/partition/producer_pressure.h"
#include "server/peer/echo.h"

namespace jangada::server {

PeerDispatcher::PeerDispatcher(const Config& config, const SavedIdentity& identity,
                               const MetadataCache& metadata, PartitionLeaders& leaders,
                               PeerLevels& peer_levels)
    : config_(config),
      identity_(identity),
      metadata_(metadata),
      leaders_(leaders),
      peer_levels_(peer_levels) {}

void PeerDispatcher::Attach(ReplicaManager& replicas, StatusPublisher& publisher,
                            LocalBroker& broker, CopyChecker& copy_checker, Hooks hooks) {
  replicas_ = &replicas;
  publisher_ = &publisher;
  broker_ = &broker;
  copy_checker_ = &copy_checker;
  hooks_ = std::move(hooks);
}

void PeerDispatcher::SetControllerServices(ControllerServices* controller_services) {
  controller_services_ = controller_services;
}

template <class Task>
void PeerDispatcher::WithControllerServices(Task task) {
  replicas_->controller_host().shard().Post([this, task = std::move(task)]() mutable {
    if (controller_services_ != nullptr) task(*controller_services_);
  });
}

ClusterMetadataPtr PeerDispatcher::KnownMetadata() const {
  ClusterMetadataPtr metadata = metadata_.Get();
  // The metadata may be of a past in which a peer had another disk.
  return metadata->version > 0 && metadata_.IsCurrent() ? metadata : nullptr;
}

Status PeerDispatcher::CheckPeer(const PeerIdentity& peer) {
  const ClusterMetadataPtr metadata = KnownMetadata();
  TRY(CheckDiskIsNotLost(*metadata_.Get(), peer.node, peer.disk_id));
  TRY(AdmitPeer(identity_.Get(), metadata.get(), peer));
  peer_levels_.Set(peer.node, peer.feature_level);
  return hooks_.check ? hooks_.check(peer) : Status();
}

void PeerDispatcher::OnPeerMessage(GroupId group, raft::Message message) {
  if (group == kControllerGroup) {
    WithControllerServices(
        [message = std::move(message)](ControllerServices& controller_services) mutable {
          controller_services.replica().Step(std::move(message));
        });
  } else {
    replicas_->Step(group, std::move(message));
  }
}

void PeerDispatcher::OnPeerMessages(std::vector<GroupMessage> messages) {
  std::vector<GroupMessage> for_partitions;
  for_partitions.reserve(messages.size());
  for (auto& [group, message] : messages) {
    if (group == kControllerGroup) {
      OnPeerMessage(group, std::move(message));
    } else {
      for_partitions.emplace_back(group, std::move(message));
    }
  }
  replicas_->StepAll(std::move(for_partitions));
}

void PeerDispatcher::OnPeerStatus(const NodeStatus& status) {
  leaders_.Learn(status);
  WithControllerServices([this, status](ControllerServices& controller_services) {
    const int64_t now_us = replicas_->controller_host().shard().NowUs();
    publisher_->OnStatus(status);
    publisher_->links().OnStatus(status, now_us);
    controller_services.liveness().OnStatus(status, now_us);
    hooks_.on_status(status);
  });
}

void PeerDispatcher::OnPeerHeartbeatBatch(NodeId from, HeartbeatBatch heartbeats) {
  replicas_->OnHeartbeatBatch(from, std::move(heartbeats));
}

void PeerDispatcher::OnPeerCall(NodeId from, PeerCall call, Callback<Result<Bytes>> reply) {
  if (call.method == kBootstrapProbe) {
    reply(AnswerBootstrapProbe(call));
    return;
  }
  if (call.method == kEchoMethod) return reply(std::move(call.payload));
  if (call.method == kProducerPressureMethod) {
    return reply(AnswerProducerPressure(replicas_->producer_budget(), from, call));
  }
  if (IsRepairCall(call)) return AnswerRepairCall(call, std::move(reply));
  if (IsCleaningCall(call)) return AnswerCleaningCall(call, std::move(reply));
  if (CopyChecker::IsCall(call)) return copy_checker_->Answer(call, std::move(reply));
  if (TransactionRouter::IsCall(call)) {
    return broker_->transactions().router().AnswerPeer(call, std::move(reply));
  }
  if (LocalQueues::IsCall(call)) return broker_->queues().AnswerPeer(call, std::move(reply));
  if (LocalBackup::IsCall(call)) return backup_->AnswerPeer(call, std::move(reply));
  if (peer_calls::IsOne(call)) return broker_->AnswerPeer(call, std::move(reply));
  replicas_->controller_host().shard().Post(
      [this, from, call = std::move(call), reply = std::move(reply)]() mutable {
        if (controller_services_ == nullptr) {
          reply(Error{ErrorCode::kUnavailable, "the node has not found its cluster yet"});
          return;
        }
        controller_services_->OnPeerCall(from, call, std::move(reply));
      });
}

void PeerDispatcher::WithReplica(GroupId group, Callback<Replica*> task) {
  if (group != kControllerGroup) {
    return replicas_->With(group, [task = std::move(task)](ReplicatedLog* hosted) mutable {
      task(hosted == nullptr ? nullptr : &hosted->replica());
    });
  }
  replicas_->controller_host().shard().Post([this, task = std::move(task)]() mutable {
    task(controller_services_ == nullptr ? nullptr : &controller_services_->replica());
  });
}

void PeerDispatcher::AnswerRepairCall(const PeerCall& call, Callback<Result<Bytes>> reply) {
  const Result<RepairRequest> request = DecodeRepairRequest(call);
  if (!request.ok()) return reply(request.error());
  WithReplica(
      request->group, [request = *request, reply = std::move(reply)](Replica* replica) mutable {
        if (replica == nullptr)
          return reply(Error{ErrorCode::kUnavailable, "the replica does not run here"});
        replica->Donate(request,
                        [reply = std::move(reply)](const Result<RepairAnswer>& answer) mutable {
                          if (!answer.ok()) return reply(answer.error());
                          reply(EncodeRepairAnswer(*answer));
                        });
      });
}

void PeerDispatcher::AnswerCleaningCall(const PeerCall& call, Callback<Result<Bytes>> reply) {
  const Result<GroupId> group = DecodeCleaningQuestion(call);
  if (!group.ok()) return reply(group.error());
  WithReplica(*group, [reply = std::move(reply)](Replica* replica) mutable {
    if (replica != nullptr) return reply(EncodeCleaningReport(replica->cleaning().report()));
    reply(Error{ErrorCode::kUnavailable, "the replica does not run here"});
  });
}

Result<Bytes> PeerDispatcher::AnswerBootstrapProbe(const PeerCall& call) const {
  TRY_ASSIGN(const ProbeQuestion question, DecodeProbeQuestion(call.payload.view()));
  const ClusterMetadataPtr metadata = KnownMetadata();
  return EncodeProbeAnswer(
      AnswerProbe(identity_.Get(), config_.cluster.seed_nodes, metadata.get(), question));
}

void PeerDispatcher::OnPeerUnreachable(NodeId peer, bool refused) {
  if (refused) leaders_.ForgetNode(peer);
  replicas_->OnPeerUnreachable(peer, refused);
  WithControllerServices([peer, refused](ControllerServices& controller_services) {
    controller_services.OnPeerUnreachable(peer, refused);
  });
}

void PeerDispatcher::OnPeerConnected(NodeId peer) {
  replicas_->controller_host().shard().Post([this, peer] { publisher_->TellAll(peer); });
}

void PeerDispatcher::OnForeignCaller(const PeerIdentity& caller,
                                     const std::string& registered_address) {
  // Nodes also try a member's former addresses, which may belong to another cluster by now.
  const Endpoint own = config_.peer.advertised.value_or(config_.peer.listen);
  if (!registered_address.empty() && registered_address != own.ToString()) return;
  replicas_->controller_host().shard().Post([this, caller] { hooks_.on_claim(caller); });
}

void PeerDispatcher::OnPeerAdmitted(const PeerIdentity& peer) {
  replicas_->controller_host().shard().Post([this, peer] {
    publisher_->OnPeerAdmitted(peer.node);
    hooks_.on_admitted(peer);
  });
}

}  // namespace jangada::server
