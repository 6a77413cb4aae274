// TokenSource: gets one token from where the options say: the provider's token endpoint, a file or
// the program's callback. It blocks, and runs on one thread at a time, never on the client's loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/result.h"
#include "jangada/options.h"

namespace jangada::client {

/// The token's lifetime is positive. A request to the provider ends once `stop` is true.
using TokenSource =
    std::function<Result<AccessToken>(int64_t wall_now_ms, const std::atomic<bool>& stop)>;

/// REQUIRES: HasTokenSource(options).
TokenSource TokenSourceOf(const SecurityOptions& options);

/// kInvalidArgument: the token file or the provider's CA file is unusable.
Status CheckTokenFiles(const SecurityOptions& options);

}  // namespace jangada::client
