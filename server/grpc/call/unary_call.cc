#include "server/grpc/call/unary_call.h"

#include "base/turn_clock.h"
#include "server/broker/limits.h"
#include "server/grpc/call/repair_strings.h"
#include "server/grpc/call/served_records.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/intake/wire_message.h"

namespace jangada::server::grpc_api {

UnaryCall::UnaryCall(ServiceContext& shared, const grpc::CallbackServerContext& context,
                     const UnaryHandler& handler)
    : shared_(shared),
      context_(context),
      handler_(handler),
      request_(handler.request->New()),
      response_(handler.response->New()),
      scope_(ScopeOf(context, kDefaultCallUs, std::make_shared<CancellationToken>())) {
  StartRead(&wire_);
}

void UnaryCall::OnReadDone(bool ok) {
  if (!ok) return Finish(intake_.NoRequest());
  const TurnClock::GrpcTurn turn;
  intake_.AdmitRequest(wire_, request_.get(),
                       [this](Admission admission) { OnAdmission(std::move(admission)); });
}

void UnaryCall::OnAdmission(Admission admission) {
  admission_ = std::move(admission);
  is_costly_ = Workers::IsCurrent();
  began_ = Now();
  shared_.meter.Began(admission_);
  if (!admission_.ok()) return End(admission_.refusal());
  scope_.SetCaller(admission_);
  SetTimeLimit(kDefaultCallUs);  // from now: the time of a slow upload does not count
  handler_.serve(this, request_.get(), response_.get());
}

void UnaryCall::FailLogin(const Error& error) {
  End(Unauthenticated(error, /*retriable=*/false, shared_.broker));
}

bool UnaryCall::IsStillAllowed(const TopicPartition& where) {
  if (const grpc::Status known = admission_.Reauthenticate(); !known.ok()) {
    End(known);
    return false;
  }
  const Status allowed = admission_.AuthorizeTopic(where.topic);
  if (!allowed.ok()) Fail(allowed.error(), where);
  return allowed.ok();
}

void UnaryCall::Conclude(const Status& outcome, const TopicPartition* where) {
  Continue([this, outcome,
            status = outcome.ok() ? grpc::Status::OK
                                  : StatusOf(outcome.error(), where, shared_.broker)] {
    admission_.Conclude(*request_, outcome, response_.get());
    End(status);
  });
}

/// Only calls that change nothing are refused so late.
bool UnaryCall::TakeRoomForList() {
  constexpr size_t kShortAnswerBytes = 16 << 10;
  const RpcRule& rule = admission_.rule();
  const std::string& name = rule.method_name;
  if (!rule.lists() && !name.starts_with("List") && !name.starts_with("Describe")) return true;
  const size_t bytes = response_->ByteSizeLong();
  if (bytes <= kShortAnswerBytes) return true;
  std::optional room = shared_.request_bytes.TryTake(client(), bytes);
  if (!room) return false;
  list_share_ = *std::move(room);
  return true;
}

void UnaryCall::End(const grpc::Status& status) {
  if (status.ok() && !TakeRoomForList()) {
    return End(StatusOf(Throttled(shared_, client()), nullptr, shared_.broker));
  }
  shared_.meter.Answered(admission_, -MicrosUntil(began_));
  shared_.meter.Ended(admission_, status.error_code());
  if (!status.ok()) return Finish(status);
  RepairStrings(response_.get());
  if (first_fields_.empty()) {
    wire_ = ToWire(*response_);
  } else {
    first_fields_.push_back(SliceOf(*response_));
    wire_ = grpc::ByteBuffer(first_fields_.data(), first_fields_.size());
  }
  response_.reset();  // it takes several times its bytes, and the client may read them late
  StartWriteAndFinish(&wire_, {}, status);
}

}  // namespace jangada::server::grpc_api
