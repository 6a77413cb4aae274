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
  shared_.meter.Began(admission_.rule());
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

void UnaryCall::End(const grpc::Status& status) {
  shared_.meter.Answered(admission_.rule(), -MicrosUntil(began_));
  shared_.meter.Ended(admission_.rule(), status.error_code());
  if (!status.ok()) return Finish(status);
  RepairStrings(response_.get());
  if (first_fields_.empty()) {
    wire_ = ToWire(*response_);
  } else {
    first_fields_.push_back(SliceOf(*response_));
    wire_ = grpc::ByteBuffer(first_fields_.data(), first_fields_.size());
  }
  StartWriteAndFinish(&wire_, {}, status);
}

}  // namespace jangada::server::grpc_api
