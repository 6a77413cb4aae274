#include "client/routing/ask.h"

#include <vector>

#include "base/backoff.h"
#include "client/wire/cluster_id.h"
#include "jangada/v1/admin.pb.h"

namespace jangada::client {
namespace {

/// The failed tries of one call, and the failure that its caller gets.
class FailedTries {
 public:
  explicit FailedTries(CallKind kind) : kind_(kind) {}

  void Add(const Failure& failure) {
    last_ = failure;
    if (!failure.disconnected) last_answered_ = failure;
    maybe_done_ = maybe_done_ || failure.fate_unknown;
  }

  bool MayRepeat() const {
    return last_.retriable && !(kind_ == CallKind::kChangeOnce && maybe_done_);
  }

  Failure Summary(const std::string& last_node) const {
    Failure failure = MostTelling();
    failure.fate_unknown = maybe_done_;
    if (!maybe_done_ || !failure.retriable) return failure;
    if (kind_ == CallKind::kChangeOnce && last_.disconnected) {
      failure.error = {ErrorCode::kTimeout,
                       "node " + last_node + " did not answer; check whether the change was made"};
    } else if (kind_ == CallKind::kChange && failure.error.code != ErrorCode::kTimeout) {
      failure.error.code = ErrorCode::kTimeout;
      failure.error.message +=
          "; an earlier try may have been carried out, so look before you repeat it";
    }
    return failure;
  }

 private:
  /// A node's own error explains more than a second node that cannot be reached.
  const Failure& MostTelling() const {
    if (!last_answered_.has_value() || !last_.retriable) return last_;
    const bool adds_news = last_.fate_unknown && last_.error.code != last_answered_->error.code;
    return adds_news ? last_ : *last_answered_;
  }

  const CallKind kind_;
  Failure last_;
  std::optional<Failure> last_answered_;
  bool maybe_done_ = false;
};

bool MustConfirm(const Core& core, CallKind kind, const std::string& node) {
  if (kind == CallKind::kBeforeLogin) return false;
  const int64_t since_us = core.loop.NowUs() - core.options.metadata_refresh_ms * 1000;
  return kind == CallKind::kChangeOnce || !core.nodes.IsConfirmed(node, since_us);
}

/// A list is as fresh as the node that gives it.
Reply<Freshness> TryList(Core& core, const CallTarget& target,
                         const std::function<Reply<Freshness>(const CallTarget&)>& try_at) {
  const TimeLeft left(core, target.timeout_ms);
  const Reply<Freshness> confirmed =
      ConfirmNode(core, {target.node, std::min(left.ms(), core.options.try_timeout_ms)});
  if (!confirmed.ok()) return confirmed;
  const Reply<Freshness> listed = try_at({target.node, left.ms()});
  return listed.ok() ? confirmed : listed;
}

}  // namespace

void PauseFor(Executor& loop, int64_t pause_ms) {
  AwaitOnLoop(loop, [&loop, pause_ms](Done<Nothing> done) {
    loop.After(pause_ms * 1000, [done = std::move(done)]() mutable { done(Nothing()); });
  });
}

Reply<Freshness> ConfirmNode(Core& core, const CallTarget& target) {
  const auto reply =
      core.channels.Call<v1::DescribeClusterResponse>(target, v1::DescribeClusterRequest());
  if (!reply.ok()) {
    Failure failure = reply.failure();
    failure.fate_unknown = false;  // the caller's own request was not sent
    // An advertised address may lead to anything, so the client must not stay there.
    if (!failure.retriable && !core.nodes.IsBootstrap(target.node)) {
      failure.retriable = !IsRefusal(failure);
      failure.disconnected = true;
    }
    return failure;
  }
  const v1::DescribeClusterResponse& cluster = reply.value();
  if (cluster.cluster_id() == kUnknownClusterId) {
    if (core.nodes.IsBootstrap(target.node)) return Freshness::kMaybeStale;
    return Failure{.error = {ErrorCode::kUnavailable,
                             target.node + " is starting, and does not know its cluster yet"},
                   .retriable = true,
                   .disconnected = true};
  }
  // Behind a tunnel or a published port, an advertised address may lead to another cluster.
  if (core.nodes.IsForeign(target.node, cluster.cluster_id())) {
    return Failure{.error = {ErrorCode::kUnavailable,
                             "the cluster advertises " + target.node +
                                 ", where another cluster answers; name more of its nodes"},
                   .retriable = true,
                   .disconnected = true};
  }
  if (cluster.controller_node_id() == 0) return Freshness::kMaybeStale;  // and so is its list
  std::vector<std::string> addresses;
  for (const v1::Node& node : cluster.nodes()) addresses.push_back(node.grpc_address());
  core.nodes.Learn(addresses);
  core.nodes.Confirm(target.node, cluster.cluster_id(), core.loop.NowUs());
  return Freshness::kCurrent;
}

Reply<Nothing> TryNodes(Core& core, CallKind kind, int64_t timeout_ms,
                        const std::function<Reply<Freshness>(const CallTarget&)>& try_at) {
  if (const Status usable = core.fork_guard.Check(); !usable.ok()) return Failure{usable.error()};
  const TimeLeft left(core, timeout_ms);
  const bool is_quick = kind == CallKind::kQuick || kind == CallKind::kBeforeLogin;
  const int64_t longest_try_ms =
      is_quick ? core.options.try_timeout_ms : std::max<int64_t>(1, timeout_ms / 2);
  const auto try_ms = [&] { return std::min(left.ms(), longest_try_ms); };
  const auto try_node = [&](const std::string& node) -> Reply<Freshness> {
    if (kind == CallKind::kList) return TryList(core, {node, try_ms()}, try_at);
    if (MustConfirm(core, kind, node)) {
      const Reply<Freshness> confirmed = ConfirmNode(core, {node, try_ms()});
      if (!confirmed.ok()) return confirmed.failure();
      // That node would wait for a leader for as long as this call has, and leave the fate unknown.
      if (kind == CallKind::kChangeOnce && confirmed.value() == Freshness::kMaybeStale) {
        return Failure{.error = {ErrorCode::kUnavailable,
                                 "the cluster's controller has no leader now: nothing was changed, "
                                 "try again"},
                       .retriable = true};
      }
    }
    return try_at({node, kind == CallKind::kChangeOnce ? left.ms() : try_ms()});
  };

  FailedTries failures(kind);
  size_t asked_for_fresher = 0;  // nodes, from the first stale answer on
  Backoff backoff(core.options.retry_backoff_ms * 1000, core.options.max_retry_backoff_ms * 1000);
  for (;;) {
    const std::string node = core.nodes.Next();
    const Reply<Freshness> reply = try_node(node);
    const bool is_final = reply.ok() ? reply.value() == Freshness::kCurrent
                                     : !reply.failure().retriable && !reply.failure().disconnected;
    is_final ? core.nodes.Answered(node) : core.nodes.Failed(node);
    if (!reply.ok()) {
      failures.Add(reply.failure());
      if (!failures.MayRepeat()) return failures.Summary(node);
    }
    if (reply.ok() || asked_for_fresher > 0) {
      if (is_final || ++asked_for_fresher >= core.nodes.size() || left.over()) return Nothing();
    } else if (!core.nodes.AllFailed()) {
      if (left.over()) return failures.Summary(node);
    } else {
      const int64_t backoff_ms = backoff.NextUs() / 1000;
      // A try that has next to no time would only hide the cause behind a timeout.
      if (left.ms() <= 2 * backoff_ms) return failures.Summary(node);
      PauseFor(core.loop, backoff_ms);
    }
  }
}

}  // namespace jangada::client
