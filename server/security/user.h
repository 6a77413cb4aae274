// Users: a name and its SCRAM credentials (RFC 5802, section 3). A password is never stored. Plain
// values; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::server::security {

/// The numbers are those of Kafka's protocol, and are stored in the controller's log.
enum class ScramMechanism : int8_t { kSha256 = 1, kSha512 = 2 };

/// "SCRAM-SHA-256"
std::string_view NameOf(ScramMechanism mechanism);
constexpr size_t DigestBytes(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? 32 : 64;
}

// Kafka's range, outside of which some clients refuse to log in.
inline constexpr int32_t kMinIterations = 4'096;
inline constexpr int32_t kMaxIterations = 16'384;
inline constexpr size_t kMaxSaltBytes = 128;
inline constexpr size_t kMaxUserNameBytes = 255;
inline constexpr size_t kMaxPasswordBytes = 1'024;

struct ScramCredential {
  ScramMechanism mechanism = ScramMechanism::kSha256;
  int32_t iterations = kMinIterations;
  std::string salt = {};
  std::string stored_key = {};
  std::string server_key = {};

  static void Fields(auto& m, auto& v) {
    v(m.mechanism), v(m.iterations), v(m.salt), v(m.stored_key), v(m.server_key);
  }
  friend bool operator==(const ScramCredential&, const ScramCredential&) = default;
};

struct User {
  std::string name;
  std::vector<ScramCredential> credentials;  // one or two, ordered by mechanism

  /// nullptr: it has none of that mechanism.
  const ScramCredential* Find(ScramMechanism mechanism) const;
  friend bool operator==(const User&, const User&) = default;
};

/// What may be told about a user.
struct UserDescription {
  struct Credential {
    ScramMechanism mechanism = ScramMechanism::kSha256;
    int32_t iterations = 0;
  };
  std::string name;
  std::vector<Credential> credentials;
};

/// An atomic change of one user. A user exists as long as it has a credential.
struct UserChange {
  /// The numbers are stored in the controller's log.
  enum class Mode : int8_t {
    kMerge = 0,    // Kafka's way: credentials that are not named stay
    kCreate = 1,   // kAlreadyExists if there is such a user
    kReplace = 2,  // `set` replaces all credentials; kNotFound if there is no such user
  };
  std::string name;
  Mode mode = Mode::kMerge;
  std::vector<ScramCredential> set = {};
  std::vector<ScramMechanism> remove = {};  // kNotFound if the user has no such credential

  static void Fields(auto& m, auto& v) { v(m.name), v(m.mode), v(m.set), v(m.remove); }
  friend bool operator==(const UserChange&, const UserChange&) = default;
};

// Each answers kInvalidArgument with a sentence that quotes no secret.
Status CheckUserName(std::string_view name);
Status CheckPassword(std::string_view password);
Status CheckScramParameters(ScramMechanism mechanism, int32_t iterations);
Status CheckUserChange(const UserChange& change);

}  // namespace jangada::server::security
