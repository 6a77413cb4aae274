#include "client/cli/balance/moves.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <list>
#include <set>
#include <thread>
#include <utility>

#include "client/admin/maintenance.h"
#include "client/admin/partition_states.h"
#include "client/cli/balance/move_window.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtMovesEveryUs = 200'000;
constexpr int64_t kCallTimeoutMs = 5'000;
/// Each call waits for a commit of the controller, and those that come together share one.
constexpr size_t kCallsAtOnce = 16;
/// Well within the lease of a copy rate.
constexpr int64_t kRenewEveryUs = 2'000'000;
/// For a change to reach a partition's leader; also for a preferred leader to take over, which the
/// cluster sees to in any case.
constexpr int64_t kSettleUs = 15'000'000;
/// Without a --timeout, a cluster that answers nothing for so long ends the command.
constexpr int64_t kSilenceUs = 60'000'000;
/// For a node that has just started to hear from all the others.
constexpr int64_t kMeetNodesUs = 3'000'000;

bool MayPass(const Error& error) {
  return error.code == ErrorCode::kUnavailable || error.code == ErrorCode::kTimeout ||
         error.code == ErrorCode::kShuttingDown;
}

Error ChangedMeanwhile(const Move& move) {
  return {ErrorCode::kFailedPrecondition,
          Shown(move.where) + " was changed since the plan was made"};
}

/// A plan must not take a node for down only because the one that answers has not met it yet.
Result<TopicsView> DescribeOnceNodesHaveMet(const Context& context) {
  const int64_t until_us = NowUs() + std::min(kMeetNodesUs, context.timeout_ms * 1000 / 2);
  for (;;) {
    TRY_ASSIGN(TopicsView view, context.client.DescribeTopics({}, context.timeout_ms));
    if (std::ranges::all_of(view.nodes, &NodeView::live) || NowUs() >= until_us) return view;
    if (!StopSignal().WaitFor(kLookAtMovesEveryUs))
      return Error{ErrorCode::kInternal, "interrupted"};
  }
}

class Mover {
 public:
  Mover(const Context& context, const Layout& layout, const std::vector<Move>& moves,
        const MoveLimits& limits)
      : context_(context),
        layout_(layout),
        moves_(moves),
        limits_(limits),
        window_(layout, limits.rate.value,
                limits.parallel > 0 ? std::optional<int64_t>(limits.parallel) : std::nullopt,
                NowUs()),
        progress_(context.output) {
    for (const Move& move : moves) total_bytes_ += move.copy_bytes;
  }

  Status Run() {
    const StopSignal stop;
    const int64_t began_us = NowUs();
    for (int64_t answered_us = began_us;;) {
      const int64_t look_us = NowUs();
      const Status stepped = Step();
      if (done_ == moves_.size()) return stepped;
      if (stepped.ok()) {
        answered_us = NowUs();
      } else if (!MayPass(stepped.error()) || NowUs() - answered_us > kSilenceUs) {
        return done_ == 0 && under_way_.empty() ? stepped.error() : Unfinished(stepped.error());
      }
      if (progress_.Due()) progress_.Show(Done() + waits_for_);
      if (context_.timeout_given && NowUs() - began_us >= context_.timeout_ms * 1000) {
        return Unfinished({ErrorCode::kTimeout, "not done within --timeout" + waits_for_});
      }
      // A look at thousands of partitions is work for the cluster, too.
      if (!stop.WaitFor(std::clamp(NowUs() - look_us, kLookAtMovesEveryUs, kRenewEveryUs))) {
        return Unfinished({ErrorCode::kInternal, "interrupted"});
      }
    }
  }

 private:
  struct Active {
    const Move* move = nullptr;
    MoveWindow::Kind kind = MoveWindow::Kind::kFree;
    int32_t leader = 0;          // when it was last looked at
    bool has_old_limit = false;  // an earlier command began it, perhaps at a lower rate
    int64_t began_us = 0;
    int64_t arrived_us = 0;
  };

  static bool NeedsRate(const Active* one) {
    return one->kind == MoveWindow::Kind::kLimited || one->has_old_limit;
  }

  Status Step() {
    TRY(Follow());
    for (; next_ < moves_.size(); ++next_) {
      const auto kind = window_.Admit(moves_[next_], NowUs());
      if (!kind) break;
      admitted_.push_back({&moves_[next_], *kind});
    }
    TRY_ASSIGN(const std::vector<Active*> ready, FindReady());
    if (std::ranges::any_of(ready, NeedsRate) || NowUs() >= renew_us_) LimitRates(ready);
    return Begin(ready);
  }

