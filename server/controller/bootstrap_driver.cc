// BootstrapDriver: asks the seed nodes round after round on an executor, until Bootstrap decides,
// and stores the decision before anybody acts on it.

#include <algorithm>
#include <set>
#include <utility>

#include "base/log.h"
#include "base/log_rate_limiter.h"
#include "server/cluster/fields.h"
#include "server/controller/bootstrap.h"
#include "server/controller/controller_client.h"

namespace jangada::server {
namespace {

constexpr int64_t kFirstRegisterPatienceUs = 5'000'000;

}  // namespace

struct BootstrapDriver::Impl : std::enable_shared_from_this<BootstrapDriver::Impl> {
  Impl(Executor& executor, Transport& transport, IdentityStore& store, NodeIdentity self,
       const std::vector<SeedNode>& seed_nodes, std::function<void(const SeedNode&)> on_member,
       AdmissionPolicy policy)
      : executor(executor),
        transport(transport),
        store(store),
        identity(self),
        seed_disks(std::move(self), seed_nodes, policy),
        on_member(std::move(on_member)) {
    for (const SeedNode& peer : seed_disks.Peers()) peers.insert(peer.node);
  }

  // Constant after construction.
  Executor& executor;
  Transport& transport;
  IdentityStore& store;

  // Owned by the executor.
  NodeIdentity identity;
  Bootstrap seed_disks;
  std::set<NodeId> peers;  // whom to ask
  const std::function<void(const SeedNode&)> on_member;
  const PeerLevels* levels = nullptr;
  int64_t listens_until_us = 0;
  Callback<Result<NodeIdentity>> done;
  uint64_t round = 0;
  int64_t round_us = kFirstRoundUs;
  size_t unanswered = 0;
  bool decided_round = false;
  std::map<NodeId, ProbeAnswer> answers;
  Executor::TimerId timer = 0;
  LogRateLimiter waits;
  std::shared_ptr<ControllerClient> router;  // to register when joining
  bool joining = false;
  size_t open_requests = 0;  // for admission
  int64_t asks_from_us = 0;
  bool finished = false;

