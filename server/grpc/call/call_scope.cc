#include "server/grpc/call/call_scope.h"

#include <algorithm>

#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {
namespace {

bool IsSet(const grpc::CallbackServerContext& context, const char* key) {
  const auto [first, last] = context.client_metadata().equal_range(key);
  return std::any_of(first, last, [](const auto& entry) { return entry.second == "1"; });
}

}  // namespace

void CallScope::SetCaller(const Admission& admission) {
  if (admission.anonymous()) anonymous_client = admission.caller().host;
  owner = admission.owner();
  client_id = admission.client_id();
  turn = admission.turn();
  broker = admission.broker();
}

bool CallScope::SendsClientOn() const {
  return broker != nullptr && !broker->CheckNotCutOff().ok();
}

void CallScope::MarkForwarded(grpc::ClientContext* context) const {
  context->AddMetadata(kForwardedKey, "1");
  if (anonymous_client) context->AddMetadata(kClientKey, *anonymous_client);
  if (!owner.empty()) context->AddMetadata(kOwnerKey, owner);
  if (!client_id.empty()) context->AddMetadata(kClientIdKey, client_id);
}

TimePoint DeadlineOf(const grpc::CallbackServerContext& context, int64_t limit_us) {
  constexpr int64_t kMaxMarginUs = 200'000;
  // A call without a deadline has one at the end of time, where differences would overflow.
  const TimePoint ours = AfterNow(limit_us);
  const auto left = context.deadline() - std::chrono::system_clock::now();
  const TimePoint theirs = Now() + std::chrono::duration_cast<TimePoint::duration>(left);
  if (theirs >= ours) return ours;
  const int64_t margin_us = std::clamp<int64_t>(MicrosUntil(theirs) / 10, 0, kMaxMarginUs);
  return theirs - std::chrono::microseconds(margin_us);
}

CallScope ScopeOf(const grpc::CallbackServerContext& context, int64_t limit_us,
                  std::shared_ptr<CancellationToken> cancellation) {
  return {.forwarded = IsSet(context, kForwardedKey),
          .no_forward = IsSet(context, kNoForwardKey),
          .deadline = DeadlineOf(context, limit_us),
          .cancellation = std::move(cancellation)};
}

}  // namespace jangada::server::grpc_api
