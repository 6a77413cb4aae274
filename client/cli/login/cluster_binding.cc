#include "client/cli/login/cluster_binding.h"

#include <algorithm>

#include "client/cli/login/pkce.h"
#include "client/rpc/tls_settings.h"
#include "client/tokens/token_options.h"

namespace jangada::client {

bool ClusterBinding::Covers(const ClusterBinding& other) const {
  return trust == other.trust && std::ranges::includes(addresses, other.addresses);
}

bool ClusterBinding::Overlaps(const ClusterBinding& other) const {
  const auto is_ours = [this](const std::string& address) { return addresses.contains(address); };
  return trust == other.trust && std::ranges::any_of(other.addresses, is_ours);
}

Result<ClusterBinding> BindingOf(const std::vector<std::string>& bootstrap,
                                 const SecurityOptions& security) {
  ClusterBinding binding{.addresses = {bootstrap.begin(), bootstrap.end()}, .trust = ""};
  TRY_ASSIGN(const bool uses_tls, TokensNeedTls(security, bootstrap));
  if (!uses_tls) return binding;
  TRY_ASSIGN(const TlsSettings tls, LoadTlsSettings({.tls = true, .ca_file = security.ca_file}));
  binding.trust = UrlSafeDigest(security.server_name + "\n" + tls.authorities);
  return binding;
}

}  // namespace jangada::client
