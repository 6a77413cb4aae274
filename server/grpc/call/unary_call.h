// UnaryCall: the life of one unary call: made by a service's handler, finished exactly once by
// whoever holds the answer, gone when gRPC is done with it. A client that goes away pulls its
// cancellation.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>

#include "server/broker/answer_budget.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/intake/call_context.h"

namespace jangada::server::grpc_api {

class UnaryCall final : public grpc::ServerUnaryReactor {
 public:
  UnaryCall(ServiceContext& shared, Method method, const grpc::CallbackServerContext& context,
            int64_t limit_us)
      : shared_(shared),
        method_(method),
        context_(CallContext::Of(context)),
        scope_(ScopeOf(context, limit_us, std::make_shared<CancellationToken>())) {
    shared_.meter.Began(method_);
  }

  /// The first thing that a handler does. False: the gate has refused the call, and it has ended.
  [[nodiscard]] bool Admit(const grpc::CallbackServerContext& context,
                           const google::protobuf::Message& request,
                           google::protobuf::Message* response) {
    admission_ = shared_.gate.Admit(context, request);
    if (!admission_->ok()) {
      End(admission_->refusal());
      return false;
    }
    request_ = &request;
    response_ = response;
    scope_.SetCaller(*admission_);
    return true;
  }

  ServiceContext& shared() { return shared_; }
  const std::string& client() const { return admission_->caller().host; }
  /// REQUIRES: Admit was called.
  const Admission& admission() const { return *admission_; }
  const CallScope& scope() const { return scope_; }
  /// Removes from a part of the answer what the caller may not see.
  void Hide(google::protobuf::Message* part) const {
    admission_->Hide(request_->GetDescriptor(), part);
  }

  /// For what the answer holds, until it has left.
  void Hold(AnswerBudget::Share share) { share_ = std::move(share); }

  // One of these ends the call, and this object with it.
  void Answer() { Conclude(Status(), nullptr); }
  void Fail(const Error& error) { Conclude(error, nullptr); }
  void Fail(const Error& error, const TopicPartition& where) { Conclude(error, &where); }
  void AnswerWith(const Status& status) { status.ok() ? Answer() : Fail(status.error()); }

 private:
  void Conclude(const Status& outcome, const TopicPartition* where) {
    CHECK_MSG(request_ != nullptr, "a handler must call Admit first");
    admission_->Conclude(*request_, outcome, response_);
    End(outcome.ok() ? grpc::Status::OK : StatusOf(outcome.error(), where, shared_.broker));
  }
  void End(const grpc::Status& status) {
    shared_.meter.Answered(method_, -MicrosUntil(began_));
    shared_.meter.Ended(method_, status.error_code());
    Finish(context_.Seal(status));
  }
  void OnCancel() override { scope_.cancellation->Cancel(); }
  void OnDone() override { delete this; }

  ServiceContext& shared_;
  const Method method_;
  const CallContext& context_;
  const TimePoint began_ = Now();
  // Constant after Admit.
  CallScope scope_;
  std::optional<Admission> admission_;
  const google::protobuf::Message* request_ = nullptr;
  google::protobuf::Message* response_ = nullptr;

  AnswerBudget::Share share_;
};

}  // namespace jangada::server::grpc_api
