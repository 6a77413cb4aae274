// Gate: every call passes it before its handler does anything. It finds out who calls, and applies
// the call's row of rpc_rules.h. The caller is the first of these:
//
// 1. the user of the call's token;
// 2. anonymous, if the call carries `jangada-client`: a node says so when it calls for the console
//    or for an anonymous client, who must not gain the node's rights;
// 3. the name of the client certificate; a node is a super user;
// 4. anonymous.
//
// A provider's token that the node has not seen lately is verified on the workers. The call then
// comes to the gate a second time, with the verdict.
//
// Any thread; nothing blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/workers.h"
#include "server/grpc/access/token_session.h"
#include "server/grpc/grpc_server.h"
#include "server/security/caller.h"

namespace google::protobuf {
class Descriptor;
class Message;
}  // namespace google::protobuf

namespace jangada::server::grpc_api {

class Gate;
struct Need;
struct RpcRule;

/// The gate's decision on one call. Constant once the intake has returned it.
class Admission {
 public:
  using Message = google::protobuf::Message;

  /// Refuses, and has no rule: the state of a call whose request has not arrived.
  Admission() : refusal_(grpc::Status::CANCELLED) {}

  /// Null if no gate has made this admission.
  const Broker* broker() const;
  bool ok() const { return refusal_.ok(); }
  const grpc::Status& refusal() const { return refusal_; }
  const RpcRule& rule() const { return *rule_; }

  /// The call is refused so far, but Gate::Verify may change that.
  bool awaits_verdict() const { return awaits_verdict_; }

  /// For the intake, which has reasons of its own.
  void Refuse(const Error& error);
  /// With an error of Authorize. One about a topic names it in its detail.
  void Refuse(const Error& error, const Message& request);
  void Refuse(const grpc::Status& status) { refusal_ = status; }
  /// Another node has passed the call on. That one counts it, and applies its client's quota.
  bool charged_elsewhere() const { return charged_elsewhere_; }

  // The rest REQUIRES: ok().

  const security::Caller& caller() const { return caller_; }
  /// "password", "token", "certificate" or "none".
  std::string_view authenticated_by() const { return authenticated_by_; }
  bool anonymous() const { return authenticated_by_ == "none"; }
  /// Null unless the caller has a provider's token.
  security::oidc::GrantPtr grant() const { return session_ ? session_->grant() : nullptr; }
  /// What the client calls itself; empty: nothing.
  const std::string& client_id() const { return client_id_; }
  /// The user whose share of a table the call takes, also where another node has passed it on;
  /// empty for an anonymous client.
  const std::string& owner() const { return owner_; }
  /// The caller's turn at the workers.
  CallerKey turn() const { return CallerKeyOf(owner_.empty() ? caller_.host : owner_); }

  /// A stream asks again for each message. It outlives the expiry of a password's token, but not
  /// the deletion of its user or a new password. It ends with a provider's token, and when the node
  /// begins to refuse all clients.
  grpc::Status Reauthenticate() const;
  /// Takes the field `token` of a stream's message; see TokenSession. It means nothing if it is
  /// empty, or if the stream began without a provider's token.
  void Renew(std::string token) const;
  /// For a stream that may be idle: `end` runs on a thread of gRPC soon after Reauthenticate would
  /// first refuse a provider's token, unless the admission and its copies are gone by then.
  void WhenTokenEnds(Callback<> end) const;
  /// Checks all rights of the rule, with the resources that `request` names.
  Status Authorize(const Message& request) const;
  /// As Authorize, for one of the topics that the first request named.
  Status AuthorizeTopic(const std::string& topic) const;

  /// Removes what the caller may not see from a response of the RPC that takes `request`.
  void Hide(const google::protobuf::Descriptor* request, Message* response) const;
  /// Before a unary call is answered: filters its response, and audits a change.
  void Conclude(const Message& request, const Status& outcome, Message* response) const;

 private:
  friend class Gate;
  Admission(const Gate& gate, const RpcRule& rule) : gate_(&gate), rule_(&rule) {}

  Status Check(const Need& need, const Message& request) const;
  Status CheckEveryTopic(const Need& need) const;

  const Gate* gate_ = nullptr;
  const RpcRule* rule_ = nullptr;
  grpc::Status refusal_;
  security::Caller caller_;
  std::string_view authenticated_by_ = "none";
  std::string token_;  // a password's, or one that awaits its verdict
  bool awaits_verdict_ = false;
  std::shared_ptr<TokenSession> session_;  // of a provider's token
  std::string client_id_;
  std::string owner_;
  bool forwarded_by_node_ = false;  // which audits the call
  bool charged_elsewhere_ = false;
};

class Gate {
 public:
  using Verdict = Result<security::oidc::GrantPtr>;

  /// Both outlive the gate.
  Gate(const Broker& broker, const GrpcServerOptions& options)
      : broker_(broker), options_(options) {}

  /// Before the request is parsed: who calls, and the rights that no field of it decides.
  /// `verdict`: what Verify has answered; null the first time.
  Admission Admit(const grpc::CallbackServerContext& context, const RpcRule& rule,
                  const Verdict* verdict = nullptr);
  /// `done` runs on a thread of gRPC. REQUIRES: `admission` awaits a verdict.
  void Verify(const Admission& admission, Callback<Verdict> done) const;

  /// The call's connection belongs to a client that was let in; see connection_table.h.
  void Prove(const grpc::CallbackServerContext& context) const;

  /// See GrpcServerOptions::check_serving.
  grpc::Status CheckServing(const RpcRule& rule) const;

  const Broker& broker() const { return broker_; }
  /// Null: every call is allowed.
  security::Security* security() const { return options_.security; }
  bool enforces_acls() const;
  uint64_t anonymous_calls() const { return anonymous_calls_; }

 private:
  bool IsChargedElsewhere(const grpc::CallbackServerContext& context,
                          const Admission& admission) const;
  grpc::Status Identify(const grpc::CallbackServerContext& context, const Verdict* verdict,
                        Admission* admission);
  grpc::Status IdentifyByProvider(const grpc::CallbackServerContext& context,
                                  std::string_view token, const Verdict* verdict,
                                  Admission* admission);

  const Broker& broker_;
  const GrpcServerOptions& options_;
  std::atomic<uint64_t> anonymous_calls_ = 0;
};

/// "::1" of gRPC's "ipv6:%5B::1%5D:4711", as ACLs spell a host.
std::string AddressOfPeer(std::string_view peer);

}  // namespace jangada::server::grpc_api
