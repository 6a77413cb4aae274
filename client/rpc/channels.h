// Channels: a client's connections to the nodes, with TLS and the user's tokens. There is one
// channel per address, made when first asked for and kept: gRPC reconnects it by itself. Included
// only by the .cc files that speak gRPC. Any thread, unless a method says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/thread_executor.h"
#include "client/rpc/calls.h"
#include "client/rpc/tls_settings.h"
#include "client/rpc/token_cache.h"

namespace jangada::client {

class Channels {
 public:
  /// `options` outlive this; `loop` does too, and stops first.
  Channels(Executor& loop, const ClientOptions& options, TlsSettings tls);
  ~Channels();

  std::shared_ptr<grpc::Channel> To(const std::string& address);

  /// A gateway forwards to the leaders that this client does not reach.
  void AddGateway(const std::string& address);
  bool IsGateway(const std::string& address);

  /// On the loop. Adds the client id and the user's token to a call, after a login if need be.
  /// `ready` may run before this returns; after a failure the call must not be started.
  void Authenticate(const std::string& node, grpc::ClientContext* context, int64_t timeout_ms,
                    Done<Nothing> ready);

  /// What the end of a call means; nullopt: success. A fault of TLS is kPermissionDenied once a
  /// probe has found it. It stays retriable unless the client has never reached a node and has
  /// tried all that it was given: one node's bad certificate must not stop a client.
  std::optional<Failure> Outcome(const std::string& node, const grpc::Status& status);

  /// One blocking call at one node. Not on the loop.
  template <class Stub, class Request, class Response>
  Reply<Response> Call(const std::string& node,
                       grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                    Response*),
                       const Request& request, int64_t timeout_ms) {
    Response response;
    const auto failure = Invoke(node, timeout_ms, [&](grpc::ClientContext* context) {
      return (Stub(To(node)).*method)(context, request, &response);
    });
    if (failure) return *failure;
    return response;
  }

 private:
  /// Of a node to which a connection has failed.
  struct Diagnosis {
    std::string sentence;  // empty: no fault of TLS is known
    int64_t next_probe_us = 0;
    int64_t valid_until_us = 0;
  };

  std::optional<Failure> Invoke(const std::string& node, int64_t timeout_ms,
                                const std::function<grpc::Status(grpc::ClientContext*)>& send);
  void LogIn(const std::string& node, Done<TokenCache::Token> done);
  void StartProbe(const std::string& node, const std::string& why);
  void Probe(const std::string& node);
  void AwaitProbes();
  Failure WithDiagnosis(const std::string& node, Failure failure);

  Executor& loop_;
  const ClientOptions& options_;
  TokenCache tokens_;  // the loop's
  CallsUnderWay logins_;
  std::atomic<bool> reached_a_node_ = false;

  // Under mutex_.
  std::mutex mutex_;
  TlsSettings tls_;
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;
  std::map<std::string, Diagnosis> diagnoses_;
  std::set<std::string> gateways_;
  std::unique_ptr<ThreadExecutor> prober_;  // made for the first probe
};

}  // namespace jangada::client
