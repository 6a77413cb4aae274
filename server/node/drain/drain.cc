#include "server/node/drain/drain.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/node/drain/stop_check.h"

namespace jangada::server {
namespace {

constexpr int64_t kLookEveryUs = 50'000;
/// Longer than a transfer may take, so that a group serves between two that fail.
constexpr int64_t kTryEveryUs = 750'000;
/// An operator's check says after so long what it waits for. Under load a replica passes only if it
/// is less far behind than this.
constexpr int64_t kCheckPatienceUs = 3'000'000;

}  // namespace

void Drain::Set(bool drained) {
  if (stopping_ || std::exchange(drained_, drained) == drained) return;
  log::Info("drain changed node={} drained={}", context_.broker.self().value(), drained);
  context_.publisher.SetDraining(drained);
  context_.executor.Cancel(timer_);
  if (drained) KeepHandingOver();
}

void Drain::KeepHandingOver() {
  HandOver(/*try_now=*/true, [](size_t) {});
  timer_ = context_.executor.After(kTryEveryUs, [this] { KeepHandingOver(); });
}

void Drain::HandOver(bool try_now, Callback<size_t> done) {
  ControllerServices* const services = context_.controller_services();
  if (services == nullptr) return done(0);
  const int64_t now_us = context_.executor.NowUs();
  std::vector<NodeId> unfit = services->liveness().LiveNodes(now_us);
  std::erase_if(unfit, [&](NodeId node) { return services->liveness().MayLead(node, now_us); });
  HandOver(try_now, std::move(unfit), std::move(done));
}

void Drain::HandOverWithoutBucket() {
  ControllerServices* const services = context_.controller_services();
  const ClusterMetadataPtr metadata = context_.broker.metadata();
  if (drained_ || services == nullptr || context_.replicas.has_bucket() || !metadata->backup)
    return;
  const Liveness& liveness = services->liveness();
  std::vector<NodeId> unfit;
  for (const auto& [id, node] : metadata->nodes) {
    const bool is_fit =
        liveness.HasBucket(id).value_or(false) && liveness.MayLead(id, context_.executor.NowUs());
    if (!is_fit) unfit.push_back(id);
  }
  if (unfit.size() == metadata->nodes.size()) return;
  HandOver(/*try_now=*/true, std::move(unfit), [](size_t) {});
}

void Drain::HandOver(bool try_now, std::vector<NodeId> unfit, Callback<size_t> done) {
  Replica& controller = context_.controller_services()->replica();
  const std::optional<NodeId> to = Successor(controller.status(), unfit);
  // Refused (another transfer is under way): the next try follows.
  if (to && try_now) (void)controller.TransferLeadership(*to);
  context_.replicas.HandOver(
      try_now, std::move(unfit),
      [this, own = to ? 1U : 0U, done = std::move(done)](size_t led) mutable {
        context_.executor.Post([led = own + led, done = std::move(done)]() mutable { done(led); });
      });
}

void Drain::Check(Callback<Result<StopVerdict>> done) {
  ControllerServices* const services = context_.controller_services();
  if (services == nullptr || !services->controller().is_current()) {
    return done(Error{ErrorCode::kUnavailable,
                      "the node has not caught up with the controller, so it cannot tell what "
                      "depends on it; try again"});
  }
  RunCheck(kCheckPatienceUs, kPatienceUs,
           [done = std::move(done)](StopVerdict verdict) mutable { done(std::move(verdict)); });
}

void Drain::RunCheck(int64_t patience_us, int64_t limit_us, Callback<StopVerdict> done) {
  ControllerServices* const services = context_.controller_services();
  if (services == nullptr) return done(StopVerdict());
  RunStopCheck({.executor = context_.executor,
                .broker = context_.broker,
                .liveness = services->liveness(),
                .controller = services->replica(),
                .drained = drained_ && !stopping_,  // a stop has handed over all that it can
                .patience_us = patience_us,
                .limit_us = limit_us},
               std::move(done));
}

void Drain::BeforeStop(Callback<> done) {
  Set(true);
  stopping_ = true;
  AwaitHandOver(context_.executor.NowUs() + kPatienceUs, std::move(done));
}

void Drain::AwaitHandOver(int64_t deadline_us, Callback<> done) {
  HandOver(/*try_now=*/false, [this, deadline_us, done = std::move(done)](size_t led) mutable {
    const int64_t left_us = deadline_us - context_.executor.NowUs();
    if (left_us <= 0) {
      if (led > 0) log::Warn("stopping while still the leader groups={}", led);
      return done();
    }
    if (led > 0) {
      context_.executor.After(kLookEveryUs, [this, deadline_us, done = std::move(done)]() mutable {
        AwaitHandOver(deadline_us, std::move(done));
      });
      return;
    }
    RunCheck(left_us, left_us, [done = std::move(done)](const StopVerdict& verdict) mutable {
      if (!verdict.obstacles.empty() && !verdict.permanent) {
        log::Info("stopping while still needed reason=\"{}\"", verdict.obstacles.front());
      }
      done();
    });
  });
}

}  // namespace jangada::server
