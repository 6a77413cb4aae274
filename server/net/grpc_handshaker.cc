#include "server/net/grpc_handshaker.h"

#include <dlfcn.h>
#include <grpc/byte_buffer.h>
#include <grpc/grpc.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/log.h"
#include "server/net/grpc_protector.h"
#include "server/net/grpc_version.h"
#include "server/net/tls_ciphers.h"

namespace jangada::server {
namespace {

std::mutex instances_mutex;
std::vector<GrpcHandshakes*> instances;  // the first does the work
thread_local bool accepts_clients = false;
std::atomic<uint64_t> protectors = 0;

/// gRPC's callbacks need its execution context on their thread. It opens one to destroy a buffer.
void RunInGrpcContext(Callback<> task) {
  const auto run = [](void* callback) { (*static_cast<Callback<>*>(callback))(); };
  grpc_slice slice = grpc_slice_new(&task, sizeof task, run);
  grpc_byte_buffer* const buffer = grpc_raw_byte_buffer_create(&slice, 1);
  grpc_slice_unref(slice);
  grpc_byte_buffer_destroy(buffer);
}

/// gRPC's result of a handshake, with another protector where the secrets could be taken.
struct WrappedResult : tsi::HandshakeResult {
  static const Functions kFunctions;
  static WrappedResult& Of(HandshakeResult* self) { return *static_cast<WrappedResult*>(self); }

  template <auto kFunction, class... Arguments>
  static tsi::Code Delegate(HandshakeResult* self, Arguments... arguments) {
    return (Of(self).inner->functions->*kFunction)(Of(self).inner, arguments...);
  }

  static tsi::Code TellType(HandshakeResult* self, tsi::ProtectorType* type) {
    *type = Of(self).secrets ? tsi::ProtectorType::kZeroCopy : tsi::ProtectorType::kCopying;
    return tsi::Code::kOk;
  }

  static tsi::Code MakeProtector(HandshakeResult* self, size_t* frame_bytes,
                                 tsi::Protector** made) {
    *made = NewGrpcProtector(*Of(self).secrets, frame_bytes == nullptr ? 0 : *frame_bytes);
    ++protectors;
    return tsi::Code::kOk;
  }

  static void Clear(HandshakeResult* self) {
    if (auto* const result = std::exchange(Of(self).inner, nullptr))
      result->functions->destroy(result);
    Of(self).secrets.reset();
  }

  WrappedResult() : HandshakeResult{&kFunctions} {}

  HandshakeResult* inner = nullptr;
  std::optional<TrafficSecrets> secrets;
};

const tsi::HandshakeResult::Functions WrappedResult::kFunctions{
    .peer = Delegate<&Functions::peer>,
    .protector_type = TellType,
    .zero_copy_protector = MakeProtector,
    .copying_protector = Delegate<&Functions::copying_protector>,
    .unused_bytes = Delegate<&Functions::unused_bytes>,
    .destroy = Clear};

class WrappedHandshaker : public tsi::Handshaker {
 public:
  explicit WrappedHandshaker(tsi::SslHandshaker& inner)
      : Handshaker{&kFunctions}, inner_(&inner.base), ssl_(inner.ssl) {
    CaptureTrafficSecrets(ssl_);
    PreferCheapCiphers(ssl_);
  }

 private:
  static const Functions kFunctions;
  static WrappedHandshaker& Of(Handshaker* self) { return *static_cast<WrappedHandshaker*>(self); }

  static tsi::Code Next(Handshaker* self, const char* input, size_t size, const char**, size_t*,
                        tsi::HandshakeResult**, Done done, void* caller, std::string* error) {
    const std::lock_guard lock(instances_mutex);
    if (instances.empty()) return tsi::Code::kHandshakeShutdown;
    Executor& thread = instances.front()->thread(Of(self).of_client_);
    thread.Post([=] {
      RunInGrpcContext([=] { Of(self).Step({input, size}, done, caller, error); });
    });
    return tsi::Code::kAsync;
  }

