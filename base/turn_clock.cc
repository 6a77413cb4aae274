#include "base/turn_clock.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <mutex>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/troubles.h"

namespace jangada {
namespace {

constexpr int64_t kReadEveryUs = 4'000;

constexpr troubles::Trouble kLongTurn = {
    .kind = "long_turn",
    .severity = troubles::Severity::kNotice,
    .what = "run one piece of work for long on a thread that Raft needs",
    .impact = "acknowledgements waited, and leaders may change",
    .next = "if it recurs, find the client that sends such requests"};

struct ThreadTurns {
  bool in_turn = false;
  int64_t read_at_us = 0;  // by the monotonic clock
  int64_t cpu_us = 0;      // at that time
  const char* request = nullptr;
};
thread_local ThreadTurns this_thread_turns;

/// The longest turn of the present minute and of the one before.
class LongestTurn {
 public:
  /// Adds a turn, and returns the longest.
  int64_t Add(int64_t turn_us) {
    const std::lock_guard lock(mutex_);
    const int64_t minute = ClockUs(CLOCK_MONOTONIC) / kMinuteUs;
    if (minute != minute_) {
      before_us_ = minute == minute_ + 1 ? present_us_ : 0;
      present_us_ = 0;
      minute_ = minute;
    }
    present_us_ = std::max(present_us_, turn_us);
    return std::max(present_us_, before_us_);
  }

 private:
  std::mutex mutex_;
  int64_t minute_ = 0;
  int64_t present_us_ = 0;
  int64_t before_us_ = 0;
};

/// It is never destroyed: gRPC's threads may run while the process exits.
LongestTurn& LongestOf(TurnClock::Thread thread) {
  static auto* const longest = new std::array<LongestTurn, 2>();
  return longest->at(static_cast<size_t>(thread));
}

/// The processor time since the clock was read last; 0 if it is too early to read it again.
int64_t Lap() {
  ThreadTurns& turns = this_thread_turns;
  const int64_t now_us = ClockUs(CLOCK_MONOTONIC);
  if (now_us - turns.read_at_us < kReadEveryUs) return 0;
  turns.read_at_us = now_us;
  const int64_t cpu_us = ClockUs(CLOCK_THREAD_CPUTIME_ID);
  return cpu_us - std::exchange(turns.cpu_us, cpu_us);
}

void EndTurn(TurnClock::Thread thread) {
  const char* const request = std::exchange(this_thread_turns.request, nullptr);
  const int64_t turn_us = Lap();
  if (turn_us < kReadEveryUs) return;
  LongestOf(thread).Add(turn_us);
  if (turn_us < TurnClock::kLongTurnUs) return;
  std::string detail =
      fmt::format("{} ms on {}", turn_us / 1000,
                  thread == TurnClock::Thread::kShard ? "a shard" : "gRPC's thread");
  if (request != nullptr) detail += fmt::format(", with the request {}", request);
  troubles::Note(kLongTurn, detail);
}

}  // namespace

TurnClock::GrpcTurn::GrpcTurn() : is_outermost_(!std::exchange(this_thread_turns.in_turn, true)) {
  if (is_outermost_) Lap();
}

TurnClock::GrpcTurn::~GrpcTurn() {
  if (!is_outermost_) return;
  EndTurn(Thread::kGrpc);
  this_thread_turns.in_turn = false;
}

void TurnClock::BeginShardTurn() {
  if (std::exchange(this_thread_turns.in_turn, true)) return EndTurn(Thread::kShard);
  Lap();
}

void TurnClock::NoteRequest(const char* name) { this_thread_turns.request = name; }

bool TurnClock::IsOverBudget() {
  const ThreadTurns& turns = this_thread_turns;
  return turns.in_turn && ClockUs(CLOCK_MONOTONIC) - turns.read_at_us > kBudgetUs &&
         ClockUs(CLOCK_THREAD_CPUTIME_ID) - turns.cpu_us > kBudgetUs;
}

int64_t TurnClock::LongestUs(Thread thread) { return LongestOf(thread).Add(0); }

}  // namespace jangada
