// ClusterBinding: the cluster that a stored session is for. A session is used only at the addresses
// that were named at its login, and only if they are verified in the same way, since an address
// such as a forwarded port may lead to another cluster tomorrow. Reads files.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/options.h"

namespace jangada::client {

struct ClusterBinding {
  std::set<std::string> addresses;
  std::string trust;  // a digest of the nodes' authorities and name; empty: plaintext at loopback

  /// Whether a session for this cluster may be used at `other`.
  bool Covers(const ClusterBinding& other) const;
  bool Overlaps(const ClusterBinding& other) const;
};

/// kInvalidArgument: no token may be sent there, or the CA file cannot be read.
Result<ClusterBinding> BindingOf(const std::vector<std::string>& bootstrap,
                                 const SecurityOptions& security);

}  // namespace jangada::client
