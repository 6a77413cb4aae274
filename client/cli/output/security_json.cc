#include "client/cli/output/security_json.h"

#include <nlohmann/json.hpp>

namespace jangada::client::json {

using Json = nlohmann::ordered_json;

std::string Users(const std::vector<UserView>& users) {
  Json list = Json::array();
  for (const UserView& user : users) {
    Json credentials = Json::array();
    for (const auto& [mechanism, iterations] : user.iterations) {
      credentials.push_back({{"mechanism", mechanism}, {"iterations", iterations}});
    }
    list.push_back({{"name", user.name}, {"credentials", credentials}});
  }
  return Json{{"users", list}}.dump(2) + "\n";
}

std::string ChangedUser(const std::string& name) {
  return Json{{"name", name}, {"principal", "User:" + name}}.dump(2) + "\n";
}

std::string CleanedUser(const std::string& principal, bool dry_run,
                        const MaintenanceCalls::Unused& unused) {
  const Json document = {{"principal", principal},
                         {"dry_run", dry_run},
                         {"groups", unused.groups},
                         {"transactional_ids", unused.transactional_ids},
                         {"groups_in_use", unused.groups_in_use},
                         {"transactional_ids_in_use", unused.transactional_ids_in_use}};
  return document.dump(2) + "\n";
}

std::string Acls(const std::vector<AclView>& acls, std::optional<bool> enforced) {
  Json document = {{"acls", Json::array()}};
  for (const AclView& acl : acls) {
    document["acls"].push_back({{"permission", acl.permission},
                                {"principal", acl.principal},
                                {"host", acl.host},
                                {"operation", acl.operation},
                                {"resource_type", acl.resource_type},
                                {"pattern_type", acl.pattern_type},
                                {"resource_name", acl.resource_name}});
  }
  if (enforced) document["enforced"] = *enforced;
  return document.dump(2) + "\n";
}

}  // namespace jangada::client::json
