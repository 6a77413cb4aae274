// Blocking calls: a question that the client's loop puts to one node after the other, while the
// caller's thread waits. Any thread but the loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "client/core.h"
#include "client/routing/any_node.h"
#include "client/waits.h"

namespace jangada::client {

/// What is left of the time of a call that asks several questions.
class TimeLeft {
 public:
  TimeLeft(const Core& core, int64_t timeout_ms)
      : loop_(core.loop), until_us_(loop_.NowUs() + BoundedMs(timeout_ms) * 1000) {}
  bool over() const { return loop_.NowUs() >= until_us_; }
  /// For the next question: at least 1, so that it is asked.
  int64_t ms() const { return std::max<int64_t>(1, (until_us_ - loop_.NowUs()) / 1000); }

 private:
  const Executor& loop_;
  const int64_t until_us_;
};

struct CallLimits {
  int64_t timeout_ms = 0;
  int64_t try_timeout_ms = 0;  // at most
};

/// What came of a call: nothing when the client closed meanwhile.
template <class T>
struct Outcome {
  std::optional<Reply<T>> reply;
  bool maybe_done = false;
};

/// Asks, and blocks until the answer.
template <class T>
Outcome<T> AskAndWait(Core& core, CallLimits limits, typename AnyNodeCall<T>::Try attempt) {
  const auto answer = std::make_shared<std::promise<Outcome<T>>>();
  std::future<Outcome<T>> future = answer->get_future();
  const bool started = core.loop.RunAndWait([&core, limits, &attempt, answer] {
    auto finish = [answer](Reply<T> reply, bool maybe_done) {
      answer->set_value({std::move(reply), maybe_done});
    };
    std::make_shared<AnyNodeCall<T>>(
        core,
        typename AnyNodeCall<T>::Limits{core.loop.NowUs() + BoundedMs(limits.timeout_ms) * 1000,
                                        std::max<int64_t>(1, BoundedMs(limits.try_timeout_ms))},
        std::move(attempt), std::move(finish))
        ->Start();
  });
  if (!started) return {};
  return future.get();  // every try has a deadline, so an answer comes
}

inline Error Closed() { return {ErrorCode::kShuttingDown, "the client is closed"}; }

/// Why a change failed. That the last try was surely not carried out says nothing of those before.
template <class T>
Error ErrorOf(const Outcome<T>& outcome) {
  if (!outcome.reply.has_value()) return Closed();
  const Failure& last = outcome.reply->failure();
  const bool not_done =
      last.error.code == ErrorCode::kUnavailable || last.error.code == ErrorCode::kNotLeader;
  if (!not_done || !(outcome.maybe_done || last.fate_unknown)) return last.error;
  return {ErrorCode::kTimeout, last.error.message +
                                   "; an earlier try may have been carried out, so look before "
                                   "you repeat it"};
}

template <class T>
Result<T> Ask(Core& core, CallLimits limits, typename AnyNodeCall<T>::Try attempt) {
  Outcome<T> outcome = AskAndWait<T>(core, limits, std::move(attempt));
  if (!outcome.reply.has_value()) return Closed();
  if (!outcome.reply->ok()) return outcome.reply->failure().error;
  return std::move(outcome.reply->value());
}

/// For what a node may take long over, such as a change that waits for a leader: half of the time,
/// so that another node gets its turn when the first one hangs.
inline CallLimits LongTries(int64_t timeout_ms) {
  return {timeout_ms, std::max<int64_t>(1, timeout_ms / 2)};
}

}  // namespace jangada::client
