// The users, ACLs and quotas of a mirror's source, as commands that create them here. Blocks; one
// thread.
#pragma once

#include <string>
#include <vector>

#include "client/mirror/source/source.h"

namespace jangada::client::mirror {

struct SourceRules {
  std::vector<std::string> commands;  // for a shell
  std::vector<std::string> warnings;  // what cannot be read, or has no counterpart
};

/// REQUIRES: Source::Describe has succeeded.
SourceRules ReadRules(Source& source);

/// False: the user lacks Describe on the cluster, so brokers list only the groups that it may
/// describe, and do not say that there are others. REQUIRES: the same.
Result<bool> SeesAllGroups(Source& source);

}  // namespace jangada::client::mirror
