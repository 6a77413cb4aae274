#include "client/admin/recovery.h"

#include <memory>

#include "client/core.h"
#include "client/rpc/channels.h"
#include "jangada/v1/recovery.grpc.pb.h"

namespace jangada::client {
namespace {

using RecoveryStub = v1::Recovery::Stub;

template <class Request, class Response>
Result<Response> CallAddress(Channels& channels, const std::string& address,
                             grpc::Status (RecoveryStub::*method)(grpc::ClientContext*,
                                                                  const Request&, Response*),
                             const Request& request, int64_t timeout_ms) {
  Reply<Response> reply = channels.Call(address, method, request, timeout_ms);
  if (!reply.ok()) return reply.failure().error;
  return std::move(reply.value());
}

template <class T>
Status WithoutAnswer(const Result<T>& result) {
  return result.ok() ? Status() : Status(result.error());
}

}  // namespace

RecoveryCalls::RecoveryCalls(Client& client) : channels_(*client.core().channels) {}

Result<v1::SurveyResponse> RecoveryCalls::Survey(const std::string& address, int64_t timeout_ms) {
  return CallAddress(channels_, address, &RecoveryStub::Survey, v1::SurveyRequest(), timeout_ms);
}

Status RecoveryCalls::ContinueAlone(const std::string& address,
                                    const v1::ContinueAloneRequest& request, int64_t timeout_ms) {
  return WithoutAnswer(
      CallAddress(channels_, address, &RecoveryStub::ContinueAlone, request, timeout_ms));
}

Result<uint64_t> RecoveryCalls::AbortTransactions(const std::string& address,
                                                  const v1::AbortTransactionsRequest& request,
                                                  int64_t timeout_ms) {
  TRY_ASSIGN(
      const v1::AbortTransactionsResponse response,
      CallAddress(channels_, address, &RecoveryStub::AbortTransactions, request, timeout_ms));
  return response.aborted();
}

Result<uint64_t> RecoveryCalls::CheckReplica(const std::string& address,
                                             const v1::CheckReplicaRequest& request,
                                             int64_t timeout_ms) {
  TRY_ASSIGN(const v1::CheckReplicaResponse response,
             CallAddress(channels_, address, &RecoveryStub::CheckReplica, request, timeout_ms));
  return response.next_index();
}

Status RecoveryCalls::GiveUpLost(const std::string& address, const v1::GiveUpLostRequest& request,
                                 int64_t timeout_ms) {
  return WithoutAnswer(
      CallAddress(channels_, address, &RecoveryStub::GiveUpLost, request, timeout_ms));
}

Status RecoveryCalls::PlaceReplicas(const std::string& address,
                                    const v1::PlaceReplicasRequest& request, int64_t timeout_ms) {
  return WithoutAnswer(
      CallAddress(channels_, address, &RecoveryStub::PlaceReplicas, request, timeout_ms));
}

}  // namespace jangada::client
