#include "server/controller/controller.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <list>
#include <utility>

#include "base/log.h"
#include "server/controller/controller_client.h"
#include "server/controller/controller_leader.h"
#include "server/controller/placement.h"
#include "server/controller/upgrade.h"

namespace jangada::server {
namespace {

using request::Answer;

constexpr int64_t kWaitPollUs = 20'000;  // leaders' readiness is looked at this often
constexpr int64_t kRegisterPatienceUs = 10'000'000;
/// A node that the cluster has forgotten ends after this, once it has answered who removed it.
constexpr int64_t kForgottenGraceUs = 5'000'000;
constexpr int64_t kAskForgottenUs = 500'000;
/// The others don't even talk to a node that is forgotten: that is known after so long.
constexpr int64_t kForgottenPatienceUs = 2'000'000;
constexpr int64_t kRegisterAgainUs = 100'000;
constexpr int64_t kProducerIdsPerBlock = 1'000;

}  // namespace

struct Controller::Impl : std::enable_shared_from_this<Controller::Impl> {
  /// A done change that this node's metadata and leader table must show before it is answered.
  struct Waiting {
    uint64_t version = 0;
    int64_t deadline_us = 0;
    std::function<bool()> shows;  // beyond the version; empty: nothing
    Callback<bool> done;          // false: the deadline passed first
  };

  Impl(Options options, const Context& context)
      : options(std::move(options)),
        context(context),
        client(std::make_shared<ControllerClient>(this->options.self.id, this->options.first_peers,
                                                  context.executor, context.transport)),
        random(this->options.seed) {}

  // Constant after construction (group, machine, leader: after Start).
  const Options options;
  const Context context;
  const std::shared_ptr<ControllerClient> client;
  ControllerGroup* group = nullptr;
  std::unique_ptr<ControllerLeader> leader;

  // Owned by the executor.
  Random random;
  ClusterMetadataPtr metadata = std::make_shared<const ClusterMetadata>();
  std::list<Waiting> waiting;
  Executor::TimerId wait_timer = 0;
  Executor::TimerId maintenance_timer = 0;
  bool maintenance_posted = false;
  std::list<Callback<Result<ProducerIdentity>>> producers;  // waiting for a block of ids
  int64_t next_producer_id = 0;
  int64_t producer_ids_end = 0;
  bool block_asked = false;
  bool registered = false;
  uint64_t current_from = 0;  // the version that this node's registration is in
  std::atomic<bool> current = false;
  uint64_t replay_until = std::numeric_limits<uint64_t>::max();  // until Start: nothing is current
  bool asks_forgotten = false;  // whether it may end: removed, it holds nothing any more
  bool forgotten = false;       // it may, as far as was said last
  bool stopped = false;

  int64_t Now() const { return context.executor.NowUs(); }

  // what follows it
  void SubmitAndShow(request::Request request, int64_t timeout_us, std::function<bool()> shows,
                     const char* unfinished, Callback<Status> done);
  void WaitFor(Waiting wait);
  bool Shows(const Waiting& wait) const {
    return metadata->version >= wait.version && (!wait.shows || wait.shows());
  }
  void CheckWaiting();
  bool HasLeaders(const TopicInfo& topic) const;
  bool ShowsTopic(const std::string& name, const Uuid& id) const;

  void InitProducer(Callback<Result<ProducerIdentity>> done);
  void OnBlock(const Answer& answer);
  auto Registration() const {
    return request::RegisterNode::For(metadata->feature_level, options.self);
  }
  void Register();
  void RegisterIfOutdated();
  void NoteVersion();
  bool HoldsNothing() const;
  void EndIfForgotten();
  void EndForgotten();
  void PostMaintenance();
  void ArmMaintenance();
  void Stop();

