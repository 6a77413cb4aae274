#include "server/node/adapters/local_security.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "base/log.h"
#include "server/broker/limits.h"
#include "server/broker/local_broker.h"
#include "server/config/oidc_config.h"
#include "server/net/tls_context.h"
#include "server/node/process/allowance.h"
#include "server/security/crypto.h"
#include "server/security/oidc/signature_key.h"
#include "server/security/security_state.h"
#include "server/security/worker_pool.h"

namespace jangada::server {
namespace {

using security::Acl;
using security::AclFilter;
using security::Caller;
using security::Security;
using security::UserChange;
using DeletedAcls = security::SecurityAdmin::DeletedAcls;

/// Whoever reads the token key there can act as any user. The folder's group keeps its rights.
void CloseToOtherAccounts(const std::string& data_dir) {
  namespace fs = std::filesystem;
  std::error_code error;
  if ((fs::status(data_dir, error).permissions() & fs::perms::others_all) == fs::perms::none)
    return;
  fs::permissions(data_dir, fs::perms::others_all, fs::perm_options::remove, error);
  if (!error) return log::Info("closed the data directory to other accounts path={}", data_dir);
  log::Warn("other accounts may read the credentials in the data directory; run `chmod o-rwx {}`",
            data_dir);
}

std::optional<security::ScramMechanism> OfferedScram(const std::vector<std::string>& offered) {
  using enum security::ScramMechanism;
  const bool sha256 = std::ranges::count(offered, NameOf(kSha256)) > 0;
  const bool sha512 = std::ranges::count(offered, NameOf(kSha512)) > 0;
  if (sha256 == sha512) return std::nullopt;
  return sha256 ? kSha256 : kSha512;
}

std::string_view ActionOf(const UserChange& change) {
  if (change.mode == UserChange::Mode::kCreate) return "CreateUser";
  if (change.mode == UserChange::Mode::kMerge) return "AlterUserScramCredentials";
  return change.set.empty() ? "DeleteUser" : "SetPassword";
}

std::string DetailOf(const UserChange& change) {
  std::string detail;
  for (const auto& one : change.set) detail += ", set " + std::string(NameOf(one.mechanism));
  for (const auto one : change.remove) detail += ", remove " + std::string(NameOf(one));
  return detail.empty() ? detail : detail.substr(2);
}

/// The controller answers on its shard, which is no place to walk thousands of ACLs. If the workers
/// take no more, `next` runs there all the same.
Callback<Status> OnWorker(Security& security, Callback<Status> next) {
  return [&security,
          next = std::make_shared<Callback<Status>>(std::move(next))](const Status& status) {
    if (!security.workers().TrySubmit([next, status] { (*next)(status); })) (*next)(status);
  };
}

void SubmitAndAudit(Security& security, LocalBroker& broker, const Caller& caller,
                    const request::AlterAcls& change, Callback<Status> done) {
  if (change.add.empty() && change.remove.empty()) return done(Status());
  auto audit = [&security, caller, change, done = std::move(done)](const Status& outcome) mutable {
    for (const Acl& acl : change.add) {
      security.Audit(caller, {"CreateAcls", "acl", acl.resource_name, Describe(acl)}, outcome);
    }
    for (const Acl& acl : change.remove) {
      security.Audit(caller, {"DeleteAcls", "acl", acl.resource_name, Describe(acl)}, outcome);
    }
    done(outcome);
  };
  broker.Submit(change, OnWorker(security, std::move(audit)));
}

void DeleteMatches(Security& security, LocalBroker& broker, const Caller& caller,
                   const std::vector<AclFilter>& filters, Callback<Result<DeletedAcls>> done) {
  const ClusterMetadataPtr metadata = broker.metadata();
  Result<DeletedAcls> matches = OrEmpty(metadata->security).FindAcls(filters);
  if (!matches.ok()) return done(std::move(matches));
  std::set<Acl> all;
  for (const std::vector<Acl>& acls : *matches) all.insert(acls.begin(), acls.end());
  SubmitAndAudit(
      security, broker, caller, {{}, {}, {all.begin(), all.end()}},
      [matches = std::move(matches), done = std::move(done)](const Status& outcome) mutable {
        if (!outcome.ok()) return done(outcome.error());
        done(std::move(matches));
      });
}

}  // namespace

Result<std::unique_ptr<Security>> OpenSecurity(const Config& config) {
  if (!config.oidc.issuer.empty()) TRY(security::oidc::CheckSignatureSupport());
  const Config::Security& options = config.security;
  if (options.authentication) CloseToOtherAccounts(config.data_dir);
  std::string audit_file = options.audit_file;
  if (audit_file.empty() && (options.authentication || options.acls)) {
    audit_file = config.data_dir + "/audit.log";
  }
  return Security::Open({.node_id = config.self().value(),
                         .enforce_acls = options.acls,
                         .super_users = options.super_users,
                         .allow_everyone_if_no_acl = options.allow_everyone_if_no_acl,
                         .principal_mapping = options.principal_mapping_rules,
                         .token_lifetime_ms = options.token_lifetime_ms,
                         .audit_file = std::move(audit_file),
                         .audit_max_bytes = options.audit_max_bytes,
                         // A flood of logins leaves half of the cores to the shards.
                         .worker_threads = std::clamp<size_t>(ReadAllowance().processors / 2, 1, 4),
                         .offered_scram = OfferedScram(options.sasl_mechanisms),
                         .issuers = IssuersOf(config),
                         .keys_folder = config.data_dir,
                         .keys_refresh_ms = config.oidc.keys_refresh_ms});
}

void AuditRefusedHandshakes(TlsContext& tls, Security& security) {
  tls.WatchRefusals(
      [&security](std::string_view port, std::string_view from, const std::string& reason) {
        // A Kafka session audits its own, and a dial is no login.
        if (port == "kafka" || port == "outgoing") return;
        security.NoteFailedLogin({.host = security::CanonicalHost(from), .api = port}, reason);
      });
}

LocalSecurity::LocalSecurity(Security& security, LocalBroker& broker)
    : security_(security), broker_(broker) {
  security.SetAdmin(*this);
  // One node with a wrong clock must neither refuse good tokens nor accept expired ones.
  security.SetDate([&broker] { return broker.DateMs(); });
}

void LocalSecurity::Follow(const ClusterMetadata& metadata) {
  // Should the log be replayed, what was revoked must not come back meanwhile.
  if (metadata.version < version_) return;
  version_ = metadata.version;
  security_.Load(metadata.security);
}

Result<std::vector<security::UserDescription>> LocalSecurity::ListUsers() const {
  TRY(security_.CheckLoaded());
  const auto state = broker_.metadata()->security;
  std::vector<security::UserDescription> users;
  for (const auto& user : OrEmpty(state).users) {
    users.push_back({user->name, {}});
    for (const auto& one : user->credentials) {
      users.back().credentials.push_back({one.mechanism, one.iterations});
    }
  }
  return users;
}

void LocalSecurity::AlterUser(const Caller& caller, UserChange change, Callback<Status> done) {
  if (const Status valid = CheckUserChange(change); !valid.ok()) return done(valid);
  if (const Status free = security_.CheckNewUser(change.name); !free.ok() && !change.set.empty()) {
    return done(free);
  }
  if (const Status loaded = security_.CheckLoaded(); !loaded.ok()) return done(loaded);
  auto audit = [&security = security_, caller, action = ActionOf(change), name = change.name,
                detail = DetailOf(change), done = std::move(done)](const Status& outcome) mutable {
    security.Audit(caller, {action, "user", name, detail}, outcome);
    done(outcome);
  };
  broker_.Submit(
      request::AlterUser{{}, std::move(change), security::RandomBytes(security::kTokenKeyBytes)},
      std::move(audit));
}

Result<std::vector<Acl>> LocalSecurity::ListAcls(const AclFilter& filter) const {
  TRY(CheckFilter(filter));
  TRY(security_.CheckLoaded());
  const auto state = broker_.metadata()->security;
  return OrEmpty(state).acls->Find(filter);
}

void LocalSecurity::CreateAcls(const Caller& caller, std::vector<Acl> acls, Callback<Status> done) {
  if (const Status valid = CheckAcls(acls); !valid.ok()) return done(valid);
  if (const Status loaded = security_.CheckLoaded(); !loaded.ok()) return done(loaded);
  for (const Acl& acl : acls) {
    if (const Status works = security_.CheckNewAcl(acl); !works.ok()) return done(works);
  }
  SubmitAndAudit(security_, broker_, caller, {{}, std::move(acls), {}}, std::move(done));
}

void LocalSecurity::DeleteAcls(const Caller& caller, std::vector<AclFilter> filters,
                               Callback<Result<DeletedAcls>> done) {
  if (const Status valid = CheckFilters(filters); !valid.ok()) return done(valid.error());
  if (const Status loaded = security_.CheckLoaded(); !loaded.ok()) return done(loaded.error());
  // The filters must also see what another node has just created.
  auto next = [&security = security_, &broker = broker_, caller, filters = std::move(filters),
               done = std::move(done)](const Status& caught_up) mutable {
    if (!caught_up.ok()) {
      return done(Error{caught_up.error().code,
                        "the cluster's controller has no leader now, or this node lags behind it: "
                        "nothing was changed, try again"});
    }
    DeleteMatches(security, broker, caller, filters, std::move(done));
  };
  broker_.AwaitCurrentMetadata(kDefaultCallUs, OnWorker(security_, std::move(next)));
}

}  // namespace jangada::server
