// A certificate authority for clusters that have none: makes keys (ECDSA, P-256) and signs
// certificates, in memory. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/x509.h"

namespace jangada::client::cert {

inline constexpr int32_t kAuthorityDays = 3650;
// The defaults of tls.node_subjects and security.super_users name these.
inline constexpr char kNodeUnit[] = "jangada-nodes";
inline constexpr char kAdminUnit[] = "jangada-admins";
inline constexpr char kAdminName[] = "admin";

struct Identity {
  x509::Certificate certificate;
  x509::PrivateKey key;
};

struct Holder {
  std::string name;                     // CN
  std::string unit = {};                // OU; empty: none
  std::vector<std::string> hosts = {};  // names and IP addresses; empty: it is no server
};

Result<Identity> MakeAuthority();

// No certificate outlasts its authority, whatever `days` says.

Result<Identity> Issue(const Identity& authority, const Holder& holder, int32_t days);
/// The same subject, hosts and key, with new dates. kFailedPrecondition: another authority made it.
Result<x509::Certificate> Renew(const Identity& authority, const x509::Certificate& old,
                                int32_t days);

/// An IP address, or a DNS name whose first label may be *.
bool IsHost(const std::string& text);
std::vector<std::string> HostsOf(const x509::Certificate& certificate);

}  // namespace jangada::client::cert
