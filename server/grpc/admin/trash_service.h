// TrashService: lists, undeletes and purges deleted topics. Runs on gRPC's threads; never blocks.
#pragma once

#include "jangada/v1/trash.grpc.pb.h"
#include "server/broker/broker.h"
#include "server/broker/trash_admin.h"
#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {

class TrashService final : public v1::Trash::CallbackService {
 public:
  /// All outlive the service.
  TrashService(Gate& gate, TrashAdmin& admin, Broker& broker)
      : gate_(gate), admin_(admin), broker_(broker) {}

  grpc::ServerUnaryReactor* ListTrash(grpc::CallbackServerContext* context,
                                      const v1::ListTrashRequest* request,
                                      v1::ListTrashResponse* response) override;
  grpc::ServerUnaryReactor* UndeleteTopic(grpc::CallbackServerContext* context,
                                          const v1::UndeleteTopicRequest* request,
                                          v1::UndeleteTopicResponse* response) override;
  grpc::ServerUnaryReactor* PurgeTopic(grpc::CallbackServerContext* context,
                                       const v1::PurgeTopicRequest* request,
                                       v1::PurgeTopicResponse* response) override;
  grpc::ServerUnaryReactor* EraseTopic(grpc::CallbackServerContext* context,
                                       const v1::EraseTopicRequest* request,
                                       v1::EraseTopicResponse* response) override;

 private:
  Gate& gate_;
  TrashAdmin& admin_;
  Broker& broker_;
};

}  // namespace jangada::server::grpc_api