  /// Runs `task(*this)` on the executor, unless the controller is gone.
  template <class F>
  void Post(F task) {
    context.executor.Post([weak = weak_from_this(), task = std::move(task)]() mutable {
      if (auto self = weak.lock()) task(*self);
    });
  }
  template <class F>
  Executor::TimerId After(int64_t delay_us, F task) {
    return context.executor.After(delay_us, [weak = weak_from_this(), task = std::move(task)] {
      auto self = weak.lock();
      if (self && !self->stopped) task(*self);
    });
  }
};

// ---- what follows it ----

/// Answers `done` when the change is visible here and `shows` says so too. The deadline is the
/// request's. `unfinished`: the sentence for a change that was made but did not show in time;
/// nullptr: that is success.
void Controller::Impl::SubmitAndShow(request::Request request, int64_t timeout_us,
                                     std::function<bool()> shows, const char* unfinished,
                                     Callback<Status> done) {
  const int64_t deadline_us = Now() + timeout_us;
  client->Submit(std::move(request), timeout_us,
                 [this, deadline_us, shows = std::move(shows), unfinished,
                  done = std::move(done)](Answer answer) mutable {
                   if (answer.error) return done(Error{*answer.error, std::move(answer.message)});
                   Waiting wait;
                   wait.version = answer.version;
                   wait.deadline_us = deadline_us;
                   wait.shows = std::move(shows);
                   wait.done = [unfinished, done = std::move(done)](bool shown) mutable {
                     if (shown || unfinished == nullptr) return done(Status());
                     done(Error{ErrorCode::kTimeout, unfinished});
                   };
                   WaitFor(std::move(wait));
                 });
}

void Controller::Impl::WaitFor(Waiting wait) {
  if (Shows(wait)) return wait.done(true);
  waiting.push_back(std::move(wait));
  if (wait_timer == 0) CheckWaiting();
}

void Controller::Impl::CheckWaiting() {
  std::list<std::pair<Callback<bool>, bool>> finished;  // called when the list is no longer walked
  for (auto it = waiting.begin(); it != waiting.end();) {
    const bool shown = Shows(*it);
    if (shown || Now() >= it->deadline_us) {
      finished.emplace_back(std::move(it->done), shown);
      it = waiting.erase(it);
    } else {
      ++it;
    }
  }
  if (!waiting.empty() && wait_timer == 0) {
    wait_timer = After(kWaitPollUs, [](Impl& self) {
      self.wait_timer = 0;
      self.CheckWaiting();
    });
  }
  for (auto& [done, shown] : finished) done(shown);
}

bool Controller::Impl::HasLeaders(const TopicInfo& topic) const {
  return std::all_of(topic.partitions.rbegin(), topic.partitions.rend(),  // the last are led last
                     [this](const auto& one) { return context.host.HasReadyLeader(one.group); });
}

/// All its partitions have leaders; or the topic is gone again, so that waiting is useless.
bool Controller::Impl::ShowsTopic(const std::string& name, const Uuid& id) const {
  const auto topic = metadata->FindTopic(name);
  return !topic || topic->id != id || HasLeaders(*topic);
}

// ---- producers ----

void Controller::Impl::InitProducer(Callback<Result<ProducerIdentity>> done) {
  if (next_producer_id < producer_ids_end) {
    return done(ProducerIdentity{next_producer_id++, 0});
  }
  producers.push_back(std::move(done));
  if (std::exchange(block_asked, true)) return;
  client->Submit(request::AllotProducerIds{{}, kProducerIdsPerBlock}, options.default_timeout_us,
                 [this](const Answer& answer) { OnBlock(answer); });
}

void Controller::Impl::OnBlock(const Answer& answer) {
  block_asked = false;
  std::list<Callback<Result<ProducerIdentity>>> waiters = std::exchange(producers, {});
  if (answer.error) {
    for (auto& done : waiters) done(Error{*answer.error, answer.message});
    return;
  }
  next_producer_id = answer.value;
  producer_ids_end = answer.value + kProducerIdsPerBlock;
  for (auto& done : waiters) InitProducer(std::move(done));
}

// ---- this node in the cluster ----

/// Until the cluster has it, or refuses it for good: that ends the process.
void Controller::Impl::Register() {
  client->Submit(Registration(), kRegisterPatienceUs, [this](const Answer& answer) {
    if (!answer.error) {
      registered = true;
      current_from = answer.version;
      RegisterIfOutdated();
      NoteVersion();
      log::Info("registered node={} disk={}", options.self.id.value(),
                options.self.disk_id.ToString());
      return;
    }
    if (*answer.error == ErrorCode::kPermissionDenied) {
      return context.host.OnRefused({*answer.error, answer.message});
    }
    if (*answer.error == ErrorCode::kShuttingDown) return;
    log::Info("still registering node={} reason=\"{}\"", options.self.id.value(), answer.message);
    // Submitted anew from a timer: a fate unknown at the end of patience must not
    // recurse.
    After(kRegisterAgainUs, [](Impl& self) { self.Register(); });
  });
}

/// A node that was removed, and added again before it noticed and ended, is waited for: nothing is
/// placed on it until it registers. Named Kafka listeners are registered once the level allows it.
void Controller::Impl::RegisterIfOutdated() {
  if (!registered || metadata->version < current_from) return;
  const NodeInfo* known = metadata->FindNode(options.self.id);
  if (known == nullptr) return;
  const bool same_listeners = known->kafka_listeners == Registration().node.kafka_listeners;
  if (!known->disk_id.IsZero() && (same_listeners || known->removing)) return;
  registered = false;
  Register();
}

/// A leader that had applied all that was committed before its term answered the registration. So
/// metadata of that version lacks nothing of what was decided before this node started.
void Controller::Impl::NoteVersion() {
  if (current || !registered || metadata->version < current_from) return;
  current = true;
  context.host.OnCurrent();
}

/// The last metadata that a removed node sees says so: it is not in it, or holds no partition.
bool Controller::Impl::HoldsNothing() const {
  const NodeId self = options.self.id;
  const NodeInfo* known = metadata->FindNode(self);
  if (known == nullptr) return registered && metadata->version >= current_from;
  return known->removing && known->disk_id == options.self.disk_id &&
         metadata->version >= replay_until && !HoldsPartitions(*metadata, self);
}

/// It may end when it is no member of group 0 any more, which its own log may never tell it. The
/// controller forgets it then and refuses to register it; before, group 0 may need its vote. It
/// ends when that is said a second time: meanwhile it may have been added again.
void Controller::Impl::EndIfForgotten() {
  if (asks_forgotten || !HoldsNothing()) return;
  asks_forgotten = true;
  client->Submit(Registration(), kForgottenPatienceUs, [this](const Answer& answer) {
    const bool before = std::exchange(forgotten, answer.error == ErrorCode::kPermissionDenied);
    if (forgotten && before) return EndForgotten();
    if (forgotten) CheckWaiting();
    After(forgotten ? kForgottenGraceUs : kAskForgottenUs, [](Impl& self) {
      self.asks_forgotten = false;
      self.EndIfForgotten();
    });
  });
}

void Controller::Impl::EndForgotten() {
  const std::string name = "node " + std::to_string(options.self.id.value());
  context.host.OnRefused(
      {ErrorCode::kPermissionDenied, name + " was removed from the cluster and holds nothing any "
                                            "more: its data_dir can be deleted"});
}

void Controller::Impl::PostMaintenance() {
  if (!leader || std::exchange(maintenance_posted, true)) return;
  Post([](Impl& self) {
    self.maintenance_posted = false;
    if (!self.stopped) self.leader->DoMaintenance(/*news=*/true);
  });
}

void Controller::Impl::ArmMaintenance() {
  maintenance_timer = After(options.maintenance_us, [](Impl& self) {
    self.leader->DoMaintenance(/*news=*/false);
    self.ArmMaintenance();
  });
}

void Controller::Impl::Stop() {
  if (std::exchange(stopped, true)) return;
  context.executor.Cancel(wait_timer);
  context.executor.Cancel(maintenance_timer);
  client->Stop();
  for (Waiting& wait : std::exchange(waiting, {})) wait.done(false);
}

// ---- the outside ----

Controller::Controller(Options options, const Context& context)
    : impl_(std::make_shared<Impl>(std::move(options), context)) {}

Controller::~Controller() { Stop(); }

void Controller::Start(ControllerGroup& group, ControllerMachine& machine) {
  impl_->group = &group;
  impl_->leader =
      std::make_unique<ControllerLeader>(impl_->options, impl_->context, group, machine);
  impl_->replay_until = group.status().last.index;
  impl_->client->Attach(group, *impl_->leader);
  impl_->ArmMaintenance();
  impl_->Register();
}

void Controller::Stop() { impl_->Stop(); }

void Controller::Submit(request::Request asked, Callback<Status> done) {
  impl_->Post([asked = std::move(asked), done = std::move(done)](Impl& self) mutable {
    const uint32_t level = request::LevelOf(asked);
    const auto nodes = KnownNodes(self.context.liveness, self.options.self.id, self.Now());
    if (self.group != nullptr && IsOlderThan(level, self.group->status().leader, nodes)) {
      return done(NeedsFeatureLevel(level, self.metadata->feature_level));
    }
    self.SubmitAndShow(std::move(asked), self.options.default_timeout_us, nullptr, nullptr,
                       std::move(done));
  });
}

void Controller::CreateTopic(server::CreateTopic create, Callback<Result<Uuid>> done) {
  impl_->Post([create = std::move(create), done = std::move(done)](Impl& self) mutable {
    const Uuid id = Uuid::Make(self.random);
    auto shows = [&self, id, name = create.name] { return self.ShowsTopic(name, id); };
    request::CreateTopic asked;
    asked.name = std::move(create.name);
    asked.id = id;
    asked.partitions = create.partitions;
    asked.replication_factor = create.replication_factor;
    asked.assignment = std::move(create.assignment);
    asked.configs = std::move(create.configs);
    asked.validate_only = create.validate_only;
    request::Request request = std::move(asked);
    if (create.kind == TopicKind::kGroups) {
      request = request::CreateGroupsTopic{{}, id, create.partitions};
    }
    self.SubmitAndShow(std::move(request), create.timeout_us, std::move(shows),
                       "the topic was created, but not all of its partitions have a leader yet: "
                       "see `jangada topic describe`",
                       [id, done = std::move(done)](Status status) mutable {
                         if (status.ok()) return done(id);
                         done(status.error());
                       });
  });
}

void Controller::DeleteTopic(std::string name, Callback<Status> done) {
  Submit(request::DeleteTopic{{}, std::move(name)}, std::move(done));
}

void Controller::CreatePartitions(NewPartitions request, Callback<Status> done) {
  impl_->Post([request = std::move(request), done = std::move(done)](Impl& self) mutable {
    auto shows = [&self, topic = request.topic, total = static_cast<size_t>(request.total)] {
      const auto info = self.metadata->FindTopic(topic);
      return !info || (info->partitions.size() >= total && self.HasLeaders(*info));
    };
    self.SubmitAndShow(
        request::CreatePartitions{
            {}, std::move(request.topic), request.total, std::move(request.assignment)},
        self.options.default_timeout_us, std::move(shows),
        "the partitions were created, but not all of them have a leader yet: see "
        "`jangada topic describe`",
        std::move(done));
  });
}

void Controller::AlterTopicConfigs(std::string topic,
                                   std::map<std::string, std::optional<std::string>> changes,
                                   Callback<Status> done) {
  Submit(request::AlterTopicConfigs{{}, std::move(topic), std::move(changes)}, std::move(done));
}

void Controller::InitProducer(Callback<Result<ProducerIdentity>> done) {
  impl_->Post([done = std::move(done)](Impl& self) mutable { self.InitProducer(std::move(done)); });
}

void Controller::MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                               Callback<Status> done) {
  Submit(request::MovePartition{{}, std::move(where.topic), where.partition, std::move(replicas)},
         std::move(done));
}

