#include "server/controller/security_records.h"

#include <utility>

#include "server/security/security_state.h"

namespace jangada::server::record {
namespace {

namespace pb = jangada::v1::controller;
using google::protobuf::RepeatedPtrField;
using security::Acl;
using security::ScramCredential;

uint32_t Number(auto value) { return static_cast<uint8_t>(value); }

template <class Enum>
void ReadEnum(uint32_t number, Enum* out, bool* good) {
  if (number > UINT8_MAX) *good = false;
  *out = static_cast<Enum>(number);
}

void WriteUser(const std::string& name, const std::vector<ScramCredential>& credentials,
               pb::User* out) {
  out->set_name(name);
  for (const ScramCredential& credential : credentials) {
    pb::ScramCredential* to = out->add_credentials();
    to->set_mechanism(Number(credential.mechanism));
    to->set_iterations(credential.iterations);
    to->set_salt(credential.salt);
    to->set_stored_key(credential.stored_key);
    to->set_server_key(credential.server_key);
  }
}

security::UserChange ReadUser(const pb::User& in, bool* good) {
  security::UserChange user{.name = in.name()};
  for (const pb::ScramCredential& from : in.credentials()) {
    user.set.push_back({.iterations = from.iterations(),
                        .salt = from.salt(),
                        .stored_key = from.stored_key(),
                        .server_key = from.server_key()});
    ReadEnum(from.mechanism(), &user.set.back().mechanism, good);
  }
  return user;
}

void WriteAcls(const std::vector<Acl>& acls, RepeatedPtrField<pb::Acl>* out) {
  for (const Acl& acl : acls) {
    pb::Acl* to = out->Add();
    to->set_resource_type(Number(acl.resource_type));
    to->set_pattern_type(Number(acl.pattern_type));
    to->set_resource_name(acl.resource_name);
    to->set_principal(acl.principal);
    to->set_host(acl.host);
    to->set_operation(Number(acl.operation));
    to->set_permission(Number(acl.permission));
    to->set_set_as_range(acl.set_as_range);
  }
}

std::vector<Acl> ReadAcls(const RepeatedPtrField<pb::Acl>& in, bool* good) {
  std::vector<Acl> acls;
  for (const pb::Acl& from : in) {
    Acl acl{.resource_name = from.resource_name(),
            .principal = from.principal(),
            .host = from.host(),
            .set_as_range = from.set_as_range()};
    ReadEnum(from.resource_type(), &acl.resource_type, good);
    ReadEnum(from.pattern_type(), &acl.pattern_type, good);
    ReadEnum(from.operation(), &acl.operation, good);
    ReadEnum(from.permission(), &acl.permission, good);
    acls.push_back(std::move(acl));
  }
  return acls;
}

}  // namespace

void Write(const AlterUser& body, pb::Command* out) {
  pb::AlterUser* to = out->mutable_alter_user();
  WriteUser(body.change.name, body.change.set, to->mutable_user());
  to->set_mode(Number(body.change.mode));
  for (const auto mechanism : body.change.remove) to->add_remove(Number(mechanism));
  to->set_token_key(body.token_key);
}

AlterUser ReadAlterUser(const pb::AlterUser& in, bool* good) {
  AlterUser body{ReadUser(in.user(), good), in.token_key()};
  ReadEnum(in.mode(), &body.change.mode, good);
  for (const uint32_t number : in.remove())
    ReadEnum(number, &body.change.remove.emplace_back(), good);
  return body;
}

void Write(const AlterAcls& body, pb::Command* out) {
  WriteAcls(body.add, out->mutable_alter_acls()->mutable_add());
  WriteAcls(body.remove, out->mutable_alter_acls()->mutable_remove());
}

AlterAcls ReadAlterAcls(const pb::AlterAcls& in, bool* good) {
  return {ReadAcls(in.add(), good), ReadAcls(in.remove(), good)};
}

void WriteSecurity(const security::SecurityState& state, pb::Security* out) {
  for (const auto& user : state.users) WriteUser(user->name, user->credentials, out->add_users());
  out->set_users_revision(state.users_revision);
  out->set_token_key(state.token_key);
  WriteAcls(state.acls->Find({}), out->mutable_acls());
}

std::shared_ptr<const security::SecurityState> ReadSecurity(const pb::Security& in, bool* good) {
  security::SecurityState state;
  state.users_revision = in.users_revision();
  state.token_key = in.token_key();
  for (const pb::User& from : in.users()) {
    security::UserChange user = ReadUser(from, good);
    const bool in_order = state.users.empty() || state.users.back()->name < user.name;
    if (!in_order || !CheckUserChange(user).ok()) *good = false;
    state.users.push_back(std::make_shared<const security::User>(
        security::User{std::move(user.name), std::move(user.set)}));
  }
  const bool needs_key = !state.users.empty() || !state.token_key.empty();
  if (needs_key && state.token_key.size() != security::kTokenKeyBytes) *good = false;
  Result<security::SecurityState> whole = state.WithAcls(ReadAcls(in.acls(), good), {});
  if (!whole.ok()) *good = false;
  return *good ? std::make_shared<const security::SecurityState>(*std::move(whole)) : nullptr;
}

}  // namespace jangada::server::record
