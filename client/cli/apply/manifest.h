// Manifest: the topics, queues, ACLs and quotas of a file for `jangada apply`, each with its line.
// Reading it makes every check that needs no cluster. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/admin/quotas.h"
#include "client/admin/security.h"
#include "client/cli/input/setting_units.h"

namespace jangada::client::apply {

struct WantedTopic {
  int line = 0;
  std::string name = {};
  int32_t partitions = 0;  // 0: not given
  int32_t replicas = 0;    // likewise
  Settings settings = {};
};

struct WantedQueue {
  int line = 0;
  std::string name = {};
  std::vector<std::string> topics = {};
  Settings settings = {};
  bool copies_dead_records = false;  // unless the queue says otherwise, as with --dead-letters
};

struct WantedAcl {
  int line = 0;
  AclView acl = {};
};

struct WantedQuota {
  int line = 0;
  QuotaView quota = {};
};

struct Manifest {
  std::vector<WantedTopic> topics;
  std::vector<WantedQueue> queues;
  std::vector<WantedAcl> acls;
  std::vector<WantedQuota> quotas;
};

/// kInvalidArgument: the first mistake, in a sentence that begins with "line N: ".
Result<Manifest> ParseManifest(const std::string& text);

/// A setting's value in the spelling in which the file and the cluster are compared.
std::string CanonicalValue(const std::string& key, const std::string& value);

/// The same value with a unit, such as 7d or 1GiB, if that is exact.
std::string ValueWithUnit(const std::string& key, const std::string& value);

}  // namespace jangada::client::apply
