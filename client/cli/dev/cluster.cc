#include "client/cli/dev/cluster.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>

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

std::string AddressAt(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }

std::string LastLineOf(const std::string& path) {
  std::ifstream file(path);
  std::string last;
  for (std::string line; std::getline(file, line);) last = line;
  return last;
}

/// The cluster as one node sees it; an error says what is missing. A new client has no reconnect
/// backoff to wait for, and leaves no connection that the relay could count as the application's.
Result<ClusterState> CheckHealthAt(const std::string& address, CatchUpWatch& watch) {
  TRY_ASSIGN(const auto client, Client::Make({.bootstrap = {address}}));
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

Status Cluster::Create(int32_t node_count, Network& network, bool is_relayed) {
  if (access(server_.c_str(), X_OK) != 0) {
    return Error{ErrorCode::kIoError, "cannot run " + server_.string() +
                                          "; install jangada-server in the directory of jangada"};
  }
  for (int32_t id = 1; id <= node_count; ++id) {
    Node node{.id = id};
    for (uint16_t* port : {&node.peer, &node.http, &node.grpc, &node.kafka}) {
      TRY_ASSIGN(*port, network.ReservePort());
    }
    node.advertised_grpc = node.grpc;
    node.advertised_kafka = node.kafka;
    if (is_relayed) {
      TRY_ASSIGN(node.advertised_grpc, network.RelayTo(node.grpc, Api::kGrpc));
      TRY_ASSIGN(node.advertised_kafka, network.RelayTo(node.kafka, Api::kKafka));
    }
    nodes_.push_back(node);
  }
  TRY(Start(ids()));
  const Result<ClusterState> healthy = AwaitHealthy();
  if (healthy.ok()) return {};
  return Error{ErrorCode::kInternal, "the cluster did not start: " + healthy.error().message};
}

std::string Cluster::PathOf(const Node& node) const {
  return directory_ / ("node-" + std::to_string(node.id));
}

std::vector<std::string> Cluster::SettingsOf(const Node& node) const {
  std::vector<std::string> seeds;
  for (const Node& one : nodes_)
    seeds.push_back(std::to_string(one.id) + "@" + AddressAt(one.peer));
  return {"data_dir=" + PathOf(node),
          "node.id=" + std::to_string(node.id),
          "cluster.seed_nodes=" + Joined(seeds, ","),
          "peer.listen=" + AddressAt(node.peer),
          "http.listen=" + AddressAt(node.http),
          "grpc.listen=" + AddressAt(node.grpc),
          "kafka.listen=" + AddressAt(node.kafka),
          "grpc.advertised=" + AddressAt(node.advertised_grpc),
          "kafka.advertised=" + AddressAt(node.advertised_kafka),
          "groups.initial_rebalance_delay_ms=0",
          "shards=1",
          "storage.reserve_space=false"};
}

Status Cluster::Start(const std::vector<int32_t>& ids) {
  for (const int32_t id : ids) {
    Node& node = nodes_.at(id - 1);
    Program program{.words = {server_.string()}, .environment = NodeEnvironment()};
    for (const std::string& setting : SettingsOf(node)) program.words.push_back("--set=" + setting);
    TRY_ASSIGN(node.pid, supervisor_.StartNode(std::move(program), PathOf(node) + ".log"));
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
  for (size_t asked = 0;;) {
    Result<ClusterState> state = CheckHealthAt(AddressAt(nodes_[asked].grpc), watch);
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

std::string Cluster::ConsoleUrl() const { return "http://" + AddressAt(nodes_.front().http) + "/"; }

}  // namespace jangada::client::dev
