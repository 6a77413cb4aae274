#include "server/node/process/async_logger.h"

#include <pthread.h>
#include <spdlog/details/log_msg_buffer.h>

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdint>
#include <deque>
#include <exception>
#include <mutex>
#include <thread>
#include <utility>

#include "base/monotonic_wait.h"

namespace jangada::server {
namespace {

/// Of a process that ends.
constexpr std::chrono::seconds kLastPatience{1};
/// That wait for the disk; later ones are lost, and counted.
constexpr size_t kMaxLines = 10'000;
/// More lines than this within kFloodSpan are a flood, whose lines gather for kGather.
constexpr uint64_t kFloodLines = 100;
constexpr std::chrono::milliseconds kFloodSpan{200};
constexpr std::chrono::milliseconds kGather{10};

}  // namespace

struct AsyncLogger::State {
  State(spdlog::sink_ptr sink, std::chrono::milliseconds longest_wait)
      : to(std::move(sink)), patience(longest_wait) {}

  /// The thread's life.
  void Write();
  void WriteAll(const std::deque<spdlog::details::log_msg_buffer>& lines, uint64_t lost_lines);
  /// Until everything that came before is written, or patience is at its end. Callers that come
  /// while it is do not wait.
  void Await(std::unique_lock<std::mutex>& lock);
  /// Counts a line that comes now.
  bool IsFlood();

  const spdlog::sink_ptr to;
  const std::chrono::milliseconds patience;
  std::mutex mutex;
  std::condition_variable news;
  std::condition_variable written;

  // Guarded by the mutex.
  std::deque<spdlog::details::log_msg_buffer> waiting;
  uint64_t came = 0;     // lines, so far
  uint64_t done = 0;     // of them
  uint64_t lost = 0;     // since the last that was written
  uint64_t awaited = 0;  // the last line that somebody waits for
  std::chrono::steady_clock::time_point span_began;
  uint64_t in_span = 0;  // lines
  bool hangs = false;
  bool ends = false;
};

void AsyncLogger::State::Write() {
  std::unique_lock lock(mutex);
  while (true) {
    news.wait(lock, [this] { return !waiting.empty() || ends; });
    if (waiting.empty()) return;
    MonotonicWaitFor(news, lock, kGather, [this] { return awaited > done || ends; });
    const auto lines = std::exchange(waiting, {});
    const uint64_t lost_lines = std::exchange(lost, 0);
    const uint64_t until = came;
    lock.unlock();
    WriteAll(lines, lost_lines);
    lock.lock();
    done = until;
    hangs = false;
    written.notify_all();
  }
}

void AsyncLogger::State::WriteAll(const std::deque<spdlog::details::log_msg_buffer>& lines,
                                  uint64_t lost_lines) {
  const auto attempt = [](const auto& write) {
    try {
      write();
    } catch (const std::exception&) {  // spdlog's own way to say that a line was not written
    }
  };
  for (const auto& line : lines) attempt([&] { to->log(line); });
  if (lost_lines > 0) {
    const std::string text =
        "the log could not be written for long; lines are lost count=" + std::to_string(lost_lines);
    attempt([&] { to->log(spdlog::details::log_msg("jangada", spdlog::level::warn, text)); });
  }
  attempt([&] { to->flush(); });
}

void AsyncLogger::State::Await(std::unique_lock<std::mutex>& lock) {
  const uint64_t mine = awaited = came;
  news.notify_one();
  if (hangs) return;
  hangs = !MonotonicWaitFor(written, lock, patience, [this, mine] { return done >= mine; });
}

bool AsyncLogger::State::IsFlood() {
  const auto now = std::chrono::steady_clock::now();
  if (now - span_began >= kFloodSpan) {
    span_began = now;
    in_span = in_span > 2 * kFloodLines ? kFloodLines : 0;  // one that is strong goes on
  }
  return ++in_span > kFloodLines;
}

AsyncLogger::AsyncLogger(spdlog::sink_ptr to, std::chrono::milliseconds patience)
    : state_(std::make_shared<State>(std::move(to), patience)) {
  // No signal is for this thread.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread thread([state = state_] { state->Write(); });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  pthread_setname_np(thread.native_handle(), "log");
  thread.detach();
}

AsyncLogger::~AsyncLogger() {
  Finish();
  const std::lock_guard lock(state_->mutex);
  state_->ends = true;
  state_->news.notify_all();
}

void AsyncLogger::Finish() {
  std::unique_lock lock(state_->mutex);
  MonotonicWaitFor(state_->written, lock, kLastPatience,
                   [this, mine = state_->came] { return state_->done >= mine; });
}

void AsyncLogger::log(const spdlog::details::log_msg& line) {
  std::unique_lock lock(state_->mutex);
  if (state_->waiting.size() >= kMaxLines) {
    ++state_->lost;
    return;
  }
  state_->waiting.emplace_back(line);
  ++state_->came;
  const bool may_come_later = state_->IsFlood() && line.level <= spdlog::level::info &&
                              state_->waiting.size() < kMaxLines / 2;
  if (!may_come_later) return state_->Await(lock);
  if (state_->waiting.size() == 1) state_->news.notify_one();
}

void AsyncLogger::flush() {
  std::unique_lock lock(state_->mutex);
  state_->Await(lock);
}

void AsyncLogger::set_pattern(const std::string& pattern) { state_->to->set_pattern(pattern); }

void AsyncLogger::set_formatter(std::unique_ptr<spdlog::formatter> formatter) {
  state_->to->set_formatter(std::move(formatter));
}

}  // namespace jangada::server
