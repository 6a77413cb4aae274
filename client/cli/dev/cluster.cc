#include "client/cli/dev/cluster.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>

#include "base/invalid.h"
#include "client/cli/cert/folder.h"
#include "client/cli/dev/variables.h"
#include "client/cli/output/output.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/parser/values.h"
#include "client/cli/status/catch_up_watch.h"
#include "jangada/client.h"

namespace jangada::client::dev {
namespace {

constexpr int64_t kPatienceUs = 120'000'000;
constexpr int64_t kCheckEveryMs = 20;
/// A signal, or the end of the command, goes unnoticed during a call.
constexpr int64_t kCallTimeoutMs = 2'000;
constexpr char kNodeHolder[] = "node";
/// How the server's check says that the options ask for TLS or authentication.
constexpr char kNeedsCertificates[] = "tls.dir: must be set";

std::string AddressAt(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }

std::string LastLineOf(const std::string& path) {
  std::ifstream file(path);
  std::string last;
  for (std::string line; std::getline(file, line);) last = line;
  return last;
}

/// The nodes share one certificate, since they share their host.
Status MakeCertificates(const std::string& path, std::vector<std::string> hosts) {
  hosts.insert(hosts.end(), {"localhost", "127.0.0.1", "::1"});
  const cert::Folder folder(path);
  TRY_ASSIGN(const cert::Identity authority, cert::MakeAuthority());
  TRY(folder.AddAuthority(authority));
  const cert::Holder holders[] = {{.name = cert::kAdminName, .unit = cert::kAdminUnit},
                                  {.name = kNodeHolder, .unit = cert::kNodeUnit, .hosts = hosts}};
  for (const cert::Holder& holder : holders) {
    TRY_ASSIGN(const cert::Identity identity, cert::Issue(authority, holder, cert::kAuthorityDays));
    TRY(folder.Add(holder.name, identity));
  }
  return {};
}

/// Whether the printed configuration has this value.
bool HasValue(const std::string& printed, const std::string& key, const std::string& value) {
  return printed.find("\n" + key + ": " + value + "\n") != std::string::npos ||
         printed.find("\n" + key + ": \"" + value + "\"\n") != std::string::npos;
}

/// The cluster as one node sees it; an error says what is missing. A new client has no reconnect
/// backoff to wait for, and leaves no connection that the relay could count as the application's.
Result<ClusterState> CheckHealthAt(const std::string& address, const SecurityOptions& security,
                                   CatchUpWatch& watch) {
  TRY_ASSIGN(const auto client, Client::Make({.bootstrap = {address}, .security = security}));
  TRY_ASSIGN(const bool is_serving, client->IsServing(address, kCallTimeoutMs));
  if (!is_serving) return Error{ErrorCode::kUnavailable, "it does not serve"};
  ClusterState state;
  TRY_ASSIGN(state.cluster, client->DescribeCluster(kCallTimeoutMs));
  TRY_ASSIGN(state.partitions, client->DescribePartitions({}, kCallTimeoutMs));
  watch.Look(state.partitions);
  for (PartitionStateView& one : state.partitions) watch.Correct(one, /*replication_factor=*/1);
  const auto missing = WhatIsMissing(state.cluster, state.partitions, /*all_caught_up=*/true);
  if (!missing.empty()) return Error{ErrorCode::kUnavailable, missing.front()};
  return state;
}

}  // namespace

Result<ClusterState> Cluster::Create(const Layout& layout, Network& network) {
  if (access(server_.c_str(), X_OK) != 0) {
    return Error{ErrorCode::kIoError, "cannot run " + server_.string() +
                                          "; install jangada-server in the directory of jangada"};
  }
  TRY(ReservePorts(layout, network));
  if (!settings_.empty()) TRY(CheckSettings());
  TRY(Start(ids()));
  Result<ClusterState> healthy = AwaitHealthy();
  if (healthy.ok()) return healthy;
  return Error{ErrorCode::kInternal, "the cluster did not start: " + healthy.error().message};
}

Status Cluster::ReservePorts(const Layout& layout, Network& network) {
  for (int32_t id = 1; id <= layout.nodes; ++id) {
    Node& node = nodes_.emplace_back(Node{.id = id});
    const auto reserve = [&](Api api, int32_t first, uint16_t& own,
                             uint16_t& advertised) -> Status {
      const auto wanted = static_cast<uint16_t>(first == 0 ? 0 : first + id - 1);
      TRY_ASSIGN(own, network.ReservePort(layout.is_relayed ? 0 : wanted));
      TRY_ASSIGN(advertised,
                 layout.is_relayed ? network.RelayTo(own, api, wanted) : Result<uint16_t>(own));
      return {};
    };
    TRY(reserve(Api::kGrpc, layout.grpc_port, node.grpc, node.advertised_grpc));
    TRY(reserve(Api::kKafka, layout.kafka_port, node.kafka, node.advertised_kafka));
    TRY_ASSIGN(node.peer, network.ReservePort());
    TRY_ASSIGN(node.http, network.ReservePort());
  }
  return {};
}

Status Cluster::CheckSettings() {
  Result<std::string> printed = PrintConfig();
  if (!printed.ok() && printed.error().message.find(kNeedsCertificates) != std::string::npos) {
    TRY(MakeCertificates(certificates_, settings_.KafkaHosts()));
    has_certificates_ = true;
    printed = PrintConfig();
  }
  if (!printed.ok()) return printed.error();
  grpc_has_tls_ = has_certificates_ && !HasValue(*printed, "tls.mode", "off");
  http_has_tls_ = HasValue(*printed, "tls.http_mode", "auto")
                      ? grpc_has_tls_
                      : !HasValue(*printed, "tls.http_mode", "off");
  return {};
}

Result<std::string> Cluster::PrintConfig() {
  const std::string file = directory_ / "config.yaml";
  unlink(file.c_str());
  Program program = ServerOf(nodes_.front());
  program.words.emplace_back("--print-config");
  TRY_ASSIGN(const pid_t pid, supervisor_.StartNode(std::move(program), file));
  while (!supervisor_.ExitCode(pid)) TRY(supervisor_.Sleep(1));
  TRY_ASSIGN(std::string printed, ReadWholeFile(file));
  if (supervisor_.ExitCode(pid) == 0) return printed;
  std::ranges::replace(printed, '\n', ' ');
  return Invalid("the nodes refuse their options: " + std::string(Trimmed(printed)));
}

std::string Cluster::PathOf(const Node& node) const {
  return directory_ / ("node-" + std::to_string(node.id));
}

Program Cluster::ServerOf(const Node& node) const {
  std::vector<std::string> seeds;
  for (const Node& one : nodes_)
    seeds.push_back(std::to_string(one.id) + "@" + AddressAt(one.peer));
  std::vector<std::string> settings = {"data_dir=" + PathOf(node),
                                       "node.id=" + std::to_string(node.id),
                                       "cluster.seed_nodes=" + Joined(seeds, ","),
                                       "peer.listen=" + AddressAt(node.peer),
                                       "http.listen=" + AddressAt(node.http),
                                       "grpc.listen=" + AddressAt(node.grpc),
                                       "kafka.listen=" + AddressAt(node.kafka),
                                       "grpc.advertised=" + AddressAt(node.advertised_grpc),
                                       "kafka.advertised=" + AddressAt(node.advertised_kafka)};
  if (has_certificates_) settings.push_back("tls.dir=" + (certificates_ / kNodeHolder).string());
  for (const std::string& setting : settings_.Of(node.id)) settings.push_back(setting);
  Program program{.words = {server_.string()}, .environment = NodeEnvironment()};
  for (const std::string& setting : settings) program.words.push_back("--set=" + setting);
  return program;
}

Status Cluster::Start(const std::vector<int32_t>& ids) {
  for (const int32_t id : ids) {
    Node& node = nodes_.at(id - 1);
    TRY_ASSIGN(node.pid, supervisor_.StartNode(ServerOf(node), PathOf(node) + ".log"));
  }
  return {};
}

Status Cluster::Stop(const std::vector<int32_t>& ids, int signal) {
  std::vector<pid_t> stopping;
  for (const int32_t id : ids) stopping.push_back(std::exchange(nodes_.at(id - 1).pid, 0));
  for (const pid_t pid : stopping) supervisor_.Signal(pid, signal);
  const int64_t kill_at_us = NowUs() + kPatienceUs;
  for (const pid_t pid : stopping) {
    while (!supervisor_.ExitCode(pid)) {
      if (NowUs() >= kill_at_us) supervisor_.Signal(pid, SIGKILL);
      TRY(Sleep(kCheckEveryMs));
    }
  }
  return {};
}

Status Cluster::Pause(int32_t id, int64_t ms) {
  supervisor_.Signal(nodes_.at(id - 1).pid, SIGSTOP);
  TRY(Sleep(ms));
  supervisor_.Signal(nodes_.at(id - 1).pid, SIGCONT);
  return {};
}

Status Cluster::Sleep(int64_t ms) {
  for (const int64_t until_us = NowUs() + ms * 1000; NowUs() < until_us;) {
    TRY(supervisor_.Sleep(kCheckEveryMs));
    for (const Node& node : nodes_) {
      const std::optional<int> code = node.pid == 0 ? std::nullopt : supervisor_.ExitCode(node.pid);
      if (!code) continue;
      return Error{ErrorCode::kInternal,
                   "node " + std::to_string(node.id) + " exited unexpectedly with code " +
                       std::to_string(*code) +
                       "; its log ends with: " + LastLineOf(PathOf(node) + ".log")};
    }
  }
  return {};
}

Result<ClusterState> Cluster::AwaitHealthy() {
  const int64_t began_us = NowUs();
  CatchUpWatch watch;
  SecurityOptions security;
  if (grpc_has_tls_) {  // as a node, whose rights no option, ACL or quota of a test takes away
    security.ca_file = certificates_ / "ca.crt";
    security.cert_file = certificates_ / kNodeHolder / "tls.crt";
  }
  for (size_t asked = 0;;) {
    Result<ClusterState> state = CheckHealthAt(AddressAt(nodes_[asked].grpc), security, watch);
    if (state.ok()) {
      if (++asked == nodes_.size()) return state;
      continue;
    }
    const int64_t waited_us = NowUs() - began_us;
    if (waited_us >= kPatienceUs) {
      return Error{ErrorCode::kTimeout,
                   "at node " + std::to_string(nodes_[asked].id) + ", " + state.error().message};
    }
    TRY(Sleep(std::max(kCheckEveryMs, waited_us / 20'000)));  // prolongs the wait by a twentieth
  }
}

std::vector<int32_t> Cluster::ids() const {
  std::vector<int32_t> all;
  for (const Node& node : nodes_) all.push_back(node.id);
  return all;
}

std::string Cluster::Bootstrap(Api api) const {
  std::vector<std::string> addresses;
  for (const Node& node : nodes_) {
    addresses.push_back(
        AddressAt(api == Api::kGrpc ? node.advertised_grpc : node.advertised_kafka));
  }
  return Joined(addresses, ",");
}

std::string Cluster::ConsoleUrl() const {
  return (http_has_tls_ ? "https://" : "http://") + AddressAt(nodes_.front().http) + "/";
}

std::string Cluster::AdminTlsDir() const {
  return grpc_has_tls_ ? (certificates_ / cert::kAdminName).string() : "";
}

}  // namespace jangada::client::dev