void Controller::AddNode(NodeId node, Callback<Status> done) {
  Submit(request::AddNode{{}, node}, std::move(done));
}

void Controller::RemoveNode(NodeId node, Callback<Status> done) {
  impl_->Post([node, done = std::move(done)](Impl& self) mutable {
    auto shows = [&self, node] {
      // The node that is removed sees no more of the log once it is out of group 0.
      return self.metadata->FindNode(node) == nullptr ||
             (node == self.options.self.id && self.forgotten);
    };
    self.SubmitAndShow(request::RemoveNode{{}, node}, self.options.default_timeout_us,
                       std::move(shows),
                       "the removal is under way but not complete: it goes on, and `jangada "
                       "cluster nodes` lists the node until it is out of every group",
                       std::move(done));
  });
}

void Controller::FinalizeUpgrade(Callback<Result<uint32_t>> done) {
  impl_->Post([done = std::move(done)](Impl& self) mutable {
    const auto nodes = KnownNodes(self.context.liveness, self.options.self.id, self.Now());
    if (IsOlderThan(request::FinalizeUpgrade::kLevel, self.group->status().leader, nodes)) {
      return done(CannotFinalize(ExamineUpgrade(*self.metadata, nodes)));
    }
    self.SubmitAndShow(request::FinalizeUpgrade(), self.options.default_timeout_us, nullptr,
                       "the upgrade is finalized, but this node has not heard of it yet",
                       [&self, done = std::move(done)](Status status) mutable {
                         if (!status.ok()) return done(status.error());
                         done(self.metadata->feature_level);
                       });
  });
}

