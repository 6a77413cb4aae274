#include "server/console/decode_api.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace jangada::server::console {
namespace {

constexpr size_t kMaxDecodeCalls = 16;
constexpr int64_t kDecodeCallUs = 30'000'000;
static_assert(kDecodeCallUs < HttpLimits().handler_timeout_us, "the call's own error says more");
constexpr int64_t kDecoderIdleUs = 30'000'000;

constexpr char kDiedLine[] =
    R"({"error":"it takes more time or memory than the decoder has","died":true})"
    "\n";

}  // namespace

DecodeApi::~DecodeApi() {
  closing_ = true;
  thread_.Stop();
}

void DecodeApi::Call(HttpRequest request, Callback<HttpAnswer> done) {
  std::unique_lock lock(mutex_);
  // An address holds no more calls than are left for the others.
  if (clients_.size() + clients_.count(request.client) >= kMaxDecodeCalls) {
    lock.unlock();
    return done(PlainAnswer(429, "the node's decoder has too many calls under way\n"));
  }
  const auto client = clients_.insert(request.client);
  lock.unlock();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::microseconds(kDecodeCallUs);
  thread_.Post(
      [this, client, deadline, request = std::move(request), done = std::move(done)]() mutable {
        HttpAnswer answer = Decode(request, deadline);
        {
          const std::lock_guard guard(mutex_);
          clients_.erase(client);
        }
        done(std::move(answer));
      });
}

HttpAnswer DecodeApi::Decode(const HttpRequest& request, DecoderProcess::Deadline deadline) {
  if (closing_) return PlainAnswer(503, "the node is stopping\n");
  Result<DecoderProcess::Answer> answer = decoder_.Ask(request.body, deadline);
  thread_.Cancel(idle_timer_);
  idle_timer_ = thread_.After(kDecoderIdleUs, [this] { decoder_.Stop(); });
  if (!answer.ok()) {
    log::Warn("console cannot decode records from={} reason=\"{}\"", request.client,
              answer.error().message);
    return PlainAnswer(503, answer.error().message + "\n");
  }
  std::string& lines = answer->lines;
  if (answer->died) {
    log::Info("console decoder ended over a schema or value from={}", request.client);
    lines += kDiedLine;
  }
  if (!lines.empty()) lines.pop_back();
  std::ranges::replace(lines, '\n', ',');
  return {.content_type = "application/json", .body = "[" + lines + "]\n"};
}

}  // namespace jangada::server::console
