#include "client/cli/dev/settings.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/host_port.h"
#include "client/cli/cert/authority.h"
#include "client/cli/parser/values.h"

namespace jangada::client::dev {
namespace {

struct OwnOption {
  std::string_view key;
  std::string_view instead;
};

constexpr std::string_view kFormsCluster = "use --nodes";
constexpr std::string_view kPicksPorts = "a free port is used";
constexpr std::string_view kMakesCertificates = "throwaway certificates are made where needed";

constexpr OwnOption kOwnOptions[] = {
    {"data_dir", "set TMPDIR to choose the disk"},
    {"log.file", "the logs are in the run's directory"},
    {"node.id", kFormsCluster},
    {"node.pod_name", kFormsCluster},
    {"cluster.seed_nodes", kFormsCluster},
    {"cluster.founders", kFormsCluster},
    {"cluster.join", kFormsCluster},
    {"kafka.listen", "use --kafka-port"},
    {"grpc.listen", "use --grpc-port"},
    {"grpc.advertised", "use --grpc-port"},
    {"peer.listen", kPicksPorts},
    {"peer.advertised", kPicksPorts},
    {"http.listen", kPicksPorts},
    {"http.advertised", kPicksPorts},
    {"tls.dir", kMakesCertificates},
    {"tls.certificate_file", kMakesCertificates},
    {"tls.key_file", kMakesCertificates},
    {"tls.ca_file", kMakesCertificates},
    {"tls.node_subjects", kMakesCertificates},
};

constexpr char kAroundAddresses[] = ",;/ \n";

bool HasKafkaAddresses(std::string_view key) {
  return key == "kafka.advertised" || key == "kafka.listeners";
}

/// Adds `by` to the port of each address in a list of addresses or listeners.
std::string WithPortsRaised(std::string_view text, int32_t by) {
  std::string raised;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(kAroundAddresses), text.size());
    const std::string_view part = text.substr(0, end);
    const size_t colon = part.rfind(':');
    const std::optional<int64_t> port =
        colon == std::string_view::npos ? std::nullopt : ParseInteger(part.substr(colon + 1));
    if (port && *port > 0 && *port <= UINT16_MAX) {
      raised.append(part.substr(0, colon + 1)).append(std::to_string(*port + by));
    } else {
      raised.append(part);
    }
    raised.append(text.substr(end, 1));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return raised;
}

}  // namespace

NodeSettings::NodeSettings(const std::map<std::string, std::string>& given) : taken_(given) {
  for (const OwnOption& own : kOwnOptions) {
    const std::string key(own.key);
    if (taken_.erase(key) == 0) continue;
    warnings_.push_back("--set " + key + " is ignored; " + std::string(own.instead));
  }
  const auto certificates = taken_.find("tls.client_certificates");
  if (certificates != taken_.end() && EqualsIgnoringCase(Trimmed(certificates->second), "none")) {
    taken_.erase(certificates);
    warnings_.emplace_back(
        "--set tls.client_certificates=none is ignored; the administrator shows a certificate, and "
        "other clients need none");
  }
}

std::vector<std::string> NodeSettings::Of(int32_t node_id) const {
  std::vector<std::string> settings = {"groups.initial_rebalance_delay_ms=0", "shards=1",
                                       "storage.reserve_space=false",
                                       "topics.default_retention_ms=-1"};
  for (auto [key, value] : taken_) {
    if (HasKafkaAddresses(key)) {
      value = WithPortsRaised(value, node_id - 1);
    } else if (key == "security.super_users") {  // a list replaces the default administrator
      value += std::string(";User:CN=") + cert::kAdminName + ",OU=" + cert::kAdminUnit;
    }
    settings.push_back(key + "=" + value);
  }
  return settings;
}

std::vector<std::string> NodeSettings::KafkaHosts() const {
  std::vector<std::string> hosts;
  for (const auto& [key, value] : taken_) {
    if (!HasKafkaAddresses(key)) continue;
    for (size_t at = 0, end = 0; at < value.size(); at = end + 1) {
      end = std::min(value.find_first_of(kAroundAddresses, at), value.size());
      const auto address = ParseHostPort(value.substr(at, end - at));
      if (address.ok() && cert::IsHost(address->host)) hosts.push_back(address->host);
    }
  }
  return hosts;
}

}  // namespace jangada::client::dev