  void StartRound();
  void OnReply(uint64_t of_round, NodeId from, const Result<Bytes>& reply);
  void LearnMembers(const ProbeAnswer& answer);
  void OnRoundTimer();
  void DecideRound();
  void LogWait(const std::string& why);
  void AskForAdmission();
  void OnAdmissionReply(const Result<Bytes>& reply);
  void Finish(Result<NodeIdentity> result);
  void FinishFound(BootstrapStart found);
  void Register(const BootstrapJoin& join);
  void SaveCluster(const Uuid& cluster_id);
};

void BootstrapDriver::Impl::StartRound() {
  ++round;
  answers.clear();
  decided_round = false;
  unanswered = peers.size();
  if (unanswered == 0) {
    DecideRound();
  } else {
    const Bytes question = EncodeProbeQuestion(seed_disks.Question());
    for (const NodeId peer : peers) {
      transport.Call(peer, {kBootstrapProbe, question}, kLongestRoundUs,
                     [weak = weak_from_this(), &executor = executor, of_round = round,
                      from = peer](Result<Bytes> reply) {
                       executor.Post([weak, of_round, from, reply = std::move(reply)] {
                         if (auto self = weak.lock()) self->OnReply(of_round, from, reply);
                       });
                     });
    }
  }
  if (finished) return;
  timer = executor.After(round_us, [weak = weak_from_this()] {
    if (auto self = weak.lock()) self->OnRoundTimer();
  });
}

void BootstrapDriver::Impl::OnReply(uint64_t of_round, NodeId from, const Result<Bytes>& reply) {
  if (finished || of_round != round || decided_round) return;
  if (reply.ok()) {
    Result<ProbeAnswer> answer = DecodeProbeAnswer(reply->view());
    if (answer.ok()) {
      LearnMembers(*answer);
      if (levels != nullptr)
        answer->program_level = std::max(levels->Get(from), kFloorFeatureLevel);
      answers[from] = *std::move(answer);
    } else {
      log::Warn("bootstrap answer refused from={} error=\"{}\"", from.value(),
                answer.error().message);
    }
  }
  if (--unanswered == 0) DecideRound();
}

/// The controller's leader, at whom this node must register, may be none of the seed nodes.
void BootstrapDriver::Impl::LearnMembers(const ProbeAnswer& answer) {
  if (answer.metadata_version == 0) return;
  for (const SeedNode& member : answer.seed_nodes) {
    if (member.node == identity.node || !peers.insert(member.node).second) continue;
    if (on_member) on_member(member);
  }
}

void BootstrapDriver::Impl::OnRoundTimer() {
  if (finished) return;
  round_us = std::min(2 * round_us, decided_round ? std::max(round_us, kRoundUs) : kLongestRoundUs);
  if (!decided_round) DecideRound();
  if (!finished) StartRound();
}

void BootstrapDriver::Impl::DecideRound() {
  decided_round = true;
  if (joining) return;
  const bool alone = seed_disks.Peers().empty() && answers.empty();
  if (alone && peers.empty() && executor.NowUs() < listens_until_us) return;
  BootstrapDecision decision =
      alone && !peers.empty()
          ? BootstrapWait{"node " + std::to_string(peers.begin()->value()) +
                          " belongs to a cluster and has called this node, but does not answer"}
          : seed_disks.DecideRound(answers);
  if (const auto* wait = std::get_if<BootstrapWait>(&decision)) return LogWait(wait->why);
  if (std::holds_alternative<BootstrapAsk>(decision)) return AskForAdmission();
  if (auto* refuse = std::get_if<BootstrapRefuse>(&decision)) return Finish(refuse->error);
  if (auto* join = std::get_if<BootstrapJoin>(&decision)) return Register(*join);
  FinishFound(std::get<BootstrapStart>(std::move(decision)));
}

void BootstrapDriver::Impl::LogWait(const std::string& why) {
  const uint64_t times = waits.Note(why, executor.NowUs());
  if (times == 0) return;
  log::Info("waiting to bootstrap or join a cluster node={} reason=\"{}\" times={}",
            identity.node.value(), why, times);
}

/// Whichever of the members leads the controller takes it up.
void BootstrapDriver::Impl::AskForAdmission() {
  if (open_requests > 0 || executor.NowUs() < asks_from_us) return;
  for (const auto& [node, answer] : answers) {
    if (answer.metadata_version == 0) continue;
    ++open_requests;
    transport.Call(node, {kAdmissionRequest, fields::Encode(identity.disk_id)}, kAdmissionTimeoutUs,
                   [weak = weak_from_this(), &executor = executor](Result<Bytes> reply) {
                     executor.Post([weak, reply = std::move(reply)] {
                       if (auto self = weak.lock()) self->OnAdmissionReply(reply);
                     });
                   });
  }
}

void BootstrapDriver::Impl::OnAdmissionReply(const Result<Bytes>& reply) {
  --open_requests;
  asks_from_us = executor.NowUs() + kAskEveryUs;
  if (finished || reply.ok() || reply.error().code == ErrorCode::kNotLeader) return;
  LogWait(reply.error().message);
}

/// Stored before anything is sent in group 0's name: from here on this node is no empty one.
void BootstrapDriver::Impl::FinishFound(BootstrapStart found) {
  if (const Status saved = store.SaveBootstrap(found.seed_nodes, found.feature_level);
      !saved.ok()) {
    return Finish(saved.error());
  }
  identity.seed_disks = std::move(found.seed_nodes);
  identity.feature_level = found.feature_level;
  log::Info("bootstrapping a cluster node={} seed_nodes={}", identity.node.value(),
            identity.seed_disks.size());
  if (found.cluster_id.IsZero()) return Finish(identity);
  SaveCluster(found.cluster_id);
}

/// The answers may be stale; the controller's log is not. Only a disk that it took for this node's
/// may answer to the node's name in any group. Where it listens, the node says when it runs.
void BootstrapDriver::Impl::Register(const BootstrapJoin& join) {
  joining = true;
  router = std::make_shared<ControllerClient>(
      identity.node, std::vector<NodeId>(peers.begin(), peers.end()), executor, transport);
  NodeInfo self;
  self.id = identity.node;
  self.disk_id = identity.disk_id;
  router->Submit(request::RegisterNode{{}, self}, kFirstRegisterPatienceUs,
                 [weak = weak_from_this(), join](const request::Answer& answer) {
                   auto self = weak.lock();
                   if (!self || self->finished) return;
                   if (!answer.error) return self->SaveCluster(join.cluster_id);
                   if (*answer.error == ErrorCode::kPermissionDenied && self->seed_disks.MayEnd()) {
                     return self->Finish(Error{*answer.error, answer.message});
                   }
                   log::Info("waiting to register node={} reason=\"{}\"",
                             self->identity.node.value(), answer.message);
                   self->joining = false;  // the next round asks again
                 });
}

void BootstrapDriver::Impl::SaveCluster(const Uuid& cluster_id) {
  if (const Status saved = store.SaveCluster(cluster_id); !saved.ok()) {
    return Finish(saved.error());
  }
  identity.cluster_id = cluster_id;
  log::Info("joining cluster node={} cluster={}", identity.node.value(), cluster_id.ToString());
  Finish(identity);
}

void BootstrapDriver::Impl::Finish(Result<NodeIdentity> result) {
  finished = true;
  executor.Cancel(timer);
  done(std::move(result));
}

BootstrapDriver::BootstrapDriver(Executor& executor, Transport& transport, IdentityStore& store,
                                 NodeIdentity self, std::vector<SeedNode> seed_nodes,
                                 std::function<void(const SeedNode&)> on_member,
                                 AdmissionPolicy policy)
    : impl_(std::make_shared<Impl>(executor, transport, store, std::move(self), seed_nodes,
                                   std::move(on_member), policy)) {}

BootstrapDriver::~BootstrapDriver() {
  if (impl_->finished) return;
  impl_->finished = true;
  if (impl_->router) impl_->router->Stop();
  impl_->executor.Cancel(impl_->timer);
}

void BootstrapDriver::SetPeerLevels(const PeerLevels& levels) { impl_->levels = &levels; }

void BootstrapDriver::Start(int64_t listen_us, Callback<Result<NodeIdentity>> done) {
  impl_->done = std::move(done);
  impl_->listens_until_us = impl_->executor.NowUs() + listen_us;
  impl_->StartRound();
}

void BootstrapDriver::OnCaller(NodeId node) {
  if (!impl_->finished) impl_->peers.insert(node);
}

}  // namespace jangada::server
