// ApiVersions, key 18, v0 to v4: the table of apis.cc. (What another version gets: dispatcher.cc.)
// No features are told: clients then keep to the protocols without them. From v3 on a client names
// its software, in a form that Kafka insists on. A probe of `jangada status` is also told who
// answers.
#include <algorithm>

#include "server/kafka/access/connection.h"
#include "server/kafka/apis.h"
#include "server/kafka/handlers/handlers.h"
#include "server/net/listener_probe.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstWithSoftware = 3;

bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Kafka's: letters and digits, with '-' and '.' between them.
bool IsSoftwareName(const std::string& name) {
  return !name.empty() && IsLetterOrDigit(name.front()) && IsLetterOrDigit(name.back()) &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return IsLetterOrDigit(c) || c == '-' || c == '.'; });
}

}  // namespace

void HandleApiVersions(Call<ApiVersionsRequest> call) {
  if (call.version() >= kFirstWithSoftware &&
      (!IsSoftwareName(call.request.client_software_name) ||
       !IsSoftwareName(call.request.client_software_version))) {
    return call.Answer({.error_code = Code::kInvalidRequest});
  }
  ApiVersionsResponse response = AdvertisedVersions();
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
