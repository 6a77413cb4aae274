#include "server/controller/controller.h"

#include <algorithm>
#include <list>
#include <utility>

#include "base/log.h"
#include "server/controller/barrier_call.h"
#include "server/controller/controller_impl.h"
#include "server/controller/producer_ids.h"

namespace jangada::server {
namespace {

using request::Answer;

constexpr int64_t kWaitPollUs = 20'000;  // leaders' readiness is looked at this often
constexpr int64_t kProducerIdsPerBlock = 1'000;

Error NoControllerReplica() {
  return {ErrorCode::kNotLeader, "this node has no replica of the controller yet"};
}

}  // namespace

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

// ---- topics ----

/// Before this node is current its metadata may know too few nodes, or none.
void Controller::Impl::CreateWithDefaultReplicas(server::CreateTopic create,
                                                 Callback<Result<Uuid>> done) {
  Waiting wait;
  wait.deadline_us = Now() + create.timeout_us;
  wait.shows = [this] { return current.load(); };
  wait.done = [this, deadline_us = wait.deadline_us, create = std::move(create),
               done = std::move(done)](bool is_current) mutable {
    if (!is_current) {
      return done(Error{ErrorCode::kUnavailable,
                        "this node is starting and does not know yet how many nodes the cluster "
                        "has: nothing was changed, try again"});
    }
    create.timeout_us = std::max<int64_t>(1, deadline_us - Now());
    Create(std::move(create), std::move(done));
  };
  if (stopped) return wait.done(current);
  WaitFor(std::move(wait));
}

void Controller::Impl::Create(server::CreateTopic create, Callback<Result<Uuid>> done) {
  const Uuid id = Uuid::Make(random);
  auto shows = [this, id, name = create.name] { return ShowsTopic(name, id); };
  request::CreateTopic asked;
  asked.name = std::move(create.name);
  asked.id = id;
  asked.partitions = create.partitions;
  asked.replication_factor = create.replication_factor;
  asked.assignment = std::move(create.assignment);
  asked.configs = std::move(create.configs);
  // Here, and not in the leader's plan, which mirrors share.
  if (const std::optional<int64_t> retention_ms = context.host.DefaultRetentionMs()) {
    asked.configs.try_emplace("retention.ms", std::to_string(*retention_ms));
  }
  asked.validate_only = create.validate_only;
  request::Request request = std::move(asked);
  if (create.kind == TopicKind::kGroups) {
    request = request::CreateGroupsTopic{{}, id, create.partitions};
  } else if (create.kind == TopicKind::kTransactions) {
    request = request::CreateTransactionsTopic{{}, id, create.partitions};
  }
  SubmitAndShow(std::move(request), create.timeout_us, std::move(shows),
                "the topic was created, but not all of its partitions have a leader yet: "
                "see `jangada topic describe`",
                [id, done = std::move(done)](Status status) mutable {
                  if (status.ok()) return done(id);
                  done(status.error());
                });
}

// ---- the read barrier ----

/// `done(true)`: the metadata is current.
void Controller::Impl::ReadBarrier(int64_t timeout_us, Callback<bool> done) {
  client->ReadBarrier(timeout_us, [this, deadline_us = Now() + timeout_us,
                                   done = std::move(done)](const Answer& answer) mutable {
    if (answer.error) return done(false);
    Waiting wait;
    wait.version = answer.version;
    wait.deadline_us = deadline_us;
    wait.done = std::move(done);
    WaitFor(std::move(wait));
  });
}

// ---- producers ----

void Controller::Impl::InitProducer(Callback<Result<ProducerIdentity>> done) {
  if (next_serial_number < serial_numbers_end) {
    return done(ProducerIdentity{MakeProducerId(block_ms, next_serial_number++), 0});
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
  next_serial_number = answer.value;
  serial_numbers_end = answer.value + kProducerIdsPerBlock;
  block_ms = context.executor.WallNowMs();
  for (auto& done : waiters) InitProducer(std::move(done));
}

// ---- maintenance ----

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
    self.EndIfForgotten();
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
    self.SubmitAndShow(std::move(asked), self.options.default_timeout_us, nullptr, nullptr,
                       std::move(done));
  });
}

