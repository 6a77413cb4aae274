// Where an issuer's keys come from: its file, its URL, or the URL that its discovery document
// names. And the copy of them in the data folder, with which a node starts while the provider is
// away. All of it blocks; any thread.
#pragma once

#include <atomic>
#include <string>

#include "base/result.h"
#include "server/config/issuer_config.h"
#include "server/security/oidc/key_set.h"

namespace jangada::server::security::oidc {

/// kInvalidArgument: a file that the issuer names is of no use. The error begins with that option.
Status CheckFiles(const IssuerConfig& issuer);

/// Takes 10 s at most, or until `stop`. `earlier`: see ReadKeySet.
Result<KeySet> FetchKeys(const IssuerConfig& issuer, const KeySet& earlier,
                         const std::atomic<bool>& stop);

/// Empty: there is no sound copy of what this issuer, with these options, has published.
KeySet LoadKeys(const IssuerConfig& issuer, const std::string& folder);
Status SaveKeys(const IssuerConfig& issuer, const std::string& folder, const KeySet& keys);

}  // namespace jangada::server::security::oidc
