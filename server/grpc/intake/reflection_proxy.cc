#include "server/grpc/intake/reflection_proxy.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/resource_quota.h>

#include <string>
#include <utility>

#include "base/check.h"
#include "server/grpc/intake/expand.h"

namespace jangada::server::grpc_api {
namespace {

constexpr size_t kMaxReflectionRequestBytes = 4 << 10;
/// Its messages are those of v1 under other names, and an old gRPC serves only this version.
constexpr const char* kV1Alpha = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
constexpr const char* kV1 = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
constexpr int kMaxThreads = 16;

class Relay final : public grpc::ServerGenericBidiReactor {
 public:
  explicit Relay(grpc::GenericStub& stub) : stub_(stub) { StartRead(&request_); }

 private:
  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);
    if (!Expand(request_, kMaxReflectionRequestBytes).ok() ||
        request_.Length() > kMaxReflectionRequestBytes) {
      return Finish({grpc::StatusCode::INVALID_ARGUMENT, "The request is too long for a name."});
    }
    context_ = std::make_unique<grpc::ClientContext>();
    stub_.UnaryCall(context_.get(), kV1Alpha, {}, &request_, &response_,
                    [this](const grpc::Status& status) {
                      status.ok() ? StartWrite(&response_) : Finish(status);
                    });
  }
  void OnWriteDone(bool ok) override {
    request_.Clear();
    response_.Clear();
    ok ? StartRead(&request_) : Finish(grpc::Status::CANCELLED);
  }
  void OnDone() override { delete this; }

  grpc::GenericStub& stub_;
  std::unique_ptr<grpc::ClientContext> context_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
};

}  // namespace

ReflectionProxy::ReflectionProxy(std::vector<std::unique_ptr<grpc::Service>> services)
    : services_(std::move(services)) {
  grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  grpc::EnableDefaultHealthCheckService(true);  // so that it is listed
  grpc::ServerBuilder builder;
  builder.SetResourceQuota(grpc::ResourceQuota("reflection").SetMaxThreads(kMaxThreads));
  for (const auto& service : services_) builder.RegisterService(service.get());
  // The thread of a server without callbacks takes turns in polling all sockets of the process,
  // which costs each message between nodes another wake-up.
  builder.RegisterCallbackGenericService(&unknown_methods_);
  server_ = builder.BuildAndStart();
  CHECK(server_ != nullptr);
  stub_ = std::make_unique<grpc::GenericStub>(server_->InProcessChannel({}));
}

grpc::ServerGenericBidiReactor* ReflectionProxy::Serve(const std::string& method) {
  return method == kV1 || method == kV1Alpha ? new Relay(*stub_) : nullptr;
}

}  // namespace jangada::server::grpc_api