  Result<PartitionStates> Look(std::list<Active>& some) const {
    std::vector<TopicPartition> partitions;
    for (const Active& one : some) partitions.push_back(one.move->where);
    TRY_ASSIGN(PartitionStates states,
               DescribeEachPartition(context_.client, partitions, kCallTimeoutMs));
    for (Active& one : some) one.leader = states[one.move->where].leader;
    return states;
  }

  Status Follow() {
    TRY_ASSIGN(const PartitionStates states, Look(under_way_));
    waits_for_.clear();
    for (auto one = under_way_.begin(); one != under_way_.end();) {
      const Move& move = *one->move;
      const PartitionStateView& state = states.at(move.where);
      if (state.desired_replicas != move.to && NowUs() - one->began_us > kSettleUs)
        return ChangedMeanwhile(move);
      if (one->arrived_us == 0 && HasArrived(state, move.to)) {
        one->arrived_us = NowUs();
        window_.OnArrived(move, one->kind, one->arrived_us);
        if (one->kind == MoveWindow::Kind::kLimited) renew_us_ = 0;  // the others get its share
      }
      const bool led = state.from_leader && state.leader == move.to.front();
      if (one->arrived_us == 0 || (!led && NowUs() - one->arrived_us < kSettleUs)) {
        if (waits_for_.empty()) waits_for_ = WaitsFor(state);
        ++one;
        continue;
      }
      window_.OnDone(one->kind);
      one = under_way_.erase(one);
      ++done_;
      done_bytes_ += move.copy_bytes;
      if (context_.output.json) continue;
      progress_.Wipe();
      TRY(context_.output.Print(Done() + ": " + Shown(move.where) + " is on " +
                                JoinNumbers(move.to) +
                                (led ? "\n" : "; the first leads it once it can\n")));
    }
    return {};
  }

  /// The admitted moves that can begin now.
  Result<std::vector<Active*>> FindReady() {
    TRY_ASSIGN(const PartitionStates states, Look(admitted_));
    std::vector<Active*> ready;
    for (Active& one : admitted_) {
      const Move& move = *one.move;
      const PartitionStateView& state = states.at(move.where);
      const bool has_begun = state.desired_replicas == move.to;
      if (!has_begun && state.desired_replicas != move.from) return ChangedMeanwhile(move);
      // Only a leader can carry a move out, and until then status would count the wrong replicas.
      if (state.from_leader || has_begun) {
        one.has_old_limit = has_begun && move.copies > 0;
        ready.push_back(&one);
      } else if (waits_for_.empty()) {
        waits_for_ = WaitsFor(state);
      }
    }
    return ready;
  }

  /// What is left after an error, or when the rates are due for renewal, stays admitted.
  Status Begin(const std::vector<Active*>& ready) {
    const int64_t until_us = NowUs() + kRenewEveryUs;
    std::vector<Status> outcomes(std::min(ready.size(), kCallsAtOnce));
    std::atomic<size_t> next = 0;
    std::vector<std::thread> callers;
    for (Status& outcome : outcomes) {
      callers.emplace_back([&] {
        for (size_t i = next++; i < ready.size(); i = next++) {
          const Move& move = *ready[i]->move;
          outcome = context_.client.MovePartition(move.where, move.to, kCallTimeoutMs);
          if (outcome.ok()) ready[i]->began_us = NowUs();
          if (!outcome.ok() || NowUs() >= until_us) next = ready.size();
          if (!outcome.ok()) return;
        }
      });
    }
    for (std::thread& caller : callers) caller.join();
    const auto has_begun = [](const Active& one) { return one.began_us != 0; };
    std::ranges::copy_if(admitted_, std::back_inserter(under_way_), has_begun);
    admitted_.remove_if(has_begun);
    for (const Status& outcome : outcomes) TRY(outcome);
    return {};
  }

  static std::string WaitsFor(const PartitionStateView& state) {
    if (!state.from_leader) return "; " + Shown(state.where) + " has no leader";
    for (const ReplicaStateView& replica : state.replicas) {
      if (replica.voter) continue;
      return "; " + Shown(state.where) + ": node " + std::to_string(replica.node) +
             (replica.live
                  ? " lacks " + Grouped(static_cast<int64_t>(replica.lag_entries)) + " log entries"
                  : " does not answer");
    }
    return {};
  }

