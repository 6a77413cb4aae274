// QuotaPacer: applies its client's quota to one call: it charges the bytes, and waits out the
// pauses. Bytes are charged once, at the node that the client talks to, which alone
// knows its name; to a call that a node has forwarded no quota applies. Only downloads from the
// bucket are charged where they happen. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "base/cancellation_token.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/service_context.h"
#include "server/quotas/download_gate.h"
#include "server/quotas/throttle.h"

namespace jangada::server::grpc_api {

/// The clock of the node's Throttle.
int64_t QuotaNowUs();

/// A time in which a call does nothing. A change of the quotas ends it.
struct QuotaPause {
  TimePoint until = {};
  uint64_t revision = 0;                          // of the quotas
  const CancellationToken* called_off = nullptr;  // may end it, too
};

class QuotaPacer {
 public:
  /// All outlive the pacer.
  QuotaPacer(const ServiceContext& shared, const Admission& admission, const CallScope& scope,
             quotas::Direction direction)
      : shared_(&shared), admission_(&admission), scope_(&scope), direction_(direction) {}

  /// See Throttle::Charge.
  quotas::Receipt Charge(size_t bytes, int64_t max_debt_us = quotas::kMaxDebtUs) const;
  int64_t DebtUs() const;
  /// As much of `wanted` as one fetch may ask for now; at least 1.
  size_t LimitFetch(size_t wanted) const;
  /// For one fetch; null if there are no quotas.
  std::shared_ptr<quotas::DownloadGate> GateOfDownloads() const;

  QuotaPause PauseFor(int64_t pause_us) const;
  /// 0 also when the client has gone, or the node stops.
  int64_t LeftOf(const QuotaPause& pause) const;
  /// `then` runs once nothing is left of the pause: at once, or on a thread of gRPC. REQUIRES: the
  /// call does not end before that.
  void Await(const QuotaPause& pause, Callback<> then) const;

 private:
  bool MayApply() const;
  std::optional<quotas::Balance> Balance() const;

  const ServiceContext* shared_;
  const Admission* admission_;
  const CallScope* scope_;
  quotas::Direction direction_;
};

}  // namespace jangada::server::grpc_api
