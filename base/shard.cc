#include "base/shard.h"

#include <pthread.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/post_window.h"
#include "base/turn_clock.h"

namespace jangada {
namespace {

namespace asio = boost::asio;

/// After so many tasks a turn looks whether it has had its time.
constexpr int kTasksPerLook = 4;
/// A timer that fires later than this shows that the thread did not get to run.
constexpr int64_t kLateUs = 20'000;

/// The shard whose thread this is.
thread_local const Shard* current_shard = nullptr;

}  // namespace

Shard::Shard(std::string name) : name_(std::move(name)) {}

Shard::~Shard() { Stop(); }

void Shard::SetEndOfTurn(Callback<> hook) {
  CHECK(!thread_.joinable());
  turns_.SetEndOfTurn(std::move(hook));
}

void Shard::Start() {
  CHECK(!thread_.joinable());
  thread_ = std::thread([this] { Run(); });
  CHECK_EQ(pthread_getcpuclockid(thread_.native_handle(), &cpu_clock_), 0);
  pthread_setname_np(thread_.native_handle(), name_.substr(0, 15).c_str());
}

void Shard::Stop() {
  CHECK(!IsCurrent());
  io_.stop();
  if (thread_.joinable()) thread_.join();
}

void Shard::Post(Callback<> task) {
  PostWindow::Count(task);
  posted_.fetch_add(1, std::memory_order_relaxed);
  asio::post(io_, [this, task = std::move(task)]() mutable {
    run_.store(run_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    in_task_ = true;
    task();
    in_task_ = false;
  });
}

void Shard::RunOrPost(Callback<> task) {
  if (!IsCurrent() || in_task_) return Post(std::move(task));
  in_task_ = true;
  task();
  in_task_ = false;
}

void Shard::Defer(Callback<> task) {
  CHECK(IsCurrent());
  turns_.Defer(std::move(task));
}

Executor::TimerId Shard::After(int64_t delay_us, Callback<> task) {
  CHECK(IsCurrent());
  const TimerId id = turns_.timers().Add(NowUs() + delay_us, std::move(task));
  ArmTimer();
  return id;
}

void Shard::Cancel(TimerId timer) {
  CHECK(MayTouch());
  turns_.timers().Cancel(timer);  // a wake-up for nothing costs less than arming anew
}

int64_t Shard::NowUs() const {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

int64_t Shard::WallNowMs() const {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

ShardStats Shard::stats() const {
  // In this order: what is posted in between makes the queue look longer, never negative.
  const uint64_t run = run_.load(std::memory_order_relaxed);
  const uint64_t posted = posted_.load(std::memory_order_relaxed);
  return {.queue = posted > run ? posted - run : 0,
          .tasks = run,
          .cpu_us = ThreadCpuUs(),
          .late_us = late_us_.load(std::memory_order_relaxed)};
}

int64_t Shard::ThreadCpuUs() const { return ClockUs(cpu_clock_); }

bool Shard::IsCurrent() const { return current_shard == this; }

void Shard::Run() {
  current_shard = this;
  const auto work = asio::make_work_guard(io_);
  for (TurnClock::BeginShardTurn(); io_.run_one() > 0; TurnClock::BeginShardTurn()) {
    for (int i = 1; i < Turns::kTasksPerTurn && io_.poll_one() > 0; ++i) {
      if (i % kTasksPerLook == 0 && TurnClock::IsOverBudget()) break;
    }
    in_task_ = true;
    const bool must_go_on = turns_.EndTurn();
    in_task_ = false;
    if (must_go_on) Post([] {});  // so that the next turn comes at once
  }
  current_shard = nullptr;
}

void Shard::ArmTimer() {
  const std::optional<int64_t> next = turns_.timers().NextDeadline();
  if (!next || (armed_for_us_ >= 0 && armed_for_us_ <= *next)) return;
  armed_for_us_ = *next;
  wakeup_.expires_at(asio::steady_timer::time_point(std::chrono::microseconds(*next)));
  wakeup_.async_wait([this](const boost::system::error_code& error) {
    if (!error) FireTimers();  // an error: armed anew for an earlier deadline
  });
}

void Shard::FireTimers() {
  const int64_t now_us = NowUs();
  if (armed_for_us_ >= 0 && now_us - armed_for_us_ > kLateUs) {
    late_us_.fetch_add(now_us - armed_for_us_, std::memory_order_relaxed);
  }
  in_task_ = true;
  turns_.FireTimers(now_us);
  in_task_ = false;
  armed_for_us_ = -1;  // only now, or a task's After would arm for a timer that is about to fire
  ArmTimer();
}

}  // namespace jangada
