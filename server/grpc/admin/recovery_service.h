// RecoveryService: what `jangada recover` asks of this node when disks of others are lost for good.
// Answered here and never forwarded; not counted, for it is called once in years. Runs on gRPC's
// threads; never blocks.
#pragma once

#include "jangada/v1/recovery.grpc.pb.h"
#include "server/broker/recovery.h"
#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {

class RecoveryService final : public v1::Recovery::CallbackService {
 public:
  /// Both outlive the service.
  RecoveryService(Gate& gate, Recovery& recovery) : gate_(gate), recovery_(recovery) {}

  grpc::ServerUnaryReactor* Survey(grpc::CallbackServerContext* context,
                                   const v1::SurveyRequest* request,
                                   v1::SurveyResponse* response) override;
  grpc::ServerUnaryReactor* ContinueAlone(grpc::CallbackServerContext* context,
                                          const v1::ContinueAloneRequest* request,
                                          v1::ContinueAloneResponse* response) override;
  grpc::ServerUnaryReactor* AbortTransactions(grpc::CallbackServerContext* context,
                                              const v1::AbortTransactionsRequest* request,
                                              v1::AbortTransactionsResponse* response) override;
  grpc::ServerUnaryReactor* CheckReplica(grpc::CallbackServerContext* context,
                                         const v1::CheckReplicaRequest* request,
                                         v1::CheckReplicaResponse* response) override;
  grpc::ServerUnaryReactor* GiveUpLost(grpc::CallbackServerContext* context,
                                       const v1::GiveUpLostRequest* request,
                                       v1::GiveUpLostResponse* response) override;
  grpc::ServerUnaryReactor* PlaceReplicas(grpc::CallbackServerContext* context,
                                          const v1::PlaceReplicasRequest* request,
                                          v1::PlaceReplicasResponse* response) override;

 private:
  Gate& gate_;
  Recovery& recovery_;
};

}  // namespace jangada::server::grpc_api
