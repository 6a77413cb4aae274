#include "server/grpc/intake/health.h"

#include <cstddef>
#include <optional>

#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/health.pb.h"
#include "server/grpc/intake/wire_message.h"

namespace jangada::server::grpc_api {
namespace {

using Request = grpc::health::v1::HealthCheckRequest;
using Response = grpc::health::v1::HealthCheckResponse;
using ServingStatus = Response::ServingStatus;

constexpr size_t kMaxHealthRequestBytes = 4 << 10;

/// nullopt: it is no such request.
std::optional<std::string> ServiceIn(grpc::ByteBuffer wire) {
  Request request;
  const bool parsed = Expand(wire, kMaxHealthRequestBytes).ok() &&
                      wire.Length() <= kMaxHealthRequestBytes && ParseRequest(wire, &request).ok();
  return parsed ? std::optional(request.service()) : std::nullopt;
}

grpc::ByteBuffer Encode(ServingStatus status) {
  Response response;
  response.set_status(status);
  return ToWire(response);
}

}  // namespace

class Health::Call final : public grpc::ServerGenericBidiReactor {
 public:
  Call(Health& health, bool watches) : health_(health), watches_(watches) { StartRead(&request_); }

  /// Tells a watcher what it does not know yet. REQUIRES: the mutex is held.
  void Tell() {
    if (writing_ || told_ == status()) return;
    writing_ = true;
    told_ = status();
    response_ = Encode(status());
    StartWrite(&response_);
  }

 private:
  ServingStatus status() const {
    if (!is_known_) return Response::SERVICE_UNKNOWN;
    return health_.serving_ ? Response::SERVING : Response::NOT_SERVING;
  }

  void OnReadDone(bool ok) override {
    const std::optional<std::string> service = ok ? ServiceIn(request_) : std::nullopt;
    request_.Clear();
    if (!service) {
      return Finish({grpc::StatusCode::INVALID_ARGUMENT,
                     "Send a HealthCheckRequest with the name of a service, or with none."});
    }
    is_known_ = health_.services_.contains(*service);
    std::unique_lock lock(health_.mutex_);
    if (watches_ && !cancelled_) {
      health_.watchers_.insert(this);
      return Tell();
    }
    response_ = Encode(status());
    lock.unlock();
    if (is_known_) return StartWriteAndFinish(&response_, {}, grpc::Status::OK);
    Finish({grpc::StatusCode::NOT_FOUND, "No such service: ask with the empty name for the node."});
  }
  void OnWriteDone(bool ok) override {
    if (!ok) return OnCancel();
    const std::lock_guard lock(health_.mutex_);
    writing_ = false;
    if (health_.watchers_.contains(this)) Tell();
  }
  void OnCancel() override {
    std::unique_lock lock(health_.mutex_);
    cancelled_ = true;
    if (health_.watchers_.erase(this) == 0) return;
    lock.unlock();
    Finish(grpc::Status::CANCELLED);
  }
  void OnDone() override { delete this; }

  Health& health_;
  const bool watches_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  bool is_known_ = false;
  bool writing_ = false;
  bool cancelled_ = false;
  std::optional<ServingStatus> told_;
};

void Health::SetServing(bool serving) {
  const std::lock_guard lock(mutex_);
  serving_ = serving;
  for (Call* watcher : watchers_) watcher->Tell();
}

grpc::ServerGenericBidiReactor* Health::Serve(const std::string& method) {
  const bool watches = method == "/grpc.health.v1.Health/Watch";
  return watches || method == "/grpc.health.v1.Health/Check" ? new Call(*this, watches) : nullptr;
}

}  // namespace jangada::server::grpc_api
