// ThreadExecutor: an Executor that is one dedicated thread and needs nothing but the standard
// library: for work that blocks (the log syncer, the readers of cold entries) and for the client's
// own state. A thread that also serves sockets is a Shard, which has an io_context.
//
// Tasks run in the order of their posts, then the timers that are due, then what was deferred.
#pragma once

#include <memory>
#include <string>

#include "base/executor.h"

namespace jangada {

class ThreadExecutor final : public Executor {
 public:
  /// `name` is shown by ps and top; at most 15 characters are kept.
  explicit ThreadExecutor(const std::string& name);
  ~ThreadExecutor() override;  // stops, if Stop was not called

  /// Ends the thread after the turn that runs; what still waits is destroyed unrun. Idempotent.
  /// REQUIRES: not called on the executor's own thread.
  void Stop();

  void Post(Callback<> task) override;
  void Defer(Callback<> task) override;
  TimerId After(int64_t delay_us, Callback<> task) override;
  void Cancel(TimerId timer) override;
  int64_t NowUs() const override;
  int64_t WallNowMs() const override;
  bool IsCurrent() const override;

  /// Runs `task` on the executor and waits for it. False: the executor has stopped, and the task
  /// was not run. REQUIRES: not called on the executor's own thread.
  bool RunAndWait(Callback<> task);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada
