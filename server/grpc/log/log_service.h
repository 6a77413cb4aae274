// LogService: the calls of the service Log, each checked and handed to the forwarding broker.
// Streams have files of their own (produce_stream, consume_call). Runs on gRPC's threads; never
// blocks.
#pragma once

#include "jangada/v1/log.grpc.pb.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

class LogService final : public v1::Log::CallbackService {
 public:
  explicit LogService(ServiceContext& shared) : shared_(shared) {}

  grpc::ServerUnaryReactor* InitProducer(grpc::CallbackServerContext* context,
                                         const v1::InitProducerRequest* request,
                                         v1::InitProducerResponse* response) override;
  grpc::ServerUnaryReactor* Produce(grpc::CallbackServerContext* context,
                                    const v1::ProduceRequest* request,
                                    v1::ProduceResponse* response) override;
  grpc::ServerUnaryReactor* Fetch(grpc::CallbackServerContext* context,
                                  const v1::FetchRequest* request,
                                  v1::FetchResponse* response) override;
  grpc::ServerUnaryReactor* ListOffsets(grpc::CallbackServerContext* context,
                                        const v1::ListOffsetsRequest* request,
                                        v1::ListOffsetsResponse* response) override;

 private:
  ServiceContext& shared_;
};

}  // namespace jangada::server::grpc_api
