// AnyNodeCall: a question that every node can answer, tried on one after the other until it is
// answered, refused for good, or out of time. On the client's loop.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "client/wire/wire.h"

namespace jangada::client {

template <class T>
class AnyNodeCall : public std::enable_shared_from_this<AnyNodeCall<T>> {
 public:
  /// One try at `node`.
  using Try = std::function<void(const std::string& node, int64_t timeout_ms, Done<T> done)>;
  /// `maybe_done`: an earlier try may have been carried out, though it failed for us.
  using Finish = Callback<Reply<T>, bool>;

  struct Limits {
    int64_t deadline_us = 0;
    int64_t try_timeout_ms = 0;
  };

  AnyNodeCall(Core& core, Limits limits, Try attempt, Finish finish)
      : core_(core), limits_(limits), try_(std::move(attempt)), finish_(std::move(finish)) {}

  void Start() {
    const std::string node = core_.nodes.Next();
    const int64_t left_ms = (limits_.deadline_us - core_.loop.NowUs()) / 1000;
    try_(node, std::clamp<int64_t>(left_ms, 1, limits_.try_timeout_ms),
         [self = this->shared_from_this(), node](Reply<T> reply) {
           self->OnReply(node, std::move(reply));
         });
  }

 private:
  void OnReply(const std::string& node, Reply<T> reply) {
    const int64_t now_us = core_.loop.NowUs();
    if (reply.ok()) {
      if (HearsOfController(reply.value())) {
        core_.nodes.Answered(node);
        return finish_(std::move(reply), maybe_done_);
      }
      best_ = std::move(reply);
    } else {
      if (!reply.failure().disconnected) core_.nodes.Answered(node);
      if (!reply.failure().retriable) return finish_(std::move(reply), maybe_done_);
      if (!reply.failure().disconnected) said_ = reply.failure();
      maybe_done_ = maybe_done_ || reply.failure().fate_unknown;
      if (now_us >= limits_.deadline_us) return End(std::move(reply));
    }
    core_.nodes.Failed(node);  // also where the node answered: another may know better
    if (best_.has_value()) {
      const bool all_asked = ++asked_ >= core_.nodes.size();
      if (!all_asked && now_us < limits_.deadline_us) return Start();
      return finish_(*std::move(best_), maybe_done_);
    }
    if (!core_.nodes.AllFailed()) return Start();
    if (now_us + backoff_us_ >= limits_.deadline_us) return End(std::move(reply));
    core_.loop.After(backoff_us_, [self = this->shared_from_this()] { self->Start(); });
    backoff_us_ = std::min(backoff_us_ * 2, core_.options.max_retry_backoff_ms * 1000);
  }

  /// A node that is cut off from the others answers too, from memory.
  static bool HearsOfController(const T& answer) {
    if constexpr (requires { answer.controller; }) return answer.controller != 0;
    return true;
  }

  void End(Reply<T> reply) {
    if (best_.has_value()) return finish_(*std::move(best_), maybe_done_);
    // What a node said explains more than that another can't be reached.
    const bool explains = said_.has_value() && said_->error.code == reply.failure().error.code;
    finish_(explains ? Reply<T>(*std::move(said_)) : std::move(reply), maybe_done_);
  }

  Core& core_;
  const Limits limits_;
  const Try try_;
  Finish finish_;
  std::optional<Reply<T>> best_;  // of a node that hears of no controller
  std::optional<Failure> said_;   // by a node that answered, last
  size_t asked_ = 0;              // nodes, since the first such answer
  bool maybe_done_ = false;
  int64_t backoff_us_ = core_.options.retry_backoff_ms * 1000;
};

}  // namespace jangada::client