void Controller::ReportSettled(GroupId group, uint64_t revision, Callback<Status> done) {
  impl_->client->Submit(request::SettleReplicas{{}, group, revision},
                        impl_->options.default_timeout_us,
                        [done = std::move(done)](Answer answer) mutable {
                          if (!answer.error) return done(Status());
                          done(Error{*answer.error, std::move(answer.message)});
                        });
}

void Controller::OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply) {
  if (call.method != kControllerRequestMethod) {
    return reply(Error{ErrorCode::kUnsupportedVersion,
                       "this node knows no call '" + call.method + "': run one version on all"});
  }
  const Result<request::Request> asked = request::DecodeRequest(call.payload.view());
  if (!asked.ok()) return reply(asked.error());
  const auto* registration = std::get_if<request::RegisterNode>(&*asked);
  if (registration != nullptr && registration->node.id != from) {
    return reply(Error{ErrorCode::kPermissionDenied, "a node can register only itself"});
  }
  if (!impl_->leader || impl_->stopped) {
    return reply(request::EncodeAnswer(request::Refusal(
        {ErrorCode::kNotLeader, "this node has no replica of the controller yet"})));
  }
  impl_->leader->Handle(*asked, [reply = std::move(reply)](const Answer& answer) mutable {
    reply(request::EncodeAnswer(answer));
  });
}

