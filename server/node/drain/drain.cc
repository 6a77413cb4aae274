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
/// Every so many tries also take a successor with a bad link, since some groups have no other.
constexpr uint64_t kLastResortEveryTries = 4;
/// An operator's check says after so long what it waits for. Under load a replica passes only if it
/// is less far behind than this.
constexpr int64_t kCheckPatienceUs = 3'000'000;

}  // namespace

void Drain::Set(bool drained) {
  if (stopping_ || std::exchange(drained_, drained) == drained) return;
  log::Info("drain changed node={} drained={}", context_.broker.self().value(), drained);
  context_.publisher.SetDraining(drained);
  context_.executor.Cancel(timer_);
  if (drained) KeepHandingOver(1);
}

void Drain::KeepHandingOver(uint64_t attempt) {
  HandOver(/*try_now=*/true, UnfitNodes(attempt % kLastResortEveryTries != 0), [](size_t) {});
  timer_ = context_.executor.After(kTryEveryUs, [this, attempt] { KeepHandingOver(attempt + 1); });
}

std::vector<NodeId> Drain::UnfitNodes(bool avoid_bad_links) const {
  ControllerServices* const services = context_.controller_services();
  if (services == nullptr) return {};
  const Liveness& liveness = services->liveness();
  const int64_t now_us = context_.executor.NowUs();
  std::vector<NodeId> unfit = liveness.LiveNodes(now_us);
  std::erase_if(unfit, [&](NodeId node) {
    return liveness.MayLead(node, now_us) && !(avoid_bad_links && liveness.HasBadLink(node));
  });
  return unfit;
}

void Drain::HandOverIfUnfit() {
  ControllerServices* const services = context_.controller_services();
  if (drained_ || services == nullptr) return;
  const ClusterMetadataPtr metadata = context_.broker.metadata();
  const Liveness& liveness = services->liveness();
  const auto has_bucket = [&](NodeId id) {
    if (id == context_.broker.self()) return context_.replicas.has_bucket();
    return liveness.HasBucket(id).value_or(false);
  };
  const int64_t now_us = context_.executor.NowUs();
  const bool needs_bucket =
      metadata->backup && std::ranges::any_of(liveness.LiveNodes(now_us), has_bucket);
  const bool lacks_bucket = needs_bucket && !context_.replicas.has_bucket();
  if (!lacks_bucket && !context_.publisher.links().is_bad()) return;
  std::vector<NodeId> unfit;
  for (const auto& [id, node] : metadata->nodes) {
    // The bucket counts more than the link, or two nodes would hand a group back and forth.
    const bool is_better = lacks_bucket || !liveness.HasBadLink(id);
    const bool is_fit = (!needs_bucket || has_bucket(id)) && liveness.MayLead(id, now_us);
    if (!is_better || !is_fit) unfit.push_back(id);
  }
  if (unfit.size() == metadata->nodes.size()) return;
  HandOver(/*try_now=*/true, std::move(unfit), [](size_t) {});
}

void Drain::HandOver(bool try_now, std::vector<NodeId> unfit, Callback<size_t> done) {
  if (context_.controller_services() == nullptr) return done(0);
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
  auto on_counted = [this, deadline_us, done = std::move(done)](size_t led) mutable {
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
  };
  HandOver(/*try_now=*/false, UnfitNodes(/*avoid_bad_links=*/false), std::move(on_counted));
}

}  // namespace jangada::server
