// InstantSecurity: a real Security that enforces ACLs and answers every call before it returns. The
// users alice and root have the password "secret"; root is a super user. Changes through its admin
// are checked and answered, but not kept. One thread.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "server/security/credentials.h"
#include "server/security/security.h"
#include "server/security/security_admin.h"
#include "server/security/security_state.h"

namespace jangada::fuzz {

namespace security = server::security;

class InstantSecurity final : public security::SecurityAdmin {
 public:
  explicit InstantSecurity(const std::vector<security::Acl>& acls = {}) {
    static const auto credential =
        security::CredentialFromPassword(security::ScramMechanism::kSha256, "secret");
    for (const char* name : {"alice", "root"}) {
      state_ = state_
                   .WithUser({.name = name, .set = {credential}},
                             std::string(security::kTokenKeyBytes, 'k'))
                   .value();
    }
    security_->SetAdmin(*this);
    SetAcls(acls);
  }

  security::Security* get() const { return security_.get(); }

  void SetAcls(const std::vector<security::Acl>& acls) {
    state_.acls = security::SecurityState().WithAcls(acls, {})->acls;
    security_->Load(std::make_shared<security::SecurityState>(state_));
  }

  Result<std::vector<security::UserDescription>> ListUsers() const override {
    return std::vector<security::UserDescription>{{"alice", {{.iterations = 4096}}}, {"root", {}}};
  }
  void AlterUser(const security::Caller&, security::UserChange change,
                 Callback<Status> done) override {
    const auto changed = state_.WithUser(change, state_.token_key);
    done(changed.ok() ? Status() : changed.error());
  }
  Result<std::vector<security::Acl>> ListAcls(const security::AclFilter& filter) const override {
    TRY(CheckFilter(filter));
    return state_.acls->Find(filter);
  }
  void CreateAcls(const security::Caller&, std::vector<security::Acl> acls,
                  Callback<Status> done) override {
    done(CheckAcls(acls));
  }
  void DeleteAcls(const security::Caller&, std::vector<security::AclFilter> filters,
                  Callback<Result<DeletedAcls>> done) override {
    done(state_.FindAcls(filters));
  }

 private:
  security::SecurityState state_;
  const std::unique_ptr<security::Security> security_ =
      security::Security::Open(
          {.enforce_acls = true, .super_users = {"User:root"}, .worker_threads = 0})
          .value();
};

/// For all inputs of a fuzzer, because a Security has a thread. alice may do anything with topics
/// that begin with "t", and with all groups.
inline security::Security* SharedSecurity() {
  using security::PatternType;
  using security::ResourceType;
  static const InstantSecurity shared(
      {{ResourceType::kTopic, PatternType::kPrefixed, "t", "User:alice"},
       {ResourceType::kGroup, PatternType::kLiteral, "*", "User:alice"}});
  return shared.get();
}

}  // namespace jangada::fuzz
