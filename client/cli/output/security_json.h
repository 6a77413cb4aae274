// What -o json prints for `user` and `acl`; see json.h. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin/maintenance.h"
#include "client/admin/security.h"

namespace jangada::client::json {

std::string Users(const std::vector<UserView>& users);
std::string ChangedUser(const std::string& name);
std::string CleanedUser(const std::string& principal, bool dry_run,
                        const MaintenanceCalls::Unused& unused);
std::string Acls(const std::vector<AclView>& acls, std::optional<bool> enforced);

}  // namespace jangada::client::json
