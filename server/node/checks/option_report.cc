#include "server/node/checks/option_report.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/loopback.h"
#include "server/config/oidc_config.h"
#include "server/config/security_config.h"

namespace jangada::server {
namespace {

/// With another value on one node, clients are treated differently there, or data is.
constexpr auto kSharedKeys = std::to_array<std::string_view>({
    "allow_anonymous",
    "cluster.finalize_upgrade_after_minutes",
    "groups.consumer_session_timeout_ms",
    "groups.max_members",
    "groups.max_session_timeout_ms",
    "groups.min_session_timeout_ms",
    "groups.offsets_retention_minutes",
    "groups.partitions",
    "kafka.auto_create_topics",
    "object_storage.url",
    "kafka.default_partitions",
    "kafka.default_replicas",
    "kafka.max_request_bytes",
    "limits.max_request_bytes",
    "raft.election_timeout_ms",
    "raft.heartbeat_ms",
    "security.acls",
    "security.allow_everyone_if_no_acl",
    "security.authentication",
    "topics.default_retention_ms",
    "trash.retention_ms",
});

/// The order of a list does not matter.
std::string ChecksumOf(std::vector<std::string> items) {
  std::ranges::sort(items);
  std::string text;
  for (const std::string& item : items) text += item + '\n';
  return "#" + std::to_string(Crc32c(text));
}

std::string NameOf(const KafkaListenerConfig& listener) {
  return listener.name == kDefaultListenerName ? "kafka" : listener.name;
}

std::string Describe(const PortTls& port) {
  if (port.mode == TlsMode::kOff) return "off";
  return std::string(port.mode == TlsMode::kRequired ? "required" : "transition") +
         (port.client_certificates == ClientCertificates::kRequired ? " with client certificates"
                                                                    : "");
}

}  // namespace

std::vector<SelfReport::Listener> ListenersOf(const Config& config) {
  using Protocol = SelfReport::Listener::Protocol;
  std::vector<SelfReport::Listener> listeners;
  const auto add = [&](const std::string& name, Protocol protocol, const Endpoint& address,
                       const PortTls& port) {
    const auto is_named = [&name](const std::string& one) {
      return strcasecmp(one.c_str(), name.c_str()) == 0;
    };
    listeners.push_back(
        {.name = name,
         .protocol = protocol,
         .address = address.ToString(),
         .tls = port.mode != TlsMode::kOff,
         .external = std::ranges::any_of(config.status.external_listeners, is_named),
         .local = protocol == Protocol::kHttp && IsLoopbackListenHost(address.host)});
  };
  for (const KafkaListenerConfig& one : KafkaListeners(config)) {
    add(NameOf(one), Protocol::kKafka, one.advertised, one.tls);
  }
  add("grpc", Protocol::kGrpc, config.grpc.advertised.value_or(config.grpc.listen),
      GrpcPortTls(config));
  add("http", Protocol::kHttp, config.http.advertised.value_or(config.http.listen),
      HttpTls(config));
  return listeners;
}

std::vector<NodeOption> NodeOptionsOf(const Config& config) {
  std::vector<NodeOption> options;
  for (ConfigOption& option : DescribeConfigWithAliases(config)) {
    options.push_back({.key = std::move(option.key),
                       .value = std::move(option.value),
                       .default_value = std::move(option.default_value),
                       .unit = std::move(option.unit),
                       .help = std::move(option.help)});
  }
  return options;
}

std::map<std::string, std::string> SharedOptionsOf(const Config& config) {
  std::map<std::string, std::string> options;
  for (const ConfigOption& option : DescribeConfig(config)) {
    if (std::ranges::count(kSharedKeys, option.key) > 0) options[option.key] = option.value;
  }
  options["security.super_users"] = ChecksumOf(config.security.super_users);
  options["security.sasl_mechanisms"] = ChecksumOf(config.security.sasl_mechanisms);
  options["security.principal_mapping_rules"] =
      ChecksumOf({config.security.principal_mapping_rules});
  std::vector<std::string> issuers;
  for (const IssuerConfig& one : IssuersOf(config)) {
    issuers.push_back(one.issuer + " " + ChecksumOf(one.audience) + " " + one.principal_claim +
                      " " + one.groups_claim + " " + one.prefix);
  }
  options["the issuers, audiences, claims and prefixes of oidc.*"] = ChecksumOf(issuers);
  options["tls.node_subjects"] = ChecksumOf(config.tls.node_subjects);
  options["tls.mode"] = Describe(PeerTls(config));
  options["tls.grpc_mode"] = Describe(GrpcPortTls(config));
  std::vector<std::string> names;
  for (const KafkaListenerConfig& one : KafkaListeners(config)) {
    names.push_back(one.name);
    options["the protocol of listener " + NameOf(one)] =
        "TLS " + Describe(one.tls) + (one.sasl ? ", SASL" : "");
  }
  options["the names in kafka.listeners"] = ChecksumOf(names);
  return options;
}

}  // namespace jangada::server
