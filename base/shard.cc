#include "base/shard.h"

#include <pthread.h>

#include <boost/asio/execution.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/lent_thread.h"

namespace jangada {
namespace {

namespace asio = boost::asio;

/// The shard whose turn this thread runs.
thread_local Shard* current_shard = nullptr;
/// The shard whose turn this thread will run at the end of its LentThread.
thread_local const Shard* reserved_shard = nullptr;

}  // namespace

/// An executor as Asio defines it: that of the io_context, with each handler in a turn.
class Shard::HandlerExecutor {
 public:
  explicit HandlerExecutor(Shard& shard, bool may_block = true) noexcept
      : shard_(&shard), may_block_(may_block) {}

  bool operator==(const HandlerExecutor&) const noexcept = default;
  asio::execution_context& query(asio::execution::context_t) const noexcept { return shard_->io_; }
  HandlerExecutor require(asio::execution::blocking_t::never_t) const noexcept {
    return HandlerExecutor(*shard_, false);
  }

  template <class Handler>
  void execute(Handler handler) const {
    auto in_turn = [shard = shard_, handler = std::move(handler)]() mutable {
      shard->EnterTurn();
      handler();
    };
    if (may_block_ && shard_->io_.get_executor().running_in_this_thread()) return in_turn();
    asio::post(shard_->io_, std::move(in_turn));
  }

 private:
  Shard* shard_;
  bool may_block_;
};

asio::any_io_executor Shard::io() { return HandlerExecutor(*this); }

Shard::Shard(std::string name) : name_(std::move(name)) {}

Shard::~Shard() { Stop(); }

void Shard::SetEndOfTurn(Callback<> hook) {
  CHECK(!thread_.joinable());
  turns_.SetEndOfTurn(std::move(hook));
}

void Shard::Start() {
  CHECK(!thread_.joinable());
  const std::lock_guard lock(turn_mutex_);
  running_ = true;
  thread_ = std::thread([this] { Run(); });
  CHECK_EQ(pthread_getcpuclockid(thread_.native_handle(), &cpu_clock_), 0);
  pthread_setname_np(thread_.native_handle(), name_.substr(0, 15).c_str());
}

void Shard::Stop() {
  CHECK(!IsCurrent());
  io_.stop();
  if (thread_.joinable()) thread_.join();
  const std::lock_guard lock(turn_mutex_);
  running_ = false;
}

void Shard::Post(Callback<> task) {
  const bool from_other = current_shard != nullptr && current_shard != this;
  if (!from_other || !current_shard->HoldPost(*this, task)) Enqueue(std::move(task));
}

bool Shard::HoldPost(Shard& to, Callback<>& task) {
  ReleasePost();
  if (!std::exchange(holds_next_post_, false)) return false;
  held_for_ = &to;
  held_ = std::move(task);
  return true;
}

void Shard::ReleasePost() {
  if (held_for_ != nullptr) std::exchange(held_for_, nullptr)->Enqueue(std::move(held_));
}

void Shard::Enqueue(Callback<> task) {
  const uint64_t earlier = posted_.fetch_add(1, std::memory_order_relaxed);
  if (current_shard == nullptr) {
    const bool joins = reserved_shard == this;
    // Never ahead of a task that waits.
    const bool is_next =
        earlier == run_.load(std::memory_order_relaxed) + (joins ? lent_tasks_.size() : 0);
    if (is_next && (joins || (LentThread::IsOffered() && TryReserveTurn()))) {
      lent_tasks_.push_back(std::move(task));
      reserved_shard = this;
      if (!joins) LentThread::Take([this] { RunLentTurn(); });
      return;
    }
  }
  asio::post(io_, [this, task = std::move(task)]() mutable {
    EnterTurn();
    RunTask(task);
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
  return {.queue = posted > run ? posted - run : 0, .tasks = run, .cpu_us = ThreadCpuUs()};
}

int64_t Shard::ThreadCpuUs() const { return ClockUs(cpu_clock_); }

bool Shard::IsCurrent() const { return current_shard == this; }

void Shard::Run() {
  const auto work = asio::make_work_guard(io_);
  while (io_.run_one() > 0) {
    for (int i = 1; i < Turns::kTasksPerTurn && io_.poll_one() > 0; ++i) {
    }
    if (!IsCurrent()) continue;  // Asio has only queued a handler
    std::optional<LentThread> lent;
    if (held_for_ != nullptr) lent.emplace();
    EndTurn();
  }
}

void Shard::EnterTurn() {
  if (IsCurrent()) {
    is_first_handler_ = false;
    return ReleasePost();
  }
  wants_turn_.store(true, std::memory_order_relaxed);
  turn_mutex_.lock();
  wants_turn_.store(false, std::memory_order_relaxed);
  current_shard = this;
  is_first_handler_ = true;
}

bool Shard::TryReserveTurn() {
  if (wants_turn_.load(std::memory_order_relaxed) || !turn_mutex_.try_lock()) return false;
  if (running_) return true;
  turn_mutex_.unlock();
  return false;
}

void Shard::RunLentTurn() {
  reserved_shard = nullptr;
  current_shard = this;
  for (Callback<>& task : lent_tasks_) RunTask(task);
  lent_tasks_.clear();
  EndTurn();
}

void Shard::RunTask(Callback<>& task) {
  run_.store(run_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  in_task_ = true;
  task();
  in_task_ = false;
  task = nullptr;  // what it holds may belong to the shard
}

void Shard::EndTurn() {
  is_first_handler_ = false;
  in_task_ = true;
  const bool must_go_on = turns_.EndTurn();
  in_task_ = false;
  if (must_go_on) Post([] {});  // so that the next turn comes at once
  current_shard = nullptr;
  ReleasePost();  // before the next turn can post
  turn_mutex_.unlock();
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
  in_task_ = true;
  turns_.FireTimers(NowUs());
  in_task_ = false;
  armed_for_us_ = -1;  // only now, or a task's After would arm for a timer that is about to fire
  ArmTimer();
}

}  // namespace jangada
