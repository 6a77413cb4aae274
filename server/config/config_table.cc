// The options' rows, and how each kind of value is read and written. Pure.
#include "server/config/config_table.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "base/host_port.h"
#include "base/utf8.h"
#include "server/config/log_level.h"

namespace jangada::server {
namespace {

constexpr int64_t kKiB = 1 << 10;
constexpr int64_t kMiB = 1 << 20;
constexpr int64_t kGiB = 1 << 30;
constexpr int64_t kTiB = int64_t{1} << 40;
constexpr int64_t kHourMs = 3600 * 1000;
constexpr int64_t kMaxInt = std::numeric_limits<int64_t>::max();

Error Wrong(std::string sentence) {
  return Error{ErrorCode::kInvalidArgument, std::move(sentence)};
}

/// Blanks around a word or a number mean nothing; quotes in a file and shells keep them.
std::string_view Trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t begin = std::min(text.find_first_not_of(kBlanks), text.size());
  return text.substr(begin, text.find_last_not_of(kBlanks) + 1 - begin);
}

/// A no-break space, as text from a web page has it, looks like a blank.
std::string WithPlainBlanks(std::string text) {
  constexpr std::string_view kNoBreakSpace = "\u00a0";
  for (size_t at = 0; (at = text.find(kNoBreakSpace, at)) != std::string::npos;) {
    text.replace(at, kNoBreakSpace.size(), " ");
  }
  return std::string(Trimmed(text));
}

/// YAML has `False`, `FALSE` and `false` for one thing, and people write names of levels so too.
bool IsWord(std::string_view text, std::string_view word) {
  const auto small = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::equal(text.begin(), text.end(), word.begin(), word.end(),
                    [&](char one, char other) { return small(one) == small(other); });
}

std::optional<int64_t> ReadInteger(std::string_view text) {
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

/// Sizes may carry a suffix: 64MiB.
std::optional<int64_t> ReadSize(std::string_view text) {
  constexpr std::pair<std::string_view, int64_t> kSuffixes[] = {
      {"KiB", kKiB}, {"MiB", kMiB}, {"GiB", kGiB}, {"TiB", kTiB}};
  for (const auto& [suffix, factor] : kSuffixes) {
    if (!text.ends_with(suffix)) continue;
    text.remove_suffix(suffix.size());
    while (text.ends_with(' ')) text.remove_suffix(1);
    const auto value = ReadInteger(text);
    if (!value || *value > kMaxInt / factor || *value < -kMaxInt / factor) return std::nullopt;
    return *value * factor;
  }
  return ReadInteger(text);
}

Result<Endpoint> ReadEndpoint(std::string_view text) {
  auto address = ParseHostPort(text);
  if (!address.ok()) return Wrong(address.error().message + ".");
  return Endpoint{std::move(address->host), address->port};
}

Result<SeedNode> ReadSeedNode(std::string_view text) {
  const size_t at = text.find('@');
  const auto id = at == std::string_view::npos ? std::nullopt : ReadInteger(text.substr(0, at));
  if (!id || *id < 1 || *id > std::numeric_limits<int32_t>::max()) {
    return Wrong("'" + std::string(text) +
                 "' is not a seed node; write id@host:port with an id of 1 or more.");
  }
  TRY_ASSIGN(Endpoint peer, ReadEndpoint(text.substr(at + 1)));
  return SeedNode{NodeId(static_cast<int32_t>(*id)), std::move(peer)};
}

std::string Range(const Option& option) {
  std::string text = "must be a number";
  if (option.max == kMaxInt) {
    text += " of " + std::to_string(option.min) + " or more";
  } else {
    text += " from " + std::to_string(option.min) + " to " + std::to_string(option.max);
  }
  const bool is_size = std::string_view(option.unit) == "bytes";
  return text + " (" + option.unit + (is_size ? "; 64KiB, 64MiB and 64GiB are understood" : "") +
         ")" + (option.special != nullptr ? std::string(", or ") + option.special : "");
}

// ---- one overload a kind of field ----

Status Set(const Option& option, std::string& field, const std::string& text) {
  if (text.empty() && option.required) return Wrong("must not be empty.");
  if (std::string_view(option.unit) == "path") {  // any bytes may be a file's name
    field = text;
    return {};
  }
  // The other nodes are told it, and could not read anything else.
  if (!IsUtf8(text)) return Wrong("is not written in UTF-8; save the file as UTF-8.");
  if (option.allowed.empty()) {
    field = WithPlainBlanks(text);
    return {};
  }
  const std::string_view word = Trimmed(text);
  std::string choices;
  for (const char* one : option.allowed) {
    if (IsWord(word, one)) {
      field = one;
      return {};
    }
    choices += (choices.empty() ? "" : ", ") + std::string(one);
  }
  return Wrong("'" + text + "' is none of " + choices + ".");
}

Status Set(const Option& option, int64_t& field, const std::string& text) {
  const std::string_view word = Trimmed(text);
  if (option.special != nullptr && IsWord(word, option.special)) {
    field = -1;
    return {};
  }
  const auto value = std::string_view(option.unit) == "bytes" ? ReadSize(word) : ReadInteger(word);
  if (!value || *value < option.min || *value > option.max) {
    return Wrong("'" + text + "' is not valid here: it " + Range(option) + ".");
  }
  field = *value;
  return {};
}

Status Set(const Option&, bool& field, const std::string& text) {
  for (const auto& [yes, no] : {std::pair{"true", "false"}, {"yes", "no"}, {"on", "off"}}) {
    const bool is_yes = IsWord(Trimmed(text), yes);
    if (!is_yes && !IsWord(Trimmed(text), no)) continue;
    field = is_yes;
    return {};
  }
  return Wrong("'" + text + "' is neither true nor false.");
}

Status Set(const Option&, Endpoint& field, const std::string& text) {
  TRY_ASSIGN(field, ReadEndpoint(text));
  return {};
}

Status Set(const Option&, std::optional<Endpoint>& field, const std::string& text) {
  field.reset();
  if (text.empty()) return {};
  TRY_ASSIGN(field, ReadEndpoint(text));
  return {};
}

Status Set(const Option&, std::vector<SeedNode>& field, const std::string& text) {
  std::vector<SeedNode> seed_nodes;
  for (size_t begin = 0; begin < text.size();) {
    const size_t comma = std::min(text.find(',', begin), text.size());
    const std::string_view one = std::string_view(text).substr(begin, comma - begin);
    TRY_ASSIGN(SeedNode seed_node, ReadSeedNode(Trimmed(one)));
    seed_nodes.push_back(std::move(seed_node));
    begin = comma + 1;
  }
  field = std::move(seed_nodes);
  return {};
}

std::string Text(const Option&, const std::string& field) { return field; }
std::string Text(const Option& option, int64_t field) {
  if (option.special != nullptr && field == -1) return option.special;
  return std::to_string(field);
}
std::string Text(const Option&, bool field) { return field ? "true" : "false"; }
std::string Text(const Option&, const Endpoint& field) { return field.ToString(); }
std::string Text(const Option&, const std::optional<Endpoint>& field) {
  return field ? field->ToString() : "";
}
std::string Text(const Option&, const std::vector<SeedNode>& field) {
  std::string text;
  for (const SeedNode& seed_node : field) {
    if (!text.empty()) text += ',';
    text += std::to_string(seed_node.node.value()) + "@" + seed_node.peer.ToString();
  }
  return text;
}

// ---- rows ----

/// The field's accessor, of the type that the variant knows it by.
#define FIELD(path)          \
  +[](Config & c) -> auto& { \
    return c.path;           \
  }

std::vector<Option> NodeRows() {
  return {
      {"data_dir",
       "path",
       "The directory for all data of this node; created if it does not exist.",
       FIELD(data_dir),
       0,
       0,
       nullptr,
       {},
       true},
      {"node.id", "number", "This node's id: unique in the cluster, and the same for ever.",
       FIELD(node.id), 1, std::numeric_limits<int32_t>::max()},
      {"node.rack", "name", "The rack or zone; replicas of a partition are spread over them.",
       FIELD(node.rack)},
      {"cluster.seed_nodes", "list of {id, address}",
       "The nodes that bootstrap the cluster, with their peer addresses; the same list on each of "
       "them. By default this node alone. On a command line: 1@host:port,2@host:port. Alias: "
       "cluster.founders.",
       FIELD(cluster.seed_nodes)},
      {"cluster.join", "true or false",
       "This node is not a seed node: it was, or will be, admitted by `jangada node add`.",
       FIELD(cluster.join)},
      {"cluster.finalize_upgrade_after_minutes", "minutes",
       "An upgrade is finalized once all nodes have been live on the new version for this long. "
       "The cluster then uses the new features, and no node can be downgraded. never: only "
       "`jangada cluster finalize-upgrade` finalizes. The same on all nodes.",
       FIELD(cluster.finalize_upgrade_after_minutes), 0, 52'560'000, "never"},
      {"shards", "threads", "Threads that own partitions; 0 is one per core.", FIELD(shards), 0,
       1024},
  };
}

std::vector<Option> ListenerRows() {
  return {
      {"grpc.listen", "host:port", "Where clients reach the gRPC API.", FIELD(grpc.listen)},
      {"grpc.advertised", "host:port",
       "The address advertised to clients; by default that of grpc.listen.",
       FIELD(grpc.advertised)},
      {"peer.listen", "host:port", "Where the other nodes reach this one.", FIELD(peer.listen)},
      {"peer.advertised", "host:port",
       "The address advertised to other nodes; by default that of peer.listen.",
       FIELD(peer.advertised)},
      {"http.listen", "host:port",
       "Where /metrics (for Prometheus), /healthz and /readyz are served over HTTP.",
       FIELD(http.listen)},
      {"http.advertised", "host:port",
       "The address advertised to HTTP clients; by default that of http.listen.",
       FIELD(http.advertised)},
  };
}

std::vector<Option> KafkaRows() {
  return {
      {"kafka.listen", "host:port", "Where clients that speak the Kafka protocol reach this node.",
       FIELD(kafka.listen)},
      {"kafka.advertised", "host:port",
       "The address advertised to Kafka clients; by default the host of peer.advertised with the "
       "port of kafka.listen.",
       FIELD(kafka.advertised)},
      {"kafka.auto_create_topics", "true or false",
       "A topic that a Kafka client asks for by name is created if it does not exist and the "
       "client allows it (producers do).",
       FIELD(kafka.auto_create_topics)},
      {"kafka.default_partitions", "number",
       "Partitions of a topic that a Kafka client creates without a partition count.",
       FIELD(kafka.default_partitions), 1, 10'000},
      {"kafka.default_replicas", "number",
       "Replicas of such a topic's partitions; it is created once that many nodes are live. auto: "
       "three, or as many as there are nodes.",
       FIELD(kafka.default_replicas), 1, 99, "auto"},
      {"kafka.idle_timeout_ms", "ms", "A connection that is idle for this long is closed.",
       FIELD(kafka.idle_timeout_ms), 1'000, 24 * kHourMs},
      {"kafka.max_connections", "number",
       "Kafka connections that this node takes; more are refused.", FIELD(kafka.max_connections), 1,
       1'000'000},
      {"kafka.max_connections_per_address", "number", "The same for the clients of one address.",
       FIELD(kafka.max_connections_per_address), 1, 1'000'000},
      {"kafka.max_request_bytes", "bytes",
       "The largest request that a Kafka client may send. Some put a batch for each partition into "
       "one; the topic's max.message.bytes bounds each batch.",
       FIELD(kafka.max_request_bytes), 64 * kKiB, kGiB},
  };
}

std::vector<Option> GroupsRows() {
  return {
      {"groups.partitions", "number",
       "Partitions of the topic that keeps consumer groups and their offsets; read once, when the "
       "first group creates the topic.",
       FIELD(groups.partitions), 1, 1'000},
      {"groups.initial_rebalance_delay_ms", "ms",
       "An empty group waits this long for more members after its first, and again while more "
       "come.",
       FIELD(groups.initial_rebalance_delay_ms), 0, kHourMs},
      {"groups.min_session_timeout_ms", "ms",
       "The shortest session timeout that a member may request; a member that sends no heartbeat "
       "within its timeout is removed from its group.",
       FIELD(groups.min_session_timeout_ms), 1, kHourMs},
      {"groups.max_session_timeout_ms", "ms", "The longest.", FIELD(groups.max_session_timeout_ms),
       1, 24 * kHourMs},
      {"groups.max_members", "number", "Members of one group, at most.", FIELD(groups.max_members),
       1, 100'000},
      {"groups.offsets_retention_minutes", "minutes",
       "A group without members is deleted this long after it was last used, with its offsets.",
       FIELD(groups.offsets_retention_minutes), 1, 52'560'000},
  };
}

std::vector<Option> RaftRows() {
  return {
      {"raft.heartbeat_ms", "ms", "How often an idle leader sends heartbeats to its followers.",
       FIELD(raft.heartbeat_ms), kTickMs, kHourMs},
      {"raft.election_timeout_ms", "ms",
       "A follower waits between one and two of these for its leader before it stands for "
       "election. At least 3 heartbeats.",
       FIELD(raft.election_timeout_ms), kTickMs, kHourMs},
      {"raft.disk_stall_ms", "ms",
       "A leader whose disk has not finished a write for this long steps down.",
       FIELD(raft.disk_stall_ms), kTickMs, kHourMs},
      {"raft.max_inflight_bytes", "bytes",
       "Sent to one follower of one partition and not yet acknowledged, at most.",
       FIELD(raft.max_inflight_bytes), kMiB, kGiB},
      {"raft.max_uncommitted_bytes", "bytes",
       "Accepted for one partition and not yet replicated, at most; beyond it producers are told "
       "to "
       "slow down.",
       FIELD(raft.max_uncommitted_bytes), kMiB, 16 * kGiB},
  };
}

std::vector<Option> StorageRows() {
  return {
      {"storage.min_free_bytes", "bytes",
       "With less free space than this the node refuses to append; it still votes, trims, deletes "
       "and serves reads. auto: 1 GiB or 5 % of the file system, whichever is less.",
       FIELD(storage.min_free_bytes), 0, kMaxInt, "auto"},
      {"storage.checkpoint_bytes", "bytes",
       "A replica writes a checkpoint after this much of its log: what a restart replays at most.",
       FIELD(storage.checkpoint_bytes), kMiB, kTiB},
      {"storage.cache_bytes", "bytes", "Recent entries kept in memory, for the whole node.",
       FIELD(storage.cache_bytes), kMiB, kTiB},
      {"trash.retention_ms", "ms",
       "How long `jangada topic undelete` can bring a deleted topic back; 0 erases deleted topics "
       "at once. The same on all nodes.",
       FIELD(trash.retention_ms), 0, 8'760 * kHourMs},
      {"trash.min_free_bytes", "bytes",
       "Deleted topics are erased early, oldest first, while a node that holds them has less free "
       "space than this. auto: 10 GiB or 10 % of the file system, whichever is less, plus "
       "storage.min_free_bytes if that is set. The same on all nodes.",
       FIELD(trash.min_free_bytes), 0, kMaxInt, "auto"},
      {"limits.max_request_bytes", "bytes", "The largest request that a gRPC client may send.",
       FIELD(limits.max_request_bytes), 64 * kKiB, kGiB},
  };
}

std::vector<Option> WatchRows() {
  return {
      {"metrics.per_partition", "true or false",
       "Adds series of each partition to /metrics: log start, high watermark, lag. A node with "
       "thousands of partitions then has thousands of series.",
       FIELD(metrics.per_partition)},
      {"console.enabled", "true or false",
       "Serves the web console and its JSON API at http.listen. Unless that is a loopback address, "
       "the console also needs console.password_file.",
       FIELD(console.enabled)},
      {"console.password_file", "path",
       "A file with the console's password, 12 characters or more; read when the node starts. With "
       "it the console is served at any address, and always asks for the password.",
       FIELD(console.password_file)},
      {"log.level",
       "level",
       "How much is logged: trace, debug, info, warn or error.",
       FIELD(log.level),
       0,
       0,
       nullptr,
       {kLogLevels.begin(), kLogLevels.end()}},
      {"log.file", "path",
       "Where the log goes; by default to stderr. The node reopens the file on SIGHUP.",
       FIELD(log.file)},
  };
}

#undef FIELD

}  // namespace

const std::vector<Option>& OptionTable() {
  static const std::vector<Option> table = [] {
    std::vector<Option> rows;
    for (auto* section :
         {NodeRows, ListenerRows, KafkaRows, GroupsRows, RaftRows, StorageRows, WatchRows}) {
      for (Option& row : section()) rows.push_back(std::move(row));
    }
    return rows;
  }();
  return table;
}

Status SetFromText(const Option& option, Config& config, const std::string& text) {
  return std::visit([&](auto field) { return Set(option, field(config), text); }, option.field);
}

std::string ToText(const Option& option, const Config& config) {
  // The accessors serve both directions; reading through them changes nothing.
  return std::visit([&](auto field) { return Text(option, field(const_cast<Config&>(config))); },
                    option.field);
}

}  // namespace jangada::server
