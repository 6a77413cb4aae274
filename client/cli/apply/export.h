// The cluster's present state as a manifest. Blocks; changes nothing.
#pragma once

#include <string>

#include "client/cli/context.h"

namespace jangada::client::apply {

/// YAML that, applied to the same cluster, changes nothing. An ACL or a quota that Kafka's tools
/// have stored, and that a manifest cannot express, becomes a comment.
Result<std::string> ExportManifest(const Context& context);

}  // namespace jangada::client::apply
