// The calls of the service Security (security.proto), at any node. Its enums are words here, in
// lower case and with dashes: "describe-configs", "scram-sha-256". Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace jangada::client {

class Client;

struct UserView {
  std::string name;
  std::map<std::string, int32_t> iterations;  // by mechanism
};

struct NewPassword {
  std::string password;
  std::vector<std::string> mechanisms;  // empty: all
  int32_t iterations = 4'096;
};

/// As a filter, an empty field matches everything.
struct AclView {
  std::string permission = {};
  std::string principal = {};
  std::string host = {};
  std::string operation = {};
  std::string resource_type = {};
  std::string pattern_type = {};
  std::string resource_name = {};
};

struct AclListView {
  std::vector<AclView> acls;
  bool enforced = false;                   // by the node that answered
  std::vector<std::string> warnings = {};  // of ACLs that match nobody
};

/// Errors: the service's.
/// REQUIRES: words for enums are known ones, and all text is UTF-8.
struct SecurityCalls {
  Result<std::vector<UserView>> ListUsers() const;
  Status CreateUser(const std::string& name, const NewPassword& password) const;
  Status SetPassword(const std::string& name, const NewPassword& password) const;
  Status DeleteUser(const std::string& name) const;

  Result<AclListView> ListAcls(const std::vector<AclView>& filters) const;
  Result<AclListView> CreateAcls(const std::vector<AclView>& acls) const;
  Result<std::vector<AclView>> DeleteAcls(const std::vector<AclView>& filters) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
