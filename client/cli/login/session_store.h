// SessionStore: the sessions of `jangada login`, one file each in a folder that only its user can
// read. A file is replaced as a whole, so it can be read without the lock. Blocks; any thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/cli/login/cluster_binding.h"
#include "client/cli/settings/profile.h"

namespace jangada::client {

struct LoginSession {
  ClusterBinding cluster = {};
  std::string node_issuer = {};  // what Auth.DescribeLogin said at the login
  std::string certificate = {};  // the file of the client certificate at the login; empty: none

  struct Provider {
    std::string client_id = {};
    std::string ca_file = {};
    std::string token_url = {};
    std::string revocation_url = {};  // may be empty
  } provider = {};

  std::string token = {};
  std::string refresh_token = {};  // may be empty
  int64_t obtained_ms = 0;         // since 1970
  int64_t lifetime_ms = 0;
};

class SessionStore {
 public:
  /// jangada/sessions below $XDG_STATE_HOME or ~/.local/state.
  explicit SessionStore(const Environment& environment);

  bool exists() const;

  /// The session that may be used at `cluster`. kInvalidArgument: its file is damaged.
  Result<std::optional<LoginSession>> Find(const ClusterBinding& cluster) const;

  /// Runs `change` while no other command changes a session: a refresh token may be good only once.
  Status Locked(const std::function<Status()>& change) const;

  // The rest is called within Locked.

  /// In place of the earlier state of this session.
  Status Save(const LoginSession& session) const;
  /// Deletes the sessions that share an address with `cluster`, and returns those that were intact.
  Result<std::vector<LoginSession>> Remove(const ClusterBinding& cluster) const;

 private:
  std::filesystem::path PathOf(const ClusterBinding& cluster) const;
  /// The intact ones.
  std::vector<std::pair<std::filesystem::path, LoginSession>> ReadAll() const;

  std::filesystem::path folder_;  // empty: the environment names none
};

}  // namespace jangada::client
