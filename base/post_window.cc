#include "base/post_window.h"

#include <chrono>
#include <utility>

#include "base/monotonic_wait.h"

namespace jangada {
namespace {

thread_local PostWindow* this_thread_window = nullptr;

}  // namespace

void PostWindow::Install() { this_thread_window = this; }

void PostWindow::Count(Callback<>& task) {
  PostWindow* const window = this_thread_window;
  if (window == nullptr) return;
  const std::lock_guard lock(window->mutex_);
  ++window->tasks_;
  task = [window = window->shared_from_this(), round = window->round_,
          counted = std::move(task)]() mutable {
    counted();
    window->OnRun(round);
  };
}

void PostWindow::AwaitRoom() {
  PostWindow* const window = this_thread_window;
  if (window == nullptr) return;
  {
    const std::lock_guard lock(window->mutex_);
    if (window->tasks_ < kMaxTasks) return;
  }
  window->AwaitEmpty();
}

void PostWindow::AwaitEmpty() {
  std::unique_lock lock(mutex_);
  if (MonotonicWaitFor(empty_, lock, std::chrono::seconds(1), [this] { return tasks_ == 0; }))
    return;
  ++round_;
  tasks_ = 0;
}

void PostWindow::OnRun(size_t round) {
  const std::lock_guard lock(mutex_);
  if (round == round_ && --tasks_ == 0) empty_.notify_one();
}

}  // namespace jangada
