#include "client/admin/recovery.h"

#include <grpc/support/time.h>
#include <grpcpp/channel.h>

#include "client/core.h"
#include "client/waits.h"

namespace jangada::client {

RecoveryCalls::RecoveryCalls(Client& client) : channels_(client.core().channels) {}

Result<v1::SurveyResponse> RecoveryCalls::Survey(const std::string& address, int64_t timeout_ms) {
  TRY_ASSIGN(auto response,
             channels_.Call<v1::SurveyResponse>({address, timeout_ms}, v1::SurveyRequest()));
  return response;
}

bool RecoveryCalls::AwaitConnection(const std::string& address, int64_t timeout_ms) {
  return channels_.To(address)->WaitForConnected(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(timeout_ms, GPR_TIMESPAN)));
}

Status RecoveryCalls::ContinueAlone(const std::string& address,
                                    const v1::ContinueAloneRequest& request, int64_t timeout_ms) {
  return channels_.Call<v1::ContinueAloneResponse>({address, timeout_ms}, request).status();
}

Result<uint64_t> RecoveryCalls::AbortTransactions(const std::string& address,
                                                  const v1::AbortTransactionsRequest& request,
                                                  int64_t timeout_ms) {
  TRY_ASSIGN(const auto response,
             channels_.Call<v1::AbortTransactionsResponse>({address, timeout_ms}, request));
  return response.aborted();
}

Result<uint64_t> RecoveryCalls::CheckReplica(const std::string& address,
                                             const v1::CheckReplicaRequest& request,
                                             int64_t timeout_ms) {
  TRY_ASSIGN(const auto response,
             channels_.Call<v1::CheckReplicaResponse>({address, timeout_ms}, request));
  return response.next_index();
}

Status RecoveryCalls::GiveUpLost(const std::string& address, const v1::GiveUpLostRequest& request,
                                 int64_t timeout_ms) {
  return channels_.Call<v1::GiveUpLostResponse>({address, timeout_ms}, request).status();
}

Status RecoveryCalls::PlaceReplicas(const std::string& address,
                                    const v1::PlaceReplicasRequest& request, int64_t timeout_ms) {
  return channels_.Call<v1::PlaceReplicasResponse>({address, timeout_ms}, request).status();
}

Result<v1::RestorePlan> RecoveryCalls::PlanRestore(const std::string& address,
                                                   const v1::PlanRestoreRequest& request,
                                                   int64_t timeout_ms) {
  TRY_ASSIGN(auto plan, channels_.Call<v1::RestorePlan>({address, BoundedMs(timeout_ms)}, request));
  return plan;
}

}  // namespace jangada::client
