// ApiVersions, key 18, v0 to v5: the table of apis.cc. (What another version gets: dispatcher.cc.)
// From v3 on a client names its software, in a form that Kafka insists on, and is told the
// features `transaction.version`, `group.version`, `metadata.version` and `share.version`.
// In v5 a client that expects another node or cluster at this address is told to
// bootstrap again. A probe of `jangada status` is also told who answers.
#include <algorithm>

#include "server/kafka/access/connection.h"
#include "server/kafka/apis.h"
#include "server/kafka/handlers/handlers.h"
#include "server/net/listener_probe.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstWithSoftware = 3;
constexpr const char* kTransactionFeature = "transaction.version";
constexpr int16_t kTransactionVersion = 2;
/// Tools judge by it which requests a cluster serves. 25 is Kafka's 4.0-IV3.
constexpr const char* kMetadataFeature = "metadata.version";
constexpr int16_t kMetadataVersion = 25;
constexpr const char* kGroupFeature = "group.version";
constexpr const char* kShareFeature = "share.version";
constexpr int16_t kShareVersion = 2;  // with dead letters

bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Kafka's: letters and digits, with '-' and '.' between them.
bool IsSoftwareName(const std::string& name) {
  return !name.empty() && IsLetterOrDigit(name.front()) && IsLetterOrDigit(name.back()) &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return IsLetterOrDigit(c) || c == '-' || c == '.'; });
}

/// Clients that see it use transactions v2 (KIP-890). They take a feature from the node with the
/// highest epoch, and the feature level only rises.
void AddFeatures(uint32_t feature_level, ApiVersionsResponse* response) {
  response->supported_features = {{kTransactionFeature, kTransactionVersion, kTransactionVersion},
                                  {kGroupFeature, 1, 1},
                                  {kMetadataFeature, kMetadataVersion, kMetadataVersion},
                                  {kShareFeature, kShareVersion, kShareVersion}};
  response->finalized_features = {{kTransactionFeature, kTransactionVersion, kTransactionVersion},
                                  {kGroupFeature, 1, 1},
                                  {kMetadataFeature, kMetadataVersion, kMetadataVersion},
                                  {kShareFeature, kShareVersion, kShareVersion}};
  response->finalized_features_epoch = std::max(feature_level, kFloorFeatureLevel);
}

/// KIP-1242.
Code CheckAddressee(const ApiVersionsRequest& request, const Broker& broker) {
  if (request.cluster_id.has_value() != (request.node_id != -1)) return Code::kInvalidRequest;
  if (!request.cluster_id) return Code::kNone;
  const bool is_meant = request.node_id == broker.self().value() &&
                        *request.cluster_id == broker.metadata()->cluster_id.ToString();
  return is_meant ? Code::kNone : Code::kRebootstrapRequired;
}

}  // namespace

void HandleApiVersions(Call<ApiVersionsRequest> call) {
  if (call.version() >= kFirstWithSoftware &&
      (!IsSoftwareName(call.request.client_software_name) ||
       !IsSoftwareName(call.request.client_software_version))) {
    return call.Answer({.error_code = Code::kInvalidRequest});
  }
  if (const Code code = CheckAddressee(call.request, call.broker()); code != Code::kNone) {
    return call.Answer({.error_code = code});
  }
  ApiVersionsResponse response = AdvertisedVersions();
  AddFeatures(call.broker().metadata()->feature_level, &response);
  if (call.request.client_software_name == kProbeSoftware) {
    const Broker& broker = call.shared().broker;
    const std::string& name = call.connection().listener().name;
    response.listener_identity =
        ListenerIdentity(broker.self().value(), name.empty() ? "kafka" : name,
                         broker.metadata()->cluster_id.ToString());
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
