#include "server/net/grpc_pollers.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <ctime>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/thread_executor.h"
#include "server/net/grpc_channel.h"
#include "server/net/grpc_poller_count.h"

namespace jangada::server {

class GrpcPollers::Impl {
 public:
  Impl() {
    ticker_.Post([this] { Tick(); });
  }

  ~Impl() {
    ticker_.Stop();
    std::unique_lock lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
    changed_.wait(lock, [this] { return std::ranges::all_of(probes_, &Probe::returned); });
  }

  int parked() const {
    const std::lock_guard lock(mutex_);
    return parked_;
  }

 private:
  struct Probe {
    grpc::ClientContext context;
    grpc::ByteBuffer response;
    bool returned = false;
  };

  void Tick() {
    ticker_.After(PollerCount::kTickUs, [this] { Tick(); });
    std::unique_lock lock(mutex_);
    probes_.remove_if([](const Probe& probe) { return probe.returned; });
    const bool answered = std::cmp_equal(probes_.size(), parked_);
    const PollerCount::Change change =
        count_.OnTick({.polling = std::max(static_cast<int>(spent_us_.size()) - parked_, 1),
                       .busy_cores = TakeBusyCores(),
                       .answered = answered});
    parks_ = change == PollerCount::Change::kFewer;
    if (change == PollerCount::Change::kMore && released_ < parked_) {
      ++released_;
      changed_.notify_all();
    }
    if (!answered || !count_.WantsProbe()) return;
    Probe& probe = probes_.emplace_back();
    lock.unlock();
    stub_.UnaryCall(&probe.context, method_, {}, &request_, &probe.response,
                    [this, &probe](const grpc::Status&) { OnProbe(probe); });
  }

  /// Since the call before. REQUIRES: mutex_ is held.
  double TakeBusyCores() {
    int64_t busy_us = 0;
    for (auto& [clock, before_us] : spent_us_) {
      const int64_t now_us = ClockUs(clock);
      busy_us += now_us - std::exchange(before_us, now_us);
    }
    const int64_t now_us = ticker_.NowUs();
    const int64_t passed_us = now_us - std::exchange(ticked_at_us_, now_us);
    return static_cast<double>(busy_us) / static_cast<double>(std::max<int64_t>(passed_us, 1));
  }

  /// On a thread of gRPC. It stays only if another one answered the probe before: that one polls.
  void OnProbe(Probe& probe) {
    clockid_t self{};
    CHECK_EQ(pthread_getcpuclockid(pthread_self(), &self), 0);
    std::unique_lock lock(mutex_);
    if (!spent_us_.contains(self)) spent_us_[self] = ClockUs(self);
    if (parks_ && answered_last_.value_or(self) != self) {
      ++parked_;
      changed_.wait(lock, [this] { return stopping_ || released_ > 0; });
      released_ = std::max(released_ - 1, 0);
      --parked_;
    } else {
      answered_last_ = self;
    }
    probe.returned = true;
    if (stopping_) changed_.notify_all();
  }

  // gRPC refuses each call on a channel without credentials at once.
  grpc::GenericStub stub_{OpenChannel("", nullptr, {})};
  const std::string method_ = "/jangada/Probe";
  const grpc::Slice nothing_;
  const grpc::ByteBuffer request_{&nothing_, 1};

  // Under mutex_.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  PollerCount count_;
  std::map<clockid_t, int64_t> spent_us_;  // of each thread that has answered, at the last tick
  int64_t ticked_at_us_ = 0;
  std::optional<clockid_t> answered_last_;  // is not parked
  /// Not owned by their callbacks: the last channel of a process must not die on a thread of gRPC.
  std::list<Probe> probes_;
  int parked_ = 0;    // of those
  int released_ = 0;  // of these
  bool parks_ = false;
  bool stopping_ = false;

  ThreadExecutor ticker_{"grpc-pollers"};
};

GrpcPollers::GrpcPollers() : impl_(std::make_unique<Impl>()) {}

GrpcPollers::~GrpcPollers() = default;

int GrpcPollers::parked() const { return impl_->parked(); }

}  // namespace jangada::server
