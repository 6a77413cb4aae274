#include "server/grpc/intake/intake.h"

#include <optional>
#include <utility>

#include "base/troubles.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/intake/expand.h"

namespace jangada::server::grpc_api {
namespace {

/// Holds the longest user name and password many times.
constexpr size_t kMaxBytesBeforeLogin = 64 << 10;

constexpr troubles::Trouble kTooManyCalls = {
    .kind = "requests_refused",
    .what = "refused gRPC calls",
    .impact = "too many are under way",
    .next = "find the client that leaks calls or streams, or give the node more memory"};

}  // namespace

void BeginCall(ServiceContext& shared, grpc::CallbackServerContext& context,
               const google::protobuf::Descriptor* request) {
  CallContext& call = CallContext::Of(context);
  Admission& admission = call.admission.emplace(shared.gate.AdmitCaller(context, request));
  if (!admission.ok()) return;
  if (std::optional share = shared.calls.TryTake(admission.caller().host, 1)) {
    call.call_share = *std::move(share);
    return;
  }
  troubles::Note(kTooManyCalls, "the last from " + admission.caller().host);
  admission.Refuse({ErrorCode::kThrottled,
                    "This node serves too many calls of this address: end some, then try again."});
}

void BeginCall(ServiceContext& shared, grpc::CallbackServerContext& context,
               const grpc::ByteBuffer& wire, google::protobuf::Message* request) {
  // gRPC's own copy would stay until the call ends, for a stream maybe days.
  grpc::ByteBuffer bytes;
  bytes.Swap(const_cast<grpc::ByteBuffer*>(&wire));
  BeginCall(shared, context, request->GetDescriptor());
  CallContext& call = CallContext::Of(context);
  if (!call.admission || !call.admission->ok()) return;
  Admission& admission = *call.admission;
  if (admission.is_before_login() && bytes.Length() > kMaxBytesBeforeLogin) {
    return admission.Refuse(
        {ErrorCode::kInvalidArgument, "The request is too long for a user name and a password."});
  }
  const std::string& host = admission.caller().host;
  std::optional room = shared.request_bytes.TryTake(host, bytes.Length());
  if (!room) return admission.Refuse(Throttled(shared, host));
  const size_t max_bytes =
      admission.is_before_login() ? kMaxBytesBeforeLogin : shared.options.max_message_bytes;
  if (const grpc::Status expanded = Expand(bytes, max_bytes); !expanded.ok()) {
    return admission.Refuse(expanded);
  }
  const Result<size_t> weight = ParseRequest(bytes, request);
  room.reset();
  if (weight.ok()) room = shared.request_bytes.TryTake(host, *weight);
  if (room) {
    call.request_share = *std::move(room);
    return;
  }
  request->Clear();
  admission.Refuse(weight.ok() ? Throttled(shared, host) : weight.error());
}

}  // namespace jangada::server::grpc_api
