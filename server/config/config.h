// Config: every option of a node, read from a YAML file and from `--set key=value`, checked as a
// whole. One table (ConfigOptions) drives parsing, defaults, `--help` and the test that keeps
// deploy/jangada.yaml true. All problems are reported at once, each with its option's name. Runs
// once, before any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "server/cluster/cluster_metadata.h"
#include "server/config/issuer_config.h"

namespace jangada::server {

/// Plain values; the fields' meaning, units and ranges stand in the table (config.cc), for all
/// readers.
struct Config {
  static constexpr int64_t kAuto = -1;

  std::string data_dir = "./data";

  struct Node {
    int64_t id = 1;
    std::string rack;
    std::string pod_name;
  } node;

  struct Cluster {
    /// After LoadConfig never empty: by default this node alone.
    std::vector<SeedNode> seed_nodes;
    bool join = false;
    bool founded = false;
    bool admit_new_nodes = false;
    bool replace_lost_disks = false;
    bool allow_second_cluster = false;
    int64_t finalize_upgrade_after_minutes = 24 * 60;
  } cluster;

  /// After LoadConfig `advertised` is never unset.
  struct Listener {
    Endpoint listen;
    std::optional<Endpoint> advertised;
  };
  Listener grpc{{"127.0.0.1", 7092}, {}};
  Listener peer{{"127.0.0.1", 6092}, {}};
  Listener http{{"127.0.0.1", 8092}, {}};
  struct NamedListener : Listener {
    std::string name;      // in upper case
    std::string protocol;  // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
  };
  struct Kafka : Listener {
    std::string protocol = "auto";
    std::vector<NamedListener> listeners = {};  // beside kafka.listen
    bool auto_create_topics = true;
    int64_t default_partitions = 1;
    int64_t default_replicas = kAuto;  // three, or as many as there are nodes
    int64_t idle_timeout_ms = 600'000;
    int64_t max_connections = 10'000;
    int64_t max_connections_per_address = 5'000;
    int64_t max_request_bytes = 100 << 20;
  } kafka{{{"127.0.0.1", 9092}, {}}};

  /// security_config.h says what these mean for each port.
  struct Tls {
    std::string dir;
    std::string certificate_file;
    std::string key_file;
    std::string ca_file;
    std::string mode = "auto";
    std::string grpc_mode = "auto";
    std::string kafka_mode = "auto";
    std::string http_mode = "auto";
    std::string client_certificates = "requested";
    std::string http_client_certificates = "none";
    std::vector<std::string> node_subjects = {"CN=*,OU=jangada-nodes"};
  } tls;

  struct Security {
    bool authentication = false;
    bool acls = false;
    std::vector<std::string> super_users = {"User:CN=admin,OU=jangada-admins"};
    bool allow_everyone_if_no_acl = false;
    std::vector<std::string> sasl_mechanisms = {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"};
    std::string principal_mapping_rules = "DEFAULT";
    int64_t session_lifetime_ms = 0;  // 0: unlimited
    int64_t token_lifetime_ms = 900'000;
    std::string audit_file;  // empty: audit.log in data_dir, with authentication or ACLs
    int64_t audit_max_bytes = 64 << 20;
  } security;

  /// People log in at the first issuer, which this is; oidc_config.h lists all.
  struct Oidc : IssuerConfig {
    std::vector<IssuerConfig> more_issuers;
    int64_t keys_refresh_ms = 300'000;
    std::string scopes = "openid";
    std::string cli_client_id;
    std::string console_client_id;
    std::string console_client_secret_file;
    std::string console_url;
  } oidc;

  bool allow_anonymous = false;

  struct Topics {
    std::optional<int64_t> default_retention_ms;
  } topics;

  struct Groups {
    int64_t partitions = 16;
    int64_t initial_rebalance_delay_ms = 3'000;
    int64_t min_session_timeout_ms = 6'000;
    int64_t max_session_timeout_ms = 1'800'000;
    int64_t consumer_session_timeout_ms = 45'000;
    int64_t max_members = 1'000;
    int64_t offsets_retention_minutes = 10'080;
  } groups;

  struct Transactions {
    int64_t partitions = 16;
    int64_t max_timeout_ms = 900'000;
    int64_t id_retention_minutes = 10'080;
  } transactions;

