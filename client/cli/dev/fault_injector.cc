#include "client/cli/dev/fault_injector.h"

#include <algorithm>
#include <csignal>
#include <iostream>

#include "client/cli/context.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/output/output.h"
#include "client/cli/parser/values.h"

namespace jangada::client::dev {
namespace {

constexpr int64_t kDownMs = 1'000;
/// Longer than an election, and than one try of our libraries.
constexpr int64_t kPauseMs = 4'000;
constexpr int64_t kCutMs = 1'000;
/// A cut that has met no request goes on for up to this long.
constexpr int64_t kLongestCutMs = 5'000;
/// A new coordinator begins every member's session again, and a restarted one every transaction's
/// time-out. So a dead client holds the others back until one coordinator has lasted for that long:
/// by default 45 s and 60 s.
constexpr int64_t kRestMs = 70'000;
/// A rest follows the first round that ends after this long.
constexpr int64_t kLeastBetweenRestsUs = 30'000'000;

struct Leader {
  int32_t id;
  std::string of;
};

/// Only partitions with records count, since the application would hardly miss the others.
Leader PickLeader(const ClusterState& state, uint64_t random) {
  std::vector<Leader> leaders;
  for (const PartitionStateView& one : state.partitions) {
    if (one.leader != 0 && one.high_watermark > 0)
      leaders.push_back({one.leader, Shown(one.where)});
  }
  if (leaders.empty()) return {state.cluster.controller, "the controller"};
  return leaders[random % leaders.size()];
}

}  // namespace

Status FaultInjector::Run(int64_t calm_ms) {
  rested_at_us_ = NowUs();
  for (;;) {
    TRY(cluster_.Sleep(calm_ms));
    if (schedule_.kinds().empty()) continue;
    TRY(AwaitRecovery());  // for the present leaders
    TRY(Inject(schedule_.Next()));
    TRY(AwaitRecovery());
    TRY(RestIfDue(calm_ms));
  }
}

Status FaultInjector::RestIfDue(int64_t calm_ms) {
  const bool moves_coordinators = schedule_.kinds() != std::vector{FaultKind::kCut};
  const bool has_coordinators = std::ranges::any_of(
      state_.partitions, [](const auto& one) { return IsInternalTopic(one.where.topic); });
  if (!moves_coordinators || !has_coordinators || calm_ms >= kRestMs ||
      !schedule_.is_between_rounds() || NowUs() - rested_at_us_ < kLeastBetweenRestsUs) {
    return {};
  }
  std::cerr << "jangada dev: no faults for " + std::to_string(kRestMs / 1000) +
                   " s, so that dead consumers and producers can time out\n";
  TRY(cluster_.Sleep(kRestMs - calm_ms));
  rested_at_us_ = NowUs();
  return {};
}

Status FaultInjector::Inject(const Fault& fault) {
  fault_began_ms_ = WallNowUs() / 1000;
  const Leader leader = PickLeader(state_, fault.victim);
  const std::string victim = "node " + std::to_string(leader.id) + ", the leader of " + leader.of;
  switch (fault.kind) {
    case FaultKind::kKill: Report(fault.kind, victim); return Kill({leader.id});
    case FaultKind::kPause: Report(fault.kind, victim); return cluster_.Pause(leader.id, kPauseMs);
    case FaultKind::kRolling:
      Report(fault.kind, "each node restarts in turn");
      return RestartEach();
    case FaultKind::kKillAll: Report(fault.kind, "all nodes at once"); return Kill(cluster_.ids());
    case FaultKind::kCut: return Cut();
  }
  return {};
}

Status FaultInjector::Kill(const std::vector<int32_t>& ids) {
  TRY(cluster_.Stop(ids, SIGKILL));
  TRY(cluster_.Sleep(kDownMs));
  return cluster_.Start(ids);
}

Status FaultInjector::RestartEach() {
  for (const int32_t id : cluster_.ids()) {
    TRY(cluster_.Stop({id}, SIGTERM));
    TRY(cluster_.Start({id}));
    TRY(AwaitRecovery());
  }
  return {};
}

Status FaultInjector::Cut() {
  const auto counter = [this](Api api) {
    return [this, api, before = network_.cuts(api)] { return network_.cuts(api) - before; };
  };
  const auto grpc = counter(Api::kGrpc);
  const auto kafka = counter(Api::kKafka);
  Status slept;
  network_.SetCutting(true);
  for (int64_t ms = 0; slept.ok() && grpc() + kafka() == 0 && ms < kLongestCutMs; ms += kCutMs) {
    slept = cluster_.Sleep(kCutMs);
  }
  network_.SetCutting(false);
  if (grpc() + kafka() == 0) {
    Print("no connection was cut, because no client sent a request");
  } else {
    Report(FaultKind::kCut, std::to_string(grpc()) + " gRPC and " + std::to_string(kafka()) +
                                " Kafka connections lost an answer");
  }
  return slept;
}

Status FaultInjector::AwaitRecovery() {
  Result<ClusterState> state = cluster_.AwaitHealthy();
  // The application may be the cause, as by draining a node, so its run goes on.
  while (!state.ok() && state.error().code == ErrorCode::kTimeout) {
    std::cerr << "jangada dev: faults wait for a healthy cluster: " + state.error().message + "\n";
    state = cluster_.AwaitHealthy();
  }
  TRY_ASSIGN(state_, std::move(state));
  return cluster_.Sleep(1);  // no fault is counted for a command that has ended meanwhile
}

void FaultInjector::Report(FaultKind kind, const std::string& what) {
  ++counts_[kind];
  Print(FaultName(kind) + ": " + what);
}

void FaultInjector::Print(const std::string& text) const {
  std::cerr << "jangada dev: " + TimeText(fault_began_ms_) + " " + text + "\n";
}

std::string FaultInjector::Summary() const {
  int64_t total = 0;
  std::vector<std::string> parts;
  for (const FaultKind kind : schedule_.kinds()) {
    const int64_t count = counts_.contains(kind) ? counts_.at(kind) : 0;
    total += count;
    parts.push_back(std::to_string(count) + " " + FaultName(kind));
  }
  return Counted(total, "fault") + " with --seed " + std::to_string(schedule_.seed()) + ": " +
         Joined(parts, ", ");
}

}  // namespace jangada::client::dev
