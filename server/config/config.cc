// The loader of Config: YAML is flattened to (key, text) pairs, each pair goes through the table of
// config_table.cc, and the rules that span options come last. yaml-cpp throws; its exceptions end
// here.
#include "server/config/config.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <utility>

#include "base/loopback.h"
#include "base/text.h"
#include "base/text_file.h"
#include "server/config/config_table.h"
#include "server/config/console_password.h"
#include "server/config/flatten_yaml.h"
#include "server/config/kafka_names.h"
#include "server/config/object_storage_config.h"
#include "server/config/oidc_config.h"
#include "server/config/security_config.h"

namespace jangada::server {
namespace {

using Problems = std::vector<std::string>;

constexpr const char* kSeedNodesKey = "cluster.seed_nodes";
/// The name that older releases use for the same option.
constexpr const char* kSeedNodesAlias = "cluster.founders";

/// A Config while it is read.
struct Draft {
  Config& config;
  bool acls_are_written = false;
};

void SetOption(Draft& draft, const std::string& key, const std::string& text, Problems& problems) {
  const std::string name = key == kSeedNodesAlias ? std::string(kSeedNodesKey) : key;
  for (const Option& option : OptionTable()) {
    if (name != option.key) continue;
    if (name == "security.acls") draft.acls_are_written = true;
    if (Status status = SetFromText(option, draft.config, text); !status.ok()) {
      problems.push_back(key + ": " + status.error().message);
    }
    return;
  }
  if (const std::string advice = AdviceForKafkaName(key); !advice.empty()) {
    return problems.push_back(key + ": " + advice + ".");
  }
  const std::string nearest = NearestKey(key);
  problems.push_back(key + ": there is no such option" +
                     (nearest.empty() ? "." : "; did you mean " + nearest + "?"));
}

/// The one document of the text. Null: it sets nothing.
YAML::Node LoadDocument(const std::string& text, const std::string& source, Problems& problems) {
  YAML::Node root;
  for (const YAML::Node& document : YAML::LoadAll(text)) {
    if (document.IsNull()) continue;
    if (!root.IsNull()) {
      problems.push_back(source +
                         ": holds several documents; remove the line --- or ... between them.");
      break;
    }
    root.reset(document);
  }
  if (root.IsNull() || root.IsMap()) return root;
  problems.push_back(source + ": must hold `option: value` lines.");
  return {};
}

void ApplyYaml(Draft& draft, const std::string& bytes, const std::string& source,
               Problems& problems) {
  const Result<std::string> text = DecodeText(bytes, source + ":");
  if (!text.ok()) return problems.push_back(text.error().message + ".");
  std::vector<std::pair<std::string, std::string>> pairs;
  try {
    const YAML::Node root = LoadDocument(*text, source, problems);
    if (root.IsNull()) return;
    FlattenYaml(root, "", pairs, problems);
  } catch (const YAML::Exception& error) {
    problems.push_back(source + ": is not valid YAML: line " + std::to_string(error.mark.line + 1) +
                       ": " + error.msg + "; indent and separate with plain spaces, not tabs.");
    return;
  }
  std::set<std::string> seen;
  for (const auto& [key, text] : pairs) {
    if (!seen.insert(key).second) {
      problems.push_back(key + ": appears twice in " + source + "; remove one of them.");
      continue;
    }
    SetOption(draft, key, text, problems);
  }
  if (seen.contains(kSeedNodesKey) && seen.contains(kSeedNodesAlias)) {
    problems.push_back(std::string(kSeedNodesKey) + ": " + source + " also sets its alias " +
                       kSeedNodesAlias + "; remove one of them.");
  }
}

void ApplySettings(Draft& draft, const std::vector<std::string>& settings, Problems& problems) {
  for (const std::string& setting : settings) {
    const size_t equals = setting.find('=');
    if (equals == std::string::npos || equals == 0) {
      problems.push_back("--set " + setting + ": must be written as key=value.");
      continue;
    }
    SetOption(draft, setting.substr(0, equals), setting.substr(equals + 1), problems);
  }
}

bool IsWildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

struct NamedListener {
  std::string name;
  Config::Listener* listener;
};

std::vector<NamedListener> Listeners(Config& config) {
  std::vector<NamedListener> all = {{"grpc", &config.grpc},
                                    {"peer", &config.peer},
                                    {"kafka", &config.kafka},
                                    {"http", &config.http}};
  for (auto& listener : config.kafka.listeners)
    all.push_back({"kafka.listeners." + listener.name, &listener});
  return all;
}

void CheckExternalListeners(const Config& config, Problems& problems) {
  std::vector<std::string> known = {"kafka", "grpc", "http"};
  for (const auto& listener : config.kafka.listeners) known.push_back(listener.name);
  for (const std::string& name : config.status.external_listeners) {
    const auto is_it = [&name](const auto& one) { return EqualsIgnoringCase(one, name); };
    if (std::ranges::any_of(known, is_it)) continue;
    problems.push_back("status.external_listeners: '" + name +
                       "' is no listener; write kafka, grpc, http or names of kafka.listeners, "
                       "separated by semicolons.");
  }
}

void CheckListeners(Config& config, Problems& problems) {
  const std::vector<NamedListener> all = Listeners(config);
  for (size_t i = 0; i < all.size(); ++i) {
    const auto& [name, listener] = all[i];
    if (!listener->advertised && listener == &config.kafka) {
      // Kafka's clients must find every node, and where the other nodes find it is known to work.
      listener->advertised = Endpoint{config.peer.advertised->host, listener->listen.port};
    }
    if (!listener->advertised) {
      if (IsWildcard(listener->listen.host)) {
        problems.push_back(std::string(name) + ".advertised: must be set, because " + name +
                           ".listen is a wildcard address, which others cannot connect to.");
      }
      listener->advertised = listener->listen;
    } else if (IsWildcard(listener->advertised->host)) {
      problems.push_back(
          std::string(name) + ".advertised: is " + listener->advertised->ToString() +
          ", which is a wildcard address; give the address by which others reach this machine.");
    }
    for (size_t j = 0; j < i; ++j) {
      const Endpoint& other = all[j].listener->listen;
      const bool same_host = other.host == listener->listen.host || IsWildcard(other.host) ||
                             IsWildcard(listener->listen.host);
      if (same_host && other.port == listener->listen.port) {
        problems.push_back(std::string(name) + ".listen: port " + std::to_string(other.port) +
                           " is also that of " + all[j].name + ".listen; each needs its own.");
      }
    }
  }
}

/// Ordinals begin at 0, and ids at 1.
void TakeIdFromPodName(Config::Node& node, Problems& problems) {
  constexpr size_t kMaxDigits = 9;
  if (node.pod_name.empty()) return;
  const size_t dash = node.pod_name.rfind('-');
  const std::string ordinal = dash == std::string::npos ? "" : node.pod_name.substr(dash + 1);
  if (ordinal.empty() || ordinal.size() > kMaxDigits ||
      ordinal.find_first_not_of("0123456789") != std::string::npos) {
    problems.push_back("node.pod_name: '" + node.pod_name +
                       "' does not end in an ordinal, as jangada-0 does; set node.id instead.");
    return;
  }
  const int64_t id = std::stoll(ordinal) + 1;
  if (node.id != Config::Node().id && node.id != id) {
    problems.push_back("node.pod_name: makes this node " + std::to_string(id) +
                       ", but node.id is " + std::to_string(node.id) + "; remove one of them.");
  }
  node.id = id;
}

void CheckSeedNodes(Config& config, Problems& problems) {
  Config::Cluster& cluster = config.cluster;
  const std::string self = std::to_string(config.node.id);
  if (cluster.seed_nodes.empty()) {
    if (cluster.join) {
      problems.push_back(
          "cluster.join: a joining node needs cluster.seed_nodes to find the cluster.");
    }
    cluster.seed_nodes.push_back({config.self(), *config.peer.advertised});
    return;
  }
  std::set<NodeId> ids;
  std::map<std::string, NodeId> addresses;
  bool listed = false;
  for (const SeedNode& seed_node : cluster.seed_nodes) {
    if (!ids.insert(seed_node.node).second) {
      problems.push_back("cluster.seed_nodes: lists node " +
                         std::to_string(seed_node.node.value()) + " twice.");
    }
    if (!addresses.emplace(seed_node.peer.ToString(), seed_node.node).second) {
      problems.push_back("cluster.seed_nodes: gives " + seed_node.peer.ToString() +
                         " to two nodes.");
    }
    if (seed_node.node != config.self()) continue;
    listed = true;
    if (seed_node.peer != *config.peer.advertised) {
      problems.push_back("cluster.seed_nodes: lists this node (" + self + ") at " +
                         seed_node.peer.ToString() + ", but peer.advertised is " +
                         config.peer.advertised->ToString() + "; make them the same.");
    }
  }
  if (!listed && !cluster.join) {
    problems.push_back("cluster.seed_nodes: does not list this node (node.id " + self +
                       "); add it, or set cluster.join: true if `jangada node add` admits it.");
  }
}

void CheckTimes(const Config& config, Problems& problems) {
  const Config::Raft& raft = config.raft;
  const std::pair<const char*, int64_t> times[] = {
      {"raft.heartbeat_ms", raft.heartbeat_ms},
      {"raft.election_timeout_ms", raft.election_timeout_ms},
      {"raft.disk_stall_ms", raft.disk_stall_ms}};
  for (const auto& [key, value] : times) {
    if (value % kTickMs != 0) {
      problems.push_back(std::string(key) + ": must be a multiple of " + std::to_string(kTickMs) +
                         " ms, the tick of the clock.");
    }
  }
  // A follower must be able to miss a heartbeat or two without an election (thesis 3.9).
  if (raft.election_timeout_ms < 3 * raft.heartbeat_ms) {
    problems.push_back("raft.election_timeout_ms: must be at least 3 times raft.heartbeat_ms (" +
                       std::to_string(raft.heartbeat_ms) +
                       "), or one lost heartbeat causes an election.");
  }
  if (config.groups.max_session_timeout_ms < config.groups.min_session_timeout_ms) {
    problems.push_back("groups.max_session_timeout_ms: is below groups.min_session_timeout_ms (" +
                       std::to_string(config.groups.min_session_timeout_ms) + ").");
  }
  if (raft.disk_stall_ms < raft.heartbeat_ms) {
    problems.push_back("raft.disk_stall_ms: must be at least raft.heartbeat_ms (" +
                       std::to_string(raft.heartbeat_ms) + ").");
  }
}

void CheckSizes(const Config& config, Problems& problems) {
  if (config.raft.max_inflight_bytes > config.raft.max_uncommitted_bytes) {
    problems.push_back("raft.max_inflight_bytes: is above raft.max_uncommitted_bytes (" +
                       std::to_string(config.raft.max_uncommitted_bytes) + ").");
  }
}

/// Names that a shell or Kafka would read otherwise; here they are names.
std::vector<std::string> PathWarnings(const Config& config) {
  std::vector<std::string> warnings;
  const std::pair<const char*, const std::string&> paths[] = {{"data_dir", config.data_dir},
                                                              {"log.file", config.log.file}};
  for (const auto& [key, path] : paths) {
    const bool is_odd = path.starts_with('~') || path.find_first_of("$,\t\r\n") != path.npos ||
                        path.starts_with(' ') || path.ends_with(' ') || IsInQuotes(path);
    if (!is_odd) continue;
    warnings.push_back(
        std::string(key) + ": '" + path +
        "' is taken literally; nothing in it is replaced or split." +
        (IsInQuotes(path) ? " The quotes are part of it; an env file keeps them." : ""));
  }
  if (IsInQuotes(config.node.rack)) {
    warnings.push_back("node.rack: the quotes are part of the name " + config.node.rack + ".");
  }
  return warnings;
}

}  // namespace

std::string NearestKey(const std::string& key) {
  std::string best;
  size_t best_distance = key.size() / 2 + 1;
  const std::string last = key.substr(key.rfind('.') + 1);
  for (const Option& option : OptionTable()) {
    const std::string option_last =
        std::string(option.key).substr(std::string(option.key).rfind('.') + 1);
    const size_t distance =
        std::min(EditDistance(key, option.key), EditDistance(last, option_last) + 1);
    if (distance < best_distance) {
      best_distance = distance;
      best = option.key;
    }
  }
  return best;
}

LoadedConfig ParseConfig(const std::string& yaml, const std::string& source,
                         const std::vector<std::string>& settings) {
  LoadedConfig loaded;
  Draft draft{loaded.config};
  ApplyYaml(draft, yaml, source, loaded.problems);
  ApplySettings(draft, settings, loaded.problems);
  TakeIdFromPodName(loaded.config.node, loaded.problems);
  CheckListeners(loaded.config, loaded.problems);
  CheckExternalListeners(loaded.config, loaded.problems);
  CheckSeedNodes(loaded.config, loaded.problems);
  CheckSecurity(loaded.config, draft.acls_are_written, loaded.problems);
  CheckOidc(loaded.config, loaded.problems);
  CheckObjectStorage(loaded.config.object_storage, loaded.problems);
  CheckTimes(loaded.config, loaded.problems);
  CheckSizes(loaded.config, loaded.problems);
  if (const auto password = ReadConsolePassword(loaded.config.console); !password.ok()) {
    loaded.problems.push_back(password.error().message);
  }
  return loaded;
}

LoadedConfig LoadConfig(const std::optional<std::string>& path,
                        const std::vector<std::string>& settings) {
  if (!path) return ParseConfig("", "", settings);
  std::ifstream file(*path);
  std::stringstream text;
  if (file && file.peek() != std::ifstream::traits_type::eof()) text << file.rdbuf();
  if (file.eof()) file.clear();  // an empty file is one; a folder opens, but reading it fails
  LoadedConfig loaded = ParseConfig(text.str(), *path, settings);
  if (!file) {
    loaded.problems.insert(loaded.problems.begin(),
                           *path + ": cannot be read; name a readable file with --config.");
  }
  return loaded;
}

const std::vector<ConfigOption>& ConfigOptions() {
  static const std::vector<ConfigOption> options = DescribeConfig(Config());
  return options;
}

std::vector<ConfigOption> DescribeConfig(const Config& config) {
  std::vector<ConfigOption> rows;
  const Config defaults;
  for (const Option& option : OptionTable()) {
    rows.push_back({.key = option.key,
                    .value = ToText(option, config),
                    .default_value = ToText(option, defaults),
                    .unit = option.unit,
                    .help = option.help});
  }
  return rows;
}

std::vector<ConfigOption> DescribeConfigWithAliases(const Config& config) {
  std::vector<ConfigOption> rows;
  for (const ConfigOption& option : DescribeConfig(config)) {
    rows.push_back(option);
    if (option.key != kSeedNodesKey) continue;
    rows.push_back(option);
    rows.back().key = kSeedNodesAlias;
    rows.back().help = "An alias of " + option.key + ".";
  }
  return rows;
}

std::string ConfigHelp() {
  std::string text;
  for (const ConfigOption& option : ConfigOptions()) {
    text += "  " + option.key + " (" + option.unit + ", default " +
            (option.default_value.empty() ? "none" : option.default_value) + ")\n      " +
            option.help + "\n";
  }
  return text;
}

std::vector<std::string> ConfigWarnings(const Config& config) {
  std::vector<std::string> warnings = PathWarnings(config);
  for (std::string& warning : ObjectStorageWarnings(config.object_storage)) {
    warnings.push_back(std::move(warning));
  }
  if (IsLoopbackListenHost(config.peer.advertised->host))
    return warnings;  // all nodes are on one machine
  if (IsLoopbackListenHost(config.peer.listen.host)) {
    warnings.push_back("peer.listen: is " + config.peer.listen.ToString() +
                       ", where no other node reaches this one, though it advertises " +
                       config.peer.advertised->ToString() +
                       "; set it to 0.0.0.0:" + std::to_string(config.peer.listen.port) +
                       ", or to an address of this machine.");
  }
  const std::pair<const char*, const Config::Listener*> listeners[] = {{"grpc", &config.grpc},
                                                                       {"kafka", &config.kafka}};
  for (const auto& [name, listener] : listeners) {
    if (!IsLoopbackListenHost(listener->listen.host)) continue;
    warnings.push_back(
        std::string(name) + ".listen: is " + listener->listen.ToString() +
        ", where no client on another machine reaches this node; set it to 0.0.0.0:" +
        std::to_string(listener->listen.port) + ", or to an address of this machine.");
  }
  return warnings;
}

std::string ConfigToText(const Config& config) {
  std::string text;
  for (const Option& option : OptionTable()) {
    YAML::Emitter value;  // which quotes what YAML would take for something else: [::1]:9092
    value << ToText(option, config);
    text += std::string(option.key) + ": " + value.c_str() + "\n";
  }
  return text;
}

}  // namespace jangada::server
