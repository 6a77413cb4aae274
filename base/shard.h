// Shard: one thread with one Asio io_context, so that it serves sockets, too; a thread that blocks
// or needs no sockets is a ThreadExecutor. A shard owns its replicas entirely: calls come in by
// Post, completions go out by Post, so nothing below the listeners needs a lock.
//
// The thread works in turns: it runs what is ready (at most Turns::kTasksPerTurn tasks), then what
// was deferred to the turn's end, then the end-of-turn hook. What one turn gathers is written and
// sent once. While it sleeps, a thread that posts may run a turn in its place (lent_thread.h); one
// mutex keeps turns apart, and "the shard's thread" is whichever runs the turn.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <ctime>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/executor.h"
#include "base/shard_stats.h"
#include "base/turns.h"

namespace jangada {

class Shard final : public Executor {
 public:
  /// `name` names the thread ("shard-0").
  explicit Shard(std::string name);
  ~Shard() override;  // stops, if Stop was not called
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;

  /// REQUIRES: before Start. Runs at the end of every turn, after the deferred tasks.
  void SetEndOfTurn(Callback<> hook);
  void Start();
  /// Ends the thread after the running task; what is still posted is destroyed unrun. Not on the
  /// shard's own thread. Idempotent.
  void Stop();

  void Post(Callback<> task) override;
  void RunOrPost(Callback<> task) override;
  void Defer(Callback<> task) override;
  TimerId After(int64_t delay_us, Callback<> task) override;
  void Cancel(TimerId timer) override;
  int64_t NowUs() const override;
  int64_t WallNowMs() const override;
  bool IsCurrent() const override;

  /// In a handler of io(): calls `dispatch`, which may post a small task to another shard. If the
  /// turn has nothing else to do, this thread lends itself to that shard after it. The task keeps
  /// its place among this shard's posts.
  template <class Dispatch>
  void DispatchSmall(Dispatch dispatch) {
    holds_next_post_ = is_first_handler_;
    dispatch();
    holds_next_post_ = false;
  }

  /// Any thread.
  ShardStats stats() const;

  /// For the edges that need Asio itself (the Kafka listener): its handlers run in turns.
  boost::asio::any_io_executor io();

 private:
  class HandlerExecutor;

  /// On the shard's thread, or after the thread has ended: then whoever takes the house down owns
  /// it.
  bool MayTouch() const { return IsCurrent() || !thread_.joinable(); }

  void Run();
  /// Before each task and handler on the shard's own thread; the first of a turn begins it.
  void EnterTurn();
  /// False: the shard is at work, or does not run.
  bool TryReserveTurn();
  void RunLentTurn();
  void RunTask(Callback<>& task);
  /// In a turn, for a post to another shard. True: the task was taken, to be posted later.
  bool HoldPost(Shard& to, Callback<>& task);
  void ReleasePost();
  /// Post, whatever turn the caller is in.
  void Enqueue(Callback<> task);
  void EndTurn();
  void ArmTimer();
  void FireTimers();

  int64_t ThreadCpuUs() const;

  const std::string name_;
  // Not 1: what the own thread posts would then run after what others post later, and streams come
  // out of order.
  boost::asio::io_context io_{BOOST_ASIO_CONCURRENCY_HINT_SAFE};
  std::thread thread_;
  clockid_t cpu_clock_{};  // of the thread; constant after Start

  std::atomic<uint64_t> posted_ = 0;
  std::atomic<uint64_t> run_ = 0;  // written in turns

  std::atomic<bool> wants_turn_ = false;  // its own thread does, and no lent one may overtake it

  std::mutex turn_mutex_;  // held for a whole turn; guards the rest
  bool running_ = false;   // from Start to Stop
  bool in_task_ = false;   // also while timers fire and a turn ends
  boost::asio::steady_timer wakeup_{io()};
  int64_t armed_for_us_ = -1;  // the deadline that wakeup_ waits for; -1: none
  Turns turns_;
  std::vector<Callback<>> lent_tasks_;  // what the thread that has reserved the turn has posted
  bool is_first_handler_ = false;       // of a turn on the own thread
  bool holds_next_post_ = false;
  Shard* held_for_ = nullptr;  // null: no post is held
  Callback<> held_;
};

}  // namespace jangada
