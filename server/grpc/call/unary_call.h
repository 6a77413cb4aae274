// UnaryCall: the life of every unary call. It reads the request, takes it through the intake, and
// runs the RPC's handler only if the caller is admitted. The handler ends the call exactly once, on
// any thread; the answer is then filtered, audited and counted. A client that goes away cancels the
// call's scope.
#pragma once

#include <google/protobuf/message.h>
#include <grpcpp/generic/async_generic_service.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/answer_budget.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/intake/intake.h"

namespace jangada::server::grpc_api {

class UnaryCall;

struct UnaryHandler {
  using Message = google::protobuf::Message;

  const Message* request = nullptr;  // prototypes
  const Message* response = nullptr;
  /// Request and response live until the call ends.
  std::function<void(UnaryCall*, const Message*, Message*)> serve;
};

class UnaryCall final : public grpc::ServerGenericBidiReactor {
 public:
  using Message = google::protobuf::Message;

  /// All outlive the call, which deletes itself.
  UnaryCall(ServiceContext& shared, const grpc::CallbackServerContext& context,
            const UnaryHandler& handler);

  ServiceContext& shared() { return shared_; }
  Broker& broker() { return shared_.broker; }
  ForwardingBroker& forwarding() { return shared_.forwarding; }
  const GrpcServerOptions& options() const { return shared_.options; }
  const grpc::CallbackServerContext& context() const { return context_; }
  const Admission& admission() const { return admission_; }
  const std::string& client() const { return admission_.caller().host; }
  const CallScope& scope() const { return scope_; }

  /// Replaces kDefaultCallUs. REQUIRES: the handler has not used the scope yet.
  void SetTimeLimit(int64_t limit_us) { scope_.deadline = DeadlineOf(context_, limit_us); }
  /// Removes from a part of the answer what the caller may not see.
  void Hide(Message* part) const { admission_.Hide(request_->GetDescriptor(), part); }
  /// Keeps the share until the answer has left.
  void Hold(AnswerBudget::Share share) { share_ = std::move(share); }
  /// Fields that are serialized already, and leave before those of the response. The RPC's rule
  /// hides nothing in them.
  void Prepend(std::vector<grpc::Slice> fields) { first_fields_ = std::move(fields); }

  /// Runs `task` on the workers if they began this call, and else at once. The broker answers on a
  /// shard, where a handler must not build a long response.
  void Continue(Callback<> task) { shared_.RunByCost(is_costly_, scope_.turn, std::move(task)); }
  /// A callback that passes its value to `then` through Continue.
  template <class Value, class Then>
  Callback<Value> ContinueWith(Then then) {
    return [this, then = std::move(then)](Value value) mutable {
      Continue(
          [then = std::move(then), value = std::move(value)]() mutable { then(std::move(value)); });
    };
  }

  // One of these ends the call, and this object with it.
  void Answer() { Conclude(Status(), nullptr); }
  void Fail(const Error& error) { Conclude(error, nullptr); }
  void Fail(const Error& error, const TopicPartition& where) { Conclude(error, &where); }
  void AnswerWith(const Status& status) { Conclude(status, nullptr); }
  /// Rejects the caller's credentials. Security has audited that already.
  void FailLogin(const Error& error);

  /// For a call that has waited: checks the caller's credentials and its right on the topic again.
  /// False: the call has ended with the refusal.
  [[nodiscard]] bool IsStillAllowed(const TopicPartition& where);

  /// False: the call has ended with the error.
  template <class T>
  [[nodiscard]] bool Passes(const Result<T>& checked) {
    if (!checked.ok()) Fail(checked.error());
    return checked.ok();
  }

 private:
  void OnReadDone(bool ok) override;
  void OnCancel() override { scope_.cancellation->Cancel(); }
  void OnDone() override { delete this; }

  void OnAdmission(Admission admission);
  void Conclude(const Status& outcome, const TopicPartition* where);
  /// False: the answer is a long list, for which the caller's address has no room.
  bool TakeRoomForList();
  void End(const grpc::Status& status);

  ServiceContext& shared_;
  const grpc::CallbackServerContext& context_;
  const UnaryHandler& handler_;
  Intake intake_{shared_, context_};
  AnswerBudget::Share share_;
  AddressShares::Share list_share_;  // of a long answer without records
  std::vector<grpc::Slice> first_fields_;
  grpc::ByteBuffer wire_;  // the request as it arrives, then the response as it leaves
  const std::unique_ptr<Message> request_;
  std::unique_ptr<Message> response_;  // null once it is serialized

  // Set when the request has arrived.
  CallScope scope_;
  Admission admission_;
  TimePoint began_;
  bool is_costly_ = false;
};

/// A callback that ends `call`, for a change that reports only whether it was done.
inline Callback<Status> AnswerTo(UnaryCall* call) {
  return [call](const Status& status) { call->AnswerWith(status); };
}

}  // namespace jangada::server::grpc_api
