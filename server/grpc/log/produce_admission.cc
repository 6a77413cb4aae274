#include "server/grpc/log/produce_admission.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/grpc/log/quota_pacer.h"

namespace jangada::server::grpc_api {

/// Each call is a new one, so it waits for the debt of those before it, for half of its time at
/// most.
void AdmitProduce(UnaryCall* call, size_t bytes, Callback<int32_t> append) {
  const QuotaPacer pacer(call->shared(), call->admission(), call->scope(),
                         quotas::Direction::kProduce);
  const quotas::Receipt receipt =
      pacer.Charge(bytes, std::max<int64_t>(call->scope().MicrosLeft() / 2, 0));
  const int32_t debt_ms = quotas::ToMillis(receipt.earlier_debt_us);
  if (!receipt.charged) {
    return call->Fail(
        {ErrorCode::kThrottled, "This client is over its quota of produced bytes: try again in " +
                                    std::to_string(debt_ms) + " ms, or see `jangada quota list`."});
  }
  auto take_room = [call, bytes, debt_ms, append = std::move(append)]() mutable {
    ServiceContext& shared = call->shared();
    if (!shared.produce_bytes.TryTake(bytes)) return call->Fail(Throttled(shared, call->client()));
    append(debt_ms);
  };
  if (debt_ms == 0) return take_room();
  pacer.Await(pacer.PauseFor(receipt.earlier_debt_us), [call, take_room =
                                                                  std::move(take_room)]() mutable {
    if (call->scope().cancellation->cancelled()) {
      return call->Fail({ErrorCode::kUnavailable, "The call was cancelled: nothing was appended."});
    }
    call->Continue(std::move(take_room));
  });
}

}  // namespace jangada::server::grpc_api
