// How SCRAM credentials are derived and how a password is checked against them (RFC 5802). As in
// Kafka, a password is taken as its bytes, without SASLprep. Any thread, but what takes a password
// computes for milliseconds and belongs on the worker pool.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "server/security/user.h"

namespace jangada::server::security {

/// From what Kafka's AlterUserScramCredentials carries; cheap. kInvalidArgument for an unknown
/// mechanism, iterations out of range, or a salted password of the wrong length.
Result<ScramCredential> CredentialFromSaltedPassword(ScramMechanism mechanism, int32_t iterations,
                                                     std::string salt,
                                                     std::string_view salted_password);

std::string NewSalt();

/// REQUIRES: CheckScramParameters(mechanism, iterations).
ScramCredential CredentialFromPassword(ScramMechanism mechanism, std::string_view password,
                                       int32_t iterations = kMinIterations,
                                       std::string salt = NewSalt());

/// Stands in for a credential that does not exist, so that a login does not tell which users do. It
/// is the same on all nodes that have the same `key`, and no password matches it.
ScramCredential DecoyCredential(ScramMechanism mechanism, std::string_view user,
                                std::string_view key);

bool MatchesPassword(const ScramCredential& credential, std::string_view password);

}  // namespace jangada::server::security