  void Step(std::string_view input, Done done, void* caller, std::string* error) {
    if (abandoned_) return done(tsi::Code::kHandshakeShutdown, caller, nullptr, 0, nullptr);
    const char* reply = nullptr;
    size_t size = 0;
    const tsi::Code code = inner_->functions->next(inner_, input.data(), input.size(), &reply,
                                                   &size, &result_.inner, nullptr, nullptr, error);
    if (result_.inner == nullptr) return done(code, caller, reply, size, nullptr);
    result_.secrets = TakeTrafficSecrets(ssl_);
    done(code, caller, reply, size, &result_);
  }

  /// The handshaker owns the result, because gRPC forgets one that comes after a shutdown. One that
  /// it took it may destroy right after the handshaker, so the empty shell stays until the next.
  static void Destroy(Handshaker* self) {
    Of(self).inner_->functions->destroy(Of(self).inner_);
    WrappedResult::Clear(&Of(self).result_);
    thread_local std::unique_ptr<WrappedHandshaker> shell;
    shell.reset(&Of(self));
  }

  Handshaker* const inner_;
  SSL* const ssl_;  // inner_ owns it, then its result
  const bool of_client_ = accepts_clients;
  WrappedResult result_;
  std::atomic<bool> abandoned_ = false;
};

const tsi::Handshaker::Functions WrappedHandshaker::kFunctions{
    .destroy = Destroy, .next = Next, .shut_down = [](Handshaker* self) {
      Of(self).abandoned_ = true;
    }};

/// Calls gRPC's own factory of this symbol.
template <class... Arguments>
tsi::Code MakeHandshaker(const char* symbol, tsi::Handshaker** made, Arguments... arguments) {
  using Factory = tsi::Code (*)(Arguments..., tsi::Handshaker**);
  static const auto factory = reinterpret_cast<Factory>(dlsym(RTLD_NEXT, symbol));
  CHECK(factory != nullptr);
  const tsi::Code code = factory(arguments..., made);
  const std::lock_guard lock(instances_mutex);
  if (code == tsi::Code::kOk && !instances.empty() && IsKnownGrpc()) {
    auto& inner = *reinterpret_cast<tsi::SslHandshaker*>(*made);
    *made = std::make_unique<WrappedHandshaker>(inner).release();
  }
  return code;
}

}  // namespace

#define SERVER_FACTORY                                                                   \
  "_Z51tsi_ssl_server_handshaker_factory_create_handshakerP33tsi_ssl_server_handshaker_" \
  "factorymmPP14tsi_handshaker"
#define CLIENT_FACTORY                                                                   \
  "_Z51tsi_ssl_client_handshaker_factory_create_handshakerP33tsi_ssl_client_handshaker_" \
  "factoryPKcmmPP14tsi_handshaker"

tsi::Code MakeServerHandshaker(void*, size_t, size_t, tsi::Handshaker**) asm(SERVER_FACTORY);
tsi::Code MakeClientHandshaker(void*, const char*, size_t, size_t,
                               tsi::Handshaker**) asm(CLIENT_FACTORY);

tsi::Code MakeServerHandshaker(void* factory, size_t in_bytes, size_t out_bytes,
                               tsi::Handshaker** made) {
  return MakeHandshaker(SERVER_FACTORY, made, factory, in_bytes, out_bytes);
}

tsi::Code MakeClientHandshaker(void* factory, const char* host, size_t in_bytes, size_t out_bytes,
                               tsi::Handshaker** made) {
  return MakeHandshaker(CLIENT_FACTORY, made, factory, host, in_bytes, out_bytes);
}

GrpcHandshakes::GrpcHandshakes() {
  if (!IsKnownGrpc()) {
    log::Warn("tls costs more with this version of grpc; use 1.51 core={}", grpc_version_string());
  }
  const std::lock_guard lock(instances_mutex);
  instances.push_back(this);
}

GrpcHandshakes::~GrpcHandshakes() {
  {
    const std::lock_guard lock(instances_mutex);
    std::erase(instances, this);
  }
  clients_.RunAndWait([] {});
  nodes_.RunAndWait([] {});
}

void GrpcHandshakes::AcceptClientsHere() { accepts_clients = true; }

uint64_t GrpcHandshakes::protected_connections() { return protectors; }

}  // namespace jangada::server
