// CallScope: what a call from outside brings along besides its message: how long it may take,
// whether it may be passed on to another node, and who tells when its client has gone.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>
#include <string>

#include "base/cancellation_token.h"
#include "base/workers.h"
#include "server/grpc/call/timer.h"

namespace jangada::server {
class Broker;
}

namespace jangada::server::grpc_api {

inline constexpr char kForwardedKey[] = "jangada-forwarded";
inline constexpr char kNoForwardKey[] = "jangada-no-forward";
inline constexpr char kAuthorizationKey[] = "authorization";
/// From a node: the address of the client for which it calls. See access/gate.h.
inline constexpr char kClientKey[] = "jangada-client";
/// From a node: the user for whom it calls, who owns the groups and ids that the call creates.
inline constexpr char kOwnerKey[] = "jangada-owner-bin";
/// From a client: the name by which quotas know it. A node passes it on.
inline constexpr char kClientIdKey[] = "jangada-client-id";

class Admission;

struct CallScope {
  bool forwarded = false;   // comes from another node, which waits and tries again itself
  bool no_forward = false;  // the client routes itself
  TimePoint deadline;
  std::shared_ptr<CancellationToken> cancellation;
  /// The host of a client without a name: another node applies its own rules to such a call.
  std::optional<std::string> anonymous_client = std::nullopt;
  std::string owner = {};          // see Admission::owner
  std::string client_id = {};      // see kClientIdKey
  CallerKey turn = 0;              // at the workers
  const Broker* broker = nullptr;  // null: the node calls for itself, and not for a client

  void SetCaller(const Admission& admission);
  /// Marks a call to another node as made for this one.
  void MarkForwarded(grpc::ClientContext* context) const;

  /// Answer from this node alone, and at once if it does not lead.
  bool local_only() const { return forwarded || no_forward; }
  /// This node is cut off, so the client must not wait here for other nodes.
  bool SendsClientOn() const;
  int64_t MicrosLeft() const { return MicrosUntil(deadline); }
  CallScope WithDeadline(TimePoint other) const {
    CallScope scope = *this;
    scope.deadline = std::min(deadline, other);
    return scope;
  }
};

/// `limit_us` from now, or just before the client's own deadline, so that the client still learns
/// why its call failed.
TimePoint DeadlineOf(const grpc::CallbackServerContext& context, int64_t limit_us);
CallScope ScopeOf(const grpc::CallbackServerContext& context, int64_t limit_us,
                  std::shared_ptr<CancellationToken> cancellation);

/// A stream without a deadline lasts as long as its client likes.
inline constexpr int64_t kUnboundedUs = int64_t{10} * 365 * 24 * 3600 * 1'000'000;

}  // namespace jangada::server::grpc_api