  /// Shares the rate among the limited moves: those under way, and those that are about to begin.
  /// Every old replica is told, since any of them may come to lead; one that does not answer is
  /// tried again at the renewal.
  void LimitRates(std::vector<Active*> copying) {
    for (Active& one : under_way_) {
      if (one.arrived_us == 0) copying.push_back(&one);
    }
    std::erase_if(copying, std::not_fn(NeedsRate));
    int64_t copies = 0;
    for (const Active* one : copying) copies += one->move->copies;
    std::set<int32_t> silent;
    for (Active* one : copying) {
      one->has_old_limit = false;
      const int64_t share = std::max<int64_t>(limits_.rate.value / copies, 1);
      for (const int32_t id : one->move->from) {
        if (silent.contains(id) || !layout_.nodes.contains(id)) continue;
        const NodeView& node = layout_.nodes.at(id).view;
        if (!node.live && one->leader != id) continue;
        if (!calls_.LimitCopyRate(node, one->move->where, share).ok()) silent.insert(id);
      }
    }
    renew_us_ = NowUs() + kRenewEveryUs;
  }

  std::string Done() const {
    const std::string text = std::to_string(done_) + " of " + Counted(std::ssize(moves_), "move");
    return total_bytes_ == 0
               ? text
               : text + ", " + BytesText(done_bytes_) + " of " + BytesText(total_bytes_);
  }

  Error Unfinished(const Error& why) const {
    return {why.code, Sentence(why.message) + " (" + Done() +
                          "); moves that have begun continue: repeat the command for the rest"};
  }

  const Context& context_;
  const Layout& layout_;
  const std::vector<Move>& moves_;
  const MoveLimits limits_;
  MoveWindow window_;
  MaintenanceCalls calls_{context_.client, kCallTimeoutMs};
  Progress progress_;
  size_t next_ = 0;             // the first move that the window has not admitted
  std::list<Active> admitted_;  // and not begun
  std::list<Active> under_way_;
  size_t done_ = 0;
  int64_t done_bytes_ = 0;
  int64_t total_bytes_ = 0;
  int64_t renew_us_ = 0;
  std::string waits_for_;
};

}  // namespace

Option RateOption(MoveLimits* limits) {
  return {
      .names = "--rate",
      .value = "SIZE",
      .target = &limits->rate,
      .help = "Copy at most so much a second to new replicas, beyond what is produced meanwhile",
      .at_least = 1};
}

Result<Layout> ReadLayout(const Context& context) {
  TRY_ASSIGN(const TopicsView view, DescribeOnceNodesHaveMet(context));
  if (view.controller == 0) {
    return Error{
        ErrorCode::kUnavailable,
        "the controller has no leader, so nothing can be moved: see `jangada cluster status`"};
  }
  Layout layout;
  std::map<TopicPartition, int64_t> sizes;
  MaintenanceCalls calls(context.client, kCallTimeoutMs);
  for (const NodeView& node : view.nodes) {
    Layout::Node& entry = layout.nodes[node.id] = {node};
    if (!node.live || node.grpc_address.empty()) {
      entry.trouble = node.grpc_address.empty() ? "not started yet" : "down";
      continue;
    }
    TRY_ASSIGN(const auto replicas, calls.DescribeReplicas(node));
    if (node.draining) entry.trouble = "drained";
    if (node.disk_stalled_ms > 0) entry.trouble = "waiting for a disk that hangs";
    if (replicas.removing) entry.trouble = "being removed";
    for (const auto& [where, bytes] : replicas.bytes) sizes[where] = std::max(sizes[where], bytes);
  }
  for (const TopicView& topic : view.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const TopicPartition where{topic.name, static_cast<int32_t>(i)};
      layout.partitions.push_back({where, topic.partitions[i].replicas, sizes[where]});
      for (const int32_t node : topic.partitions[i].replicas) {
        if (!layout.nodes.contains(node)) layout.nodes[node].trouble = "being removed";
      }
    }
  }
  return layout;
}

Status RunMoves(const Context& context, const Layout& layout, const std::vector<Move>& moves,
                const MoveLimits& limits) {
  return Mover(context, layout, moves, limits).Run();
}

bool HasArrived(const PartitionStateView& state, std::vector<int32_t> wanted) {
  std::vector<int32_t> voters = VotersOf(state);
  std::vector<int32_t> desired = state.desired_replicas;
  for (auto* nodes : {&voters, &desired, &wanted}) std::sort(nodes->begin(), nodes->end());
  return state.from_leader && !state.reassigning && voters == wanted && desired == wanted;
}

}  // namespace jangada::client
