// IssuerConfig: an identity provider whose tokens name clients. The rows oidc.* of config_table.cc
// say what each field means. A plain value.
#pragma once

#include <string>
#include <vector>

namespace jangada::server {

struct IssuerConfig {
  std::string issuer;
  std::vector<std::string> audience;
  std::string principal_claim = "sub";
  std::string groups_claim = "groups";
  std::string prefix = "oidc:";
  std::string keys_url;
  std::string keys_file;
  std::string ca_file;
  std::string bearer_token_file;
};

}  // namespace jangada::server