Uuid Controller::disk_id() const { return impl_->options.self.disk_id; }

uint64_t Controller::replay_until() const { return impl_->replay_until; }

bool Controller::registered() const { return impl_->registered; }

bool Controller::is_current() const { return impl_->current; }

std::optional<NodeId> Controller::leader() const {
  return impl_->group == nullptr ? std::nullopt : impl_->group->status().leader;
}

void Controller::OnMetadata(ClusterMetadataPtr metadata) {
  impl_->metadata = metadata;
  if (impl_->group != nullptr) {
    // A tail that was never committed may be cut off: no metadata will ever speak of it.
    impl_->replay_until =
        std::min<uint64_t>(impl_->replay_until, impl_->group->status().last.index);
  }
  impl_->client->SetNodes(*metadata);
  impl_->context.host.OnMetadata(std::move(metadata));
  impl_->NoteVersion();
  // After Apply: what waits may ask for more. Once for all the records of a turn.
  impl_->Post([version = impl_->metadata->version](Impl& self) {
    if (self.stopped || self.metadata->version != version) return;
    self.CheckWaiting();
    self.EndIfForgotten();
    self.RegisterIfOutdated();
  });
  impl_->PostMaintenance();
}

void Controller::OnLeading(bool ready) {
  log::Info("controller leadership node={} leading={}", impl_->options.self.id.value(), ready);
  if (ready) impl_->PostMaintenance();
}

void Controller::OnCannotCheckpoint(const Error& error) { impl_->context.host.OnRefused(error); }

}  // namespace jangada::server
