#include "server/grpc/admin/listener_checks.h"

#include <optional>
#include <utility>

#include "base/host_port.h"
#include "server/net/grpc_tls.h"

namespace jangada::server::grpc_api {
namespace {

using Listener = v1::NodeReport::Listener;
using Kind = ProbeTarget::Kind;

constexpr int64_t kPatienceUs = 1'500'000;
/// What has not been tried by then is left out, and is known at the next call.
constexpr int64_t kRoundUs = kPatienceUs + 200'000;
constexpr int64_t kSoundForUs = 5'000'000;
constexpr int64_t kFaultyForUs = 1'000'000;
constexpr size_t kMaxWaiting = 64;

struct Check {
  int32_t node = 0;
  std::string listener;  // empty: the TLS between nodes
  std::string address;
  ProbeTarget target;
};

std::optional<ProbeTarget> TargetAt(const std::string& address, Kind kind, bool tls) {
  const Result<HostPort> parsed = ParseHostPort(address);
  if (!parsed.ok()) return std::nullopt;
  return ProbeTarget{.kind = kind, .host = parsed->host, .port = parsed->port, .tls = tls};
}

void AddListeners(const v1::NodeReport& report, bool is_own, std::vector<Check>& checks) {
  for (const Listener& listener : report.listeners()) {
    // The report itself came from the gRPC address.
    const bool is_grpc = listener.protocol() == Listener::GRPC;
    if (listener.external() || (is_grpc && !listener.tls())) continue;
    if (listener.local() && !is_own) continue;
    const Kind spoken = listener.protocol() == Listener::KAFKA ? Kind::kKafka : Kind::kHttp;
    std::optional target =
        TargetAt(listener.address(), is_grpc ? Kind::kCertificate : spoken, listener.tls());
    if (!target) continue;
    target->identity = ListenerIdentity(report.node_id(), listener.name(), report.cluster_id());
    checks.push_back({report.node_id(), listener.name(), listener.address(), *target});
  }
}

std::vector<Check> ChecksFor(const diagnosis::Evidence& evidence, const GrpcTls* between_nodes) {
  std::vector<Check> checks;
  AddListeners(evidence.view, /*is_own=*/true, checks);
  for (const v1::NodeReport::Member& member : evidence.view.members()) {
    const auto probe = evidence.probes.find(member.node_id());
    if (probe == evidence.probes.end() || member.node_id() == evidence.view.node_id()) continue;
    if (const std::optional<v1::NodeReport>& report = probe->second.report) {
      AddListeners(*report, /*is_own=*/false, checks);
    } else if (probe->second.was_cut_short) {
      const bool tls = DialsWithTls(between_nodes, NodeId(member.node_id()));
      const std::optional target = TargetAt(member.grpc_address(), Kind::kTlsAgreement, tls);
      if (target) checks.push_back({member.node_id(), "", member.grpc_address(), *target});
    }
  }
  return checks;
}

/// The checks of one call. Whoever takes `done` ends it, and later outcomes are dropped.
struct Round {
  std::mutex mutex;
  size_t missing = 0;
  Callback<> done;
};

void End(Round& round, std::unique_lock<std::mutex> lock) {
  Callback<> done = std::exchange(round.done, nullptr);
  lock.unlock();
  if (done) done();
}

}  // namespace

ListenerChecks::~ListenerChecks() {
  for (const auto& thread : threads_) {
    if (thread != nullptr) thread->Stop();
  }
}

void ListenerChecks::Run(diagnosis::Evidence& evidence, Callback<> done) {
  const std::vector<Check> checks = ChecksFor(evidence, between_nodes_);
  if (checks.empty()) return done();
  const auto round = std::make_shared<Round>();
  round->missing = checks.size();
  round->done = std::move(done);
  RunAfter(kRoundUs, [round] { End(*round, std::unique_lock(round->mutex)); });
  for (const Check& check : checks) {
    Try(check.target, [round, check, &evidence](const std::string& fault) {
      std::unique_lock lock(round->mutex);
      if (!round->done) return;
      if (!fault.empty() && check.listener.empty()) {
        evidence.probes[check.node].tls_fault = fault;
      } else if (!fault.empty()) {
        evidence.probes[check.node].listener_faults[check.listener] = {check.address, fault};
      }
      if (--round->missing == 0) End(*round, std::move(lock));
    });
  }
}

void ListenerChecks::Try(const ProbeTarget& target, Callback<std::string> done) {
  std::unique_lock lock(mutex_);
  std::erase_if(outcomes_, [now = Now()](const auto& one) {
    return one.second.waiting.empty() && one.second.valid_until <= now;
  });
  const auto [known, is_new] = outcomes_.try_emplace(target);
  Outcome& outcome = known->second;
  if (!is_new && (outcome.waiting.empty() || outcome.waiting.size() == kMaxWaiting)) {
    const std::string fault = outcome.fault;
    lock.unlock();
    return done(fault);
  }
  outcome.waiting.push_back(std::move(done));
  if (!is_new) return;
  std::unique_ptr<ThreadExecutor>& thread = threads_.at(turn_++ % threads_.size());
  if (thread == nullptr) thread = std::make_unique<ThreadExecutor>("probe");
  thread->Post([this, target] { OnTried(target, ProbeListener(target, own_, kPatienceUs)); });
}

void ListenerChecks::OnTried(const ProbeTarget& target, const std::string& fault) {
  std::unique_lock lock(mutex_);
  Outcome& outcome = outcomes_.at(target);
  outcome.fault = fault;
  outcome.valid_until = AfterNow(fault.empty() ? kSoundForUs : kFaultyForUs);
  std::vector<Callback<std::string>> waiting = std::exchange(outcome.waiting, {});
  lock.unlock();
  for (Callback<std::string>& done : waiting) done(fault);
}

}  // namespace jangada::server::grpc_api