  int64_t shards = 0;

  struct Raft {
    int64_t heartbeat_ms = 100;
    int64_t election_timeout_ms = 500;
    int64_t disk_stall_ms = 3000;
    int64_t max_inflight_bytes = 16 << 20;
    int64_t max_uncommitted_bytes = 64 << 20;
  } raft;

  struct Storage {
    /// kAuto: 1 GiB or 5 % of the file system, whichever is less.
    int64_t min_free_bytes = kAuto;
    bool reserve_space = true;
    int64_t checkpoint_bytes = 64 << 20;
    int64_t cache_bytes = 64 << 20;
    /// kAuto: 1/32 of the node's memory. 0: the kernel decides.
    int64_t page_cache_bytes = kAuto;
    int64_t scrub_interval_hours = 168;
    int64_t erase_within_hours = 24;
  } storage;

  struct Compaction {
    int64_t max_bytes_per_second = 128 << 20;
    int64_t memory_bytes = 48 << 20;
  } compaction;

  struct ObjectStorage {
    /// The operator says that the node is meant to have no bucket.
    bool is_disabled() const { return url == "disabled"; }
    bool has_bucket() const { return !url.empty() && !is_disabled(); }

    std::string url;
    std::string endpoint;
    std::string region;
    std::string addressing = "auto";
    std::string ca_file;
    std::string proxy;
    std::string credentials_file;
    std::string sts_endpoint;
    std::string instance_metadata_url;
    int64_t interval_ms = 5'000;
    int64_t chunk_bytes = 32 << 20;
    int64_t chunk_age_ms = 3'600'000;
    int64_t delete_delay_ms = 86'400'000;
    int64_t erase_within_hours = 720;
    int64_t max_bytes_per_second = 0;  // 0: unlimited
    int64_t cache_bytes = 128 << 20;
  } object_storage;

  struct Trash {
    int64_t retention_ms = 86'400'000;
    /// kAuto: 10 GiB or 10 % of the file system, whichever is less.
    int64_t min_free_bytes = kAuto;
  } trash;

  struct Limits {
    int64_t max_request_bytes = 16 << 20;
  } limits;

  struct Metrics {
    bool per_partition = false;
  } metrics;

  struct StatusChecks {
    std::vector<std::string> external_listeners = {};
  } status;

  struct Console {
    bool enabled = true;
    std::string password_file;
  } console;

  struct Log {
    std::string level = "info";
    std::string file;
  } log;

  NodeId self() const { return NodeId(static_cast<int32_t>(node.id)); }
};

/// One row of the table, as text for people and tests.
struct ConfigOption {
  std::string key;            // "raft.heartbeat_ms"
  std::string value;          // as one would write it in the file
  std::string default_value;  // as one would write it in the file; empty: nothing
  std::string unit;           // "ms", "bytes", "host:port", ...
  std::string help;           // one or two sentences
};
/// Every option at its default.
const std::vector<ConfigOption>& ConfigOptions();

/// Every option as a node runs with it, in the table's order.
std::vector<ConfigOption> DescribeConfig(const Config& config);

/// The same with a row for each alias, for clients that look an option up by its older name.
std::vector<ConfigOption> DescribeConfigWithAliases(const Config& config);

/// The table as the text of `--help`.
std::string ConfigHelp();

struct LoadedConfig {
  Config config;
  /// One sentence each, beginning with the option's name (or the file's). Empty: the config is
  /// good.
  std::vector<std::string> problems;
  bool ok() const { return problems.empty(); }
};

/// Defaults, then the YAML text, then `settings` ("key=value", the later wins), then the checks
/// that span options. `source` names the text in problems.
LoadedConfig ParseConfig(const std::string& yaml, const std::string& source,
                         const std::vector<std::string>& settings);

/// The same, from a file (none: defaults and settings only).
LoadedConfig LoadConfig(const std::optional<std::string>& path,
                        const std::vector<std::string>& settings);

/// What is allowed and hardly meant, one sentence each, beginning with the option's name. After
/// LoadConfig.
std::vector<std::string> ConfigWarnings(const Config& config);

/// Every option as `key: value` lines in the table's order: what a node runs with.
std::string ConfigToText(const Config& config);

}  // namespace jangada::server
