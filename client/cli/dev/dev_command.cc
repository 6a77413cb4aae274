#include "client/cli/dev/dev_command.h"

#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>

#include "base/invalid.h"
#include "client/cli/context.h"
#include "client/cli/dev/fault_injector.h"
#include "client/cli/dev/scratch_directory.h"
#include "client/cli/dev/variables.h"
#include "client/cli/output/exit_code.h"

namespace jangada::client {
namespace {

constexpr int32_t kMaxDevNodes = 9;

struct DevOptions {
  int32_t nodes = 1;
  std::vector<std::string> faults;
  int64_t seed = -1;  // not given
  Duration calm{3'000};
  std::vector<std::string> command;
};

std::string AddressesOf(const dev::Cluster& cluster, const std::string& directory, bool as_json) {
  const std::string grpc = cluster.Bootstrap(dev::Api::kGrpc);
  const std::string kafka = cluster.Bootstrap(dev::Api::kKafka);
  if (!as_json) {
    return "export JANGADA_BOOTSTRAP=" + grpc + "\nexport KAFKA_BOOTSTRAP_SERVERS=" + kafka +
           "\n# The console is at " + cluster.ConsoleUrl() + ", and the logs are in " + directory +
           "\n";
  }
  const nlohmann::json all = {{"grpc", grpc},
                              {"kafka", kafka},
                              {"console", cluster.ConsoleUrl()},
                              {"directory", directory}};
  return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

/// Returns the exit code.
Result<int> RunDev(const Output& output, const DevOptions& options) {
  if (options.nodes > kMaxDevNodes) return Invalid("--nodes must be at most 9");
  const bool has_faults = !options.faults.empty();
  if (options.seed >= 0 && !has_faults) return Invalid("--seed needs faults; add --faults all");
  const dev::FaultSchedule schedule(
      options.faults, options.seed >= 0 ? options.seed : std::random_device()() % 1'000'000);

  dev::ScratchDirectory directory;  // outlives the processes that write to it
  auto supervisor = std::make_unique<dev::Supervisor>();
  TRY(directory.Create());
  dev::Network network;
  dev::Cluster cluster(*supervisor, directory.path());
  const bool is_relayed = std::ranges::count(schedule.kinds(), dev::FaultKind::kCut) > 0;
  const Status created = cluster.Create(options.nodes, network, is_relayed);
  if (const std::optional<int> interrupted = supervisor->outcome()) return *interrupted;
  if (!created.ok()) return created.error();

  if (has_faults) std::cerr << "jangada dev: faults follow --seed " << schedule.seed() << "\n";
  const std::string addresses = AddressesOf(cluster, directory.path(), output.json);
  Status status;
  if (options.command.empty()) {
    status = output.Print(addresses);
  } else {
    std::cerr << addresses;  // stdout belongs to the command
    status = supervisor->StartCommand(
        {options.command, dev::CommandEnvironment(cluster.Bootstrap(dev::Api::kGrpc),
                                                  cluster.Bootstrap(dev::Api::kKafka))});
  }
  dev::FaultInjector injector(cluster, network, schedule);
  if (status.ok()) status = injector.Run(options.calm.ms);

  const std::optional<int> outcome = supervisor->outcome();
  supervisor.reset();  // so that nobody prints after the summary
  if (has_faults) std::cerr << "jangada dev: " + injector.Summary() + "\n";
  if (!outcome) return status.error();
  return options.command.empty() ? kExitDone : *outcome;
}

std::vector<Option> DevOptionRows(DevOptions* options) {
  std::vector<std::string> faults(dev::kFaultNames.begin(), dev::kFaultNames.end());
  faults.emplace_back("all");
  return {{.names = "--nodes",
           .value = "N",
           .target = &options->nodes,
           .help = "How many nodes to start, up to 9",
           .at_least = 1},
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
          "The nodes use free ports of 127.0.0.1 and a temporary directory, which is removed at "
          "the end. The command gets their addresses in JANGADA_BOOTSTRAP and "
          "KAFKA_BOOTSTRAP_SERVERS, and its exit code is passed on. The faults kill a leader, "
          "pause a leader, restart each node in turn, kill all nodes at once, and cut connections "
          "between a request and its answer. Each is printed on stderr, and the last line counts "
          "them.",
      .arguments = {{.names = "COMMAND",
                     .target = &options->command,
                     .help =
                         "A program and its arguments; without one the cluster runs until Ctrl-C",
                     .completion = Completion::kFiles,
                     .after_dashes = true}},
      .options = DevOptionRows(options.get()),
      .examples = {{"One node, until Ctrl-C", "jangada dev"},
                   {"Tests against a cluster that keeps failing",
                    "jangada dev --nodes 3 --faults all -- pytest"}},
      .json =
          R"({"grpc": "string", "kafka": "string", "console": "string", "directory": "string"})",
      .local = true,
      .run = [options, exit_code](const Context& context) -> Status {
        TRY_ASSIGN(*exit_code, RunDev(context.output, *options));
        return {};
      },
      .exit_code = [exit_code] { return *exit_code; }};
}

}  // namespace jangada::client
