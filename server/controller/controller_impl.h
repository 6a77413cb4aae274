// The state of Controller, for the two files that implement it: controller.cc and
// controller_registration.cc. On group 0's shard.
#pragma once

#include <atomic>
#include <functional>
#include <limits>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "server/controller/controller.h"
#include "server/controller/controller_client.h"
#include "server/controller/controller_leader.h"

namespace jangada::server {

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
        client(std::make_shared<ControllerClient>(
            this->options.self.id, this->options.first_peers, context.executor, context.transport,
            [&host = context.host] { return host.CheckMayAwaitController(); })),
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
  int64_t next_serial_number = 0;                           // of the block: producer_ids.h
  int64_t serial_numbers_end = 0;
  int64_t block_ms = 0;
  bool block_asked = false;
  bool registered = false;
  int64_t register_again_from_us = 0;
  uint64_t current_from = 0;  // the version that this node's registration is in
  std::atomic<bool> current = false;
  uint64_t replay_until = std::numeric_limits<uint64_t>::max();  // until Start: nothing is current
  bool asks_forgotten = false;  // whether it was removed, and so may end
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
  void CreateWithDefaultReplicas(server::CreateTopic create, Callback<Result<Uuid>> done);
  void Create(server::CreateTopic create, Callback<Result<Uuid>> done);

  void ReadBarrier(int64_t timeout_us, Callback<bool> done);

  void InitProducer(Callback<Result<ProducerIdentity>> done);
  void OnBlock(const request::Answer& answer);

  // controller_registration.cc
  request::RegisterNode Registration() const { return {{}, options.self}; }
  void Register();
  void RegisterIfOutdated();
  void NoteVersion();
  bool HoldsNothing() const;
  bool HearsNoMajority() const;
  void EndIfForgotten();
  void EndForgotten(const request::Answer& refusal);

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

}  // namespace jangada::server