void Controller::AwaitCurrentMetadata(int64_t timeout_us, Callback<Status> done) {
  impl_->Post([timeout_us, done = std::move(done)](Impl& self) mutable {
    self.ReadBarrier(timeout_us, [done = std::move(done)](bool is_current) mutable {
      if (is_current) return done({});
      done(Error{ErrorCode::kUnavailable,
                 "this node cannot confirm that its metadata is current; try again"});
    });
  });
}

void Controller::DescribeGroup(Callback<Result<raft::RaftStatus>> done) {
  impl_->Post([done = std::move(done)](Impl& self) mutable {
    if (self.stopped || self.group == nullptr || !self.group->IsReadyLeader()) {
      return done(Error{ErrorCode::kUnavailable, "the controller has no leader; try again"});
    }
    done(self.group->status());
  });
}

void Controller::CreateTopic(server::CreateTopic create, Callback<Result<Uuid>> done) {
  impl_->Post([create = std::move(create), done = std::move(done)](Impl& self) mutable {
    const bool by_default = create.kind == TopicKind::kRecords && create.assignment.empty() &&
                            create.replication_factor == kDefaultReplicas;
    if (by_default) return self.CreateWithDefaultReplicas(std::move(create), std::move(done));
    self.Create(std::move(create), std::move(done));
  });
}

void Controller::DeleteTopic(std::string name, Callback<Status> done) {
  Submit(request::DeleteTopic{{}, std::move(name)}, std::move(done));
}

void Controller::CreatePartitions(NewPartitions request, Callback<Status> done) {
  impl_->Post([request = std::move(request), done = std::move(done)](Impl& self) mutable {
    // An older partition may lack its leader for as long as a node is down.
    const auto before = self.metadata->FindTopic(request.topic);
    const int32_t older = before ? static_cast<int32_t>(before->partitions.size()) : 0;
    auto shows = [&self, topic = request.topic, total = request.total, older] {
      const auto info = self.metadata->FindTopic(topic);
      const auto is_ready = [&](const PartitionInfo& one) {
        return one.partition < older || self.context.host.HasReadyLeader(one.group);
      };
      return !info || (std::ssize(info->partitions) >= total &&
                       std::all_of(info->partitions.rbegin(), info->partitions.rend(), is_ready));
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
  const auto retention = changes.find("retention.ms");
  const bool resets_retention =
      retention != changes.end() && !retention->second && !IsInternalTopic(topic);
  request::AlterTopicConfigs asked{{}, std::move(topic), std::move(changes)};
  if (!resets_retention) return Submit(std::move(asked), std::move(done));
  // The default is applied here, as for a new topic. A node that is starting or lags may not know
  // it yet, and the built-in seven days could then delete records.
  auto submit = [self = impl_.get(), asked = std::move(asked),
                 done = std::move(done)](const Status& current) mutable {
    if (!current.ok()) return done(current);
    if (const std::optional<int64_t> retention_ms = self->context.host.DefaultRetentionMs()) {
      asked.changes["retention.ms"] = std::to_string(*retention_ms);
    }
    self->SubmitAndShow(std::move(asked), self->options.default_timeout_us, nullptr, nullptr,
                        std::move(done));
  };
  AwaitCurrentMetadata(impl_->options.default_timeout_us, std::move(submit));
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

void Controller::UnmarkMoves(ClusterConfigChanges marks, Callback<Status> done) {
  Submit(request::AlterClusterConfigs{{}, std::move(marks)}, std::move(done));
}

void Controller::OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply) {
  if (call.method == kReadBarrierMethod) {
    if (!impl_->leader || impl_->stopped) return reply(NoControllerReplica());
    return impl_->leader->ReadBarrier([reply = std::move(reply)](const Answer& answer) mutable {
      reply(EncodeBarrierAnswer(answer));
    });
  }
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
    return reply(request::EncodeAnswer(request::Refusal(NoControllerReplica())));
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
