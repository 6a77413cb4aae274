// Ask: the one way in which the client makes a call that every node can answer. It tries one node
// after the other until the call is answered, refused permanently, or out of time, and learns the
// cluster's nodes on the way. Blocks; any thread but the loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "client/waits.h"

namespace jangada::client {

/// Says how long one try may take, and whether a try of unknown fate may be repeated.
enum class CallKind : uint8_t {
  /// May be repeated, and a node answers promptly. A try takes at most `try_timeout_ms`.
  kQuick,
  /// As kQuick, of a client that cannot authenticate yet, and so does not confirm the node first.
  kBeforeLogin,
  /// May be repeated, and a node may wait for a leader. A try takes at most half of the time, so
  /// that a second node gets its turn when the first one hangs.
  kSlow,
  /// As kSlow, for a list of what the node knows or can collect. If the node knows no controller,
  /// the list may be outdated or incomplete, and the other nodes are asked for a better one.
  kList,
  /// As kSlow. If time runs out after a try that may have been carried out, the error is kTimeout.
  kChange,
  /// A change that is not safe to repeat. It goes to a node that has just named the controller's
  /// leader, and to another one only if it was certainly not made.
  kChangeOnce,
};

/// The time that is left of a call that has several steps.
class TimeLeft {
 public:
  TimeLeft(const Core& core, int64_t timeout_ms)
      : loop_(core.loop), until_us_(loop_.NowUs() + BoundedMs(timeout_ms) * 1000) {}
  bool over() const { return loop_.NowUs() >= until_us_; }
  /// For the next step: at least 1, so that it is tried.
  int64_t ms() const { return std::max<int64_t>(1, (until_us_ - loop_.NowUs()) / 1000); }

 private:
  const Executor& loop_;
  const int64_t until_us_;
};

void PauseFor(Executor& loop, int64_t pause_ms);

/// A node that is cut off from the controller answers too, but another node's answer is preferred.
enum class Freshness : uint8_t { kCurrent, kMaybeStale };

/// Checks that the node answers and belongs to the client's cluster, and learns the other nodes
/// from it. One try.
Reply<Freshness> ConfirmNode(Core& core, const CallTarget& target);

/// The loop behind AskWith. The failure's `fate_unknown` covers all tries.
Reply<Nothing> TryNodes(Core& core, CallKind kind, int64_t timeout_ms,
                        const std::function<Reply<Freshness>(const CallTarget&)>& try_at);

/// `try_at(target)` makes one try and returns a Reply<T>.
template <class T, class Try>
Reply<T> AskWith(Core& core, CallKind kind, int64_t timeout_ms, const Try& try_at) {
  std::optional<Reply<T>> answer;
  const Reply<Nothing> outcome =
      TryNodes(core, kind, timeout_ms, [&](const CallTarget& target) -> Reply<Freshness> {
        Reply<T> reply = try_at(target);
        if (!reply.ok()) return reply.failure();
        const T& value = answer.emplace(std::move(reply)).value();
        if constexpr (requires { value.controller_node_id(); }) {
          if (value.controller_node_id() == 0) return Freshness::kMaybeStale;
        }
        return Freshness::kCurrent;
      });
  if (outcome.ok() && answer.has_value()) return *std::move(answer);
  return outcome.failure();
}

/// Calls the RPC that takes `request`.
template <class Response>
Reply<Response> Ask(Core& core, CallKind kind, int64_t timeout_ms, const Message& request) {
  return AskWith<Response>(core, kind, timeout_ms, [&](const CallTarget& target) {
    return core.channels.Call<Response>(target, request);
  });
}

/// Whether a repeated change failed with `code`, which an earlier try of it may have caused.
template <class T>
bool FollowsLostAnswer(const Reply<T>& reply, ErrorCode code) {
  return !reply.ok() && reply.failure().fate_unknown && reply.error().code == code;
}

}  // namespace jangada::client
