// Channels: a client's connections to the nodes, with TLS and the client's tokens, and the one
// place where a unary call is sent. There is one channel per address, made when first asked for and
// kept: gRPC reconnects it by itself. Any thread, unless a method says otherwise.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/cancellation_token.h"
#include "base/thread_executor.h"
#include "client/rpc/calls.h"
#include "client/rpc/tls_settings.h"
#include "client/rpc/token_cache.h"
#include "client/tokens/call_token.h"
#include "client/tokens/token_fetcher.h"
#include "client/tokens/token_keeper.h"

namespace google::protobuf {
class Message;
}

namespace jangada::client {

using google::protobuf::Message;

/// Where one try of a unary call goes, and how long it may take.
struct CallTarget {
  std::string node;
  int64_t timeout_ms = 0;
  bool may_forward = true;  // false: a node that does not lead answers kNotLeader
  bool anonymous = false;   // true: without the client id and the token
  std::string method = {};  // empty: the RPC that takes the request, by Protobuf's descriptors
  std::shared_ptr<CancellationToken> cancellation = {};  // if it is given, it ends this one call
};

class Channels {
 public:
  /// `options` outlive this; `loop` does too, and stops first.
  Channels(Executor& loop, const ClientOptions& options, TlsSettings tls);
  /// Cancels the calls under way, and waits for gRPC to let go.
  ~Channels();

  /// One try that blocks. Not on the loop.
  template <class Response>
  Reply<Response> Call(const CallTarget& target, const Message& request) {
    Response response;
    const Reply<Nothing> reply = SendAndWait(target, request, &response);
    if (!reply.ok()) return reply.failure();
    return response;
  }

  /// One try, on the loop. `done` runs there later, with `convert(response)`.
  template <class Response, class Request, class Convert, class T>
  void Start(const CallTarget& target, Request request, Convert convert, Done<T> done) {
    const auto messages =
        std::make_shared<std::pair<Request, Response>>(std::move(request), Response());
    Send(target, messages->first, &messages->second,
         [messages, convert, done = std::move(done)](const Reply<Nothing>& reply) mutable {
           reply.ok() ? done(convert(messages->second)) : done(reply.failure());
         });
  }

  /// Whether the node says that it serves (grpc.health.v1). Blocks; not on the loop.
  Result<bool> CheckHealth(const std::string& node, int64_t timeout_ms);

  // ---- for streams ----

  std::shared_ptr<grpc::Channel> To(const std::string& address);
  CallsUnderWay& calls() { return calls_; }

  /// A gateway forwards to the leaders that this client does not reach.
  void AddGateway(const std::string& address);
  bool IsGateway(const std::string& address);

  /// On the loop. Adds the client id and the token to a call, after a login or fetch if need be.
  /// `ready` may run before this returns; after a failure the call must not be started.
  void Authenticate(const std::string& node, grpc::ClientContext* context, int64_t timeout_ms,
                    Done<CallToken> ready);
  /// The same; it blocks. Not on the loop.
  Reply<CallToken> AuthenticateAndWait(const std::string& node, grpc::ClientContext* context,
                                       int64_t timeout_ms);
  /// On the loop. Why the provider gives no token; empty: it does, or there is none.
  std::string TokenTrouble() const { return keeper_ == nullptr ? "" : keeper_->trouble(); }

  /// What the end of a call means; nullopt: success. A fault of TLS is kPermissionDenied once a
  /// probe has found it. It stays retriable unless the client has never reached a node and has
  /// tried all that it was given: one node's bad certificate must not stop a client.
  std::optional<Failure> Outcome(const std::string& node, const grpc::Status& status,
                                 const CallToken& token = {});

 private:
  /// Of a node to which a connection has failed.
  struct Diagnosis {
    std::string sentence;  // empty: no fault of TLS is known
    int64_t next_probe_us = 0;
    int64_t valid_until_us = 0;
  };

  /// On the loop. Both messages live until `done` runs.
  void Send(const CallTarget& target, const Message& request, Message* response,
            Done<Nothing> done);
  Reply<Nothing> SendAndWait(const CallTarget& target, const Message& request, Message* response);
  void LogIn(const std::string& node, Done<TokenCache::Token> done);
  void AddProviderToken(const std::string& node, grpc::ClientContext* context, int64_t timeout_ms,
                        Done<CallToken> ready);
  void StartProbe(const std::string& node, const std::string& why);
  void Probe(const std::string& node);
  void AwaitProbes(int64_t timeout_ms);
  Failure WithDiagnosis(const std::string& node, Failure failure);

  Executor& loop_;
  const ClientOptions& options_;
  const bool uses_tls_;
  TokenCache tokens_;  // the loop's
  // Both are null unless the tokens come from an identity provider.
  std::unique_ptr<TokenFetcher> fetcher_;
  std::unique_ptr<TokenKeeper> keeper_;
  CallsUnderWay calls_;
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
