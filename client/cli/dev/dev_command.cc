#include "client/cli/dev/dev_command.h"

#include <algorithm>
#include <cctype>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <string_view>

#include "base/invalid.h"
#include "client/cli/context.h"
#include "client/cli/dev/fault_injector.h"
#include "client/cli/dev/scratch_directory.h"
#include "client/cli/dev/signals.h"
#include "client/cli/dev/variables.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr int32_t kMaxDevNodes = 9;

struct DevOptions {
  dev::Layout layout;
  std::vector<std::string> settings;
  std::vector<std::string> faults;
  int64_t seed = -1;  // not given
  Duration calm{3'000};
  std::vector<std::string> command;
};

void Warn(const std::string& sentence) { std::cerr << "jangada dev: warning: " + sentence + "\n"; }

Status CheckOptions(const DevOptions& options) {
  const dev::Layout& layout = options.layout;
  if (layout.nodes > kMaxDevNodes) return Invalid("--nodes must be at most 9");
  if (std::max(layout.grpc_port, layout.kafka_port) > UINT16_MAX + 1 - layout.nodes) {
    return Invalid("no node's port may be above 65535; lower --kafka-port or --grpc-port");
  }
  if (layout.grpc_port != 0 && layout.kafka_port != 0 &&
      std::abs(layout.grpc_port - layout.kafka_port) < layout.nodes) {
    return Invalid("--kafka-port and --grpc-port overlap; each node takes the next port of both");
  }
  if (options.seed >= 0 && options.faults.empty()) {
    return Invalid("--seed needs faults; add --faults all");
  }
  return {};
}

Result<dev::NodeSettings> ReadSettings(const DevOptions& options) {
  TRY_ASSIGN(const auto given, ParsePairs(options.settings, "--set"));
  dev::NodeSettings settings(given);
  for (const std::string& warning : settings.warnings()) Warn(warning);
  for (const std::string& name : dev::IgnoredVariables()) Warn(name + " is ignored; use --set");
  if (given.contains("kafka.advertised") && options.layout.kafka_port == 0) {
    Warn("kafka.advertised sends clients to a port at which no node listens; add --kafka-port");
  }
  return settings;
}

/// Kafka's producers would retry in silence, for minutes.
void WarnOfFullDisk(const ClusterView& cluster, const std::filesystem::path& directory) {
  const auto full = std::ranges::find_if(cluster.nodes, &NodeView::disk_full);
  if (full == cluster.nodes.end()) return;
  Warn("the disk of " + directory.parent_path().string() + " has only " +
       BytesText(full->disk_free_bytes) +
       " free, so the nodes accept no records; free some space, set TMPDIR to another disk, or "
       "lower storage.min_free_bytes with --set");
}

std::map<std::string, std::string> VariablesOf(const dev::Cluster& cluster) {
  std::map<std::string, std::string> variables = {
      {"JANGADA_BOOTSTRAP", cluster.Bootstrap(dev::Api::kGrpc)},
      {"KAFKA_BOOTSTRAP_SERVERS", cluster.Bootstrap(dev::Api::kKafka)}};
  if (!cluster.AdminTlsDir().empty()) variables["JANGADA_TLS_DIR"] = cluster.AdminTlsDir();
  return variables;
}

std::string AsShellWord(const std::string& value) {
  const bool is_plain = std::ranges::all_of(value, [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/.,:_-").find(c) != std::string_view::npos;
  });
  return is_plain ? value : "'" + Joined(SplitAt(value, '\''), "'\\''") + "'";
}

std::string AddressesForShell(const dev::Cluster& cluster, const std::string& directory) {
  std::string text;
  for (const auto& [name, value] : VariablesOf(cluster)) {
    text += "export " + name + "=" + AsShellWord(value) + "\n";
  }
  return text + "# The console is at " + cluster.ConsoleUrl() + ", and the logs are in " +
         directory + "\n";
}

std::string AddressesAsJson(const dev::Cluster& cluster, const std::string& directory) {
  const std::string tls_dir = cluster.AdminTlsDir();
  const nlohmann::json all = {
      {"grpc", cluster.Bootstrap(dev::Api::kGrpc)},
      {"kafka", cluster.Bootstrap(dev::Api::kKafka)},
      {"console", cluster.ConsoleUrl()},
      {"directory", directory},
      {"tls_dir", tls_dir.empty() ? nlohmann::json() : nlohmann::json(tls_dir)}};
  return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

/// Prints the addresses, and starts the command if there is one.
Status Announce(const Output& output, const std::vector<std::string>& command,
                const dev::Cluster& cluster, const std::string& directory,
                dev::Supervisor& supervisor) {
  const std::string json = AddressesAsJson(cluster, directory);
  if (output.json || command.empty()) {
    TRY(output.Print(output.json ? json + "\n" : AddressesForShell(cluster, directory)));
  } else {
    std::cerr << AddressesForShell(cluster, directory);  // stdout belongs to the command
  }
  if (command.empty()) return {};
  std::map<std::string, std::string> variables = VariablesOf(cluster);
  variables["JANGADA_DEV"] = json;
  return supervisor.StartCommand({command, dev::CommandEnvironment(variables)});
}

void KeepLogs(dev::ScratchDirectory& directory) {
  if (const auto kept = directory.KeepLogs()) {
    std::cerr << "jangada dev: the nodes' logs are kept in " + kept->string() + "\n";
  }
}

/// Returns the exit code.
Result<int> RunDev(const Output& output, const DevOptions& options) {
  TRY(CheckOptions(options));
  TRY_ASSIGN(dev::NodeSettings settings, ReadSettings(options));
  const bool has_faults = !options.faults.empty();
  const dev::FaultSchedule schedule(
      options.faults, options.seed >= 0 ? options.seed : std::random_device()() % 1'000'000);

  dev::ScratchDirectory directory;  // outlives the processes that write to it
  auto supervisor = std::make_unique<dev::Supervisor>();
  TRY(directory.Create());
  dev::Network network;
  dev::Cluster cluster(*supervisor, directory.path(), std::move(settings));
  dev::Layout layout = options.layout;
  layout.is_relayed = std::ranges::count(schedule.kinds(), dev::FaultKind::kCut) > 0;
  const Result<dev::ClusterState> created = cluster.Create(layout, network);
  if (const std::optional<int> interrupted = supervisor->outcome()) return *interrupted;
  if (!created.ok()) {
    supervisor.reset();
    KeepLogs(directory);
    return created.error();
  }

  WarnOfFullDisk(created->cluster, directory.path());
  if (has_faults) std::cerr << "jangada dev: faults follow --seed " << schedule.seed() << "\n";
  Status status = Announce(output, options.command, cluster, directory.path(), *supervisor);
  dev::FaultInjector injector(cluster, network, schedule);
  if (status.ok()) status = injector.Run(options.calm.ms);

  std::optional<int> outcome = supervisor->outcome();
  if (outcome && options.command.empty()) outcome = kExitDone;
  supervisor.reset();  // so that nobody prints after the summary
  if (outcome != kExitDone) KeepLogs(directory);
  if (has_faults) std::cerr << "jangada dev: " + injector.Summary() + "\n";
  if (!outcome) return status.error();
  return *outcome;
}

std::vector<Option> DevOptionRows(DevOptions* options) {
  std::vector<std::string> faults(dev::kFaultNames.begin(), dev::kFaultNames.end());
  faults.emplace_back("all");
  return {{.names = "--nodes",
           .value = "N",
           .target = &options->layout.nodes,
           .help = "How many nodes to start, up to 9",
           .at_least = 1},
          {.names = "--set",
           .value = "OPTION=VALUE",
           .target = &options->settings,
           .help = "An option of the nodes; may be repeated"},
          {.names = "--kafka-port",
           .value = "PORT",
           .target = &options->layout.kafka_port,
           .help = "The first node's Kafka port; the others take the next ones",
           .at_least = 1,
           .default_text = "free ports"},
          {.names = "--grpc-port",
           .value = "PORT",
           .target = &options->layout.grpc_port,
           .help = "The same for the gRPC API",
           .at_least = 1,
           .default_text = "free ports"},
          {.names = "--faults",
           .value = "FAULT,...",
           .target = &options->faults,
           .help = "The faults to inject, one at a time",
           .one_of = faults,
           .comma_separated = true},
          {.names = "--seed",
           .value = "N",
           .target = &options->seed,
           .help = "Repeat the order of an earlier run's faults",
           .at_least = 0,
           .default_text = "random"},
          {.names = "--calm",
           .value = "TIME",
           .target = &options->calm,
           .help = "How long the cluster is healthy before each fault",
           .at_least = 1}};
}

}  // namespace

Command DevRow() {
  const auto options = std::make_shared<DevOptions>();
  const auto exit_code = std::make_shared<int>(kExitDone);
  return {
      .name = "dev",
      .about = "Run a throwaway cluster on this machine, and your tests against it",
      .more =
          "The nodes listen at 127.0.0.1 and use a temporary directory, which is removed at the "
          "end; a failed run keeps their logs. The command gets their addresses in "
          "JANGADA_BOOTSTRAP and KAFKA_BOOTSTRAP_SERVERS, and its exit code is passed on. If the "
          "options need TLS, it also gets an administrator's certificate in JANGADA_TLS_DIR. With "
          "-o json the addresses are the first line of stdout. The faults kill a leader, pause a "
          "leader, restart each node in turn, kill all nodes at once, and cut connections between "
          "a request and its answer. Each is printed on stderr, and the last line counts them.",
      .arguments = {{.names = "COMMAND",
                     .target = &options->command,
                     .help =
                         "A program and its arguments; without one the cluster runs until Ctrl-C",
                     .completion = Completion::kFiles,
                     .after_dashes = true}},
      .options = DevOptionRows(options.get()),
      .examples =
          {{"One node, until Ctrl-C", "jangada dev"},
           {"Tests that need a fixed port and users",
            "jangada dev --set security.authentication=true --set security.acls=true -- ./test.sh"},
           {"Tests against a cluster that keeps failing",
            "jangada dev --nodes 3 --faults all -- pytest"}},
      .json =
          R"({"grpc": "string", "kafka": "string", "console": "string", "directory": "string", )"
          R"("tls_dir": "string|null"})",
      .local = true,
      .run = [options, exit_code](const Context& context) -> Status {
        TRY_ASSIGN(*exit_code, RunDev(context.output, *options));
        if (*exit_code == kExitSignal + SIGINT) dev::DieIfInterrupted();
        return {};
      },
      .exit_code = [exit_code] { return *exit_code; }};
}

}  // namespace jangada::client
