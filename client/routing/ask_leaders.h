// AskLeaders: a read that a node answers by collecting what the leaders of many partitions know. A
// partition whose leader is just changing is missing from that answer, so the client asks again
// for a short while. Blocks; any thread but the loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/backoff.h"
#include "base/result.h"
#include "client/routing/ask.h"

namespace jangada::client {

/// Returns the first answer that is complete, or else the last one.
template <class Response>
Result<Response> AskLeaders(Core& core, int64_t timeout_ms, const Message& request,
                            const auto& is_complete) {
  // Longer than an election, and short enough for an operator who looks into an outage.
  constexpr int64_t kLeaderWaitMs = 3'000;
  constexpr int64_t kFirstPauseUs = 20'000;
  constexpr int64_t kLongestPauseUs = 250'000;

  const TimeLeft left(core, timeout_ms);
  TRY_ASSIGN(Response answer, Ask<Response>(core, CallKind::kList, timeout_ms, request));
  const TimeLeft wait(core, std::min(kLeaderWaitMs, left.ms() / 2));
  Backoff backoff(kFirstPauseUs, kLongestPauseUs);
  while (!is_complete(answer) && !wait.over()) {
    PauseFor(core.loop, std::min(backoff.NextUs() / 1000, wait.ms()));
    Reply<Response> next = Ask<Response>(core, CallKind::kList, left.ms(), request);
    if (!next.ok()) break;
    answer = std::move(next).value();
  }
  return answer;
}

}  // namespace jangada::client
