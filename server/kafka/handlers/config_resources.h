// ConfigResources: what the three requests about configs share: which resources there are, and how
// their settings are described and changed. A topic has the settings of topic_config.h, and a group
// those of queue_config.h. Of a node only the throttles of reassignments can be changed: its other
// settings come from its configuration file. Any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/broker/broker.h"
#include "server/cluster/queue_set.h"
#include "server/kafka/protocol/messages/32_describe_configs.h"
#include "server/kafka/protocol/messages/33_alter_configs.h"

namespace jangada::server::kafka {

class Connection;
struct HandlerContext;

/// What is changed of one resource; nullopt: back to the default.
using ConfigChanges = std::map<std::string, std::optional<std::string>>;

struct ConfigRefusal {
  Code code = Code::kNone;
  std::string message;
};

/// Of a resource of type kBroker that CheckChanges accepts; nullopt: the defaults of all nodes.
std::optional<NodeId> NodeOfResource(const std::string& name);

/// Whether all of the changes may be made. kNone: they may.
ConfigRefusal CheckChanges(const Broker& broker, ResourceType type, const std::string& name,
                           const ConfigChanges& changes);

/// min.insync.replicas beyond a majority can't be kept: a majority acknowledges.
ConfigRefusal CheckMinInSync(int32_t replication_factor, const std::string& value);

/// Changes resources, all of them side by side, and collects what became of each.
class ConfigChanger : public std::enable_shared_from_this<ConfigChanger> {
 public:
  ConfigChanger(const HandlerContext& shared, bool validate_only, const Connection& connection);

  struct Resource {
    ResourceType type = ResourceType::kUnknown;
    std::string name;
    ConfigChanges changes;
    ConfigRefusal refusal;  // known beforehand
  };
  void Start(std::vector<Resource> resources, Callback<AlterConfigsResponse> done);

 private:
  void ChangeThrottles(Resource resource, Callback<Status> done) const;

  const HandlerContext& shared_;
  Broker& broker_;
  const bool validate_only_;
  const std::string owner_;  // of a queue that gets its first settings
  const Requester requester_;
  AlterConfigsResponse response_;
};

/// Whether a topic's setting is a list with commas.
inline bool IsListConfig(const std::string& name) {
  return name == "cleanup.policy" || name.ends_with(".replication.throttled.replicas");
}

}  // namespace jangada::server::kafka
