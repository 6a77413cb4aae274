// StreamCall: the reactor of one streaming call, from its admission to its status. It ends the call
// when the caller is refused, its token expires, the client disconnects or the node stops. A
// subclass reads and writes the messages. Any thread.
//
// The server lives until the call has finished, but timers and callbacks may hold this object for
// longer. So whoever uses `shared_` first makes sure that the call cannot finish meanwhile: by
// BeginWork or WhileOpen, or by a state in which TryConclude declines.
#pragma once

#include <grpcpp/generic/async_generic_service.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/intake/intake.h"

namespace jangada::server::grpc_api {

class StreamCall : public grpc::ServerGenericBidiReactor,
                   public std::enable_shared_from_this<StreamCall> {
 public:
  /// The call owns itself until gRPC is done with it.
  template <class Call, class... Arguments>
  static grpc::ServerGenericBidiReactor* Start(Arguments&&... arguments) {
    const std::shared_ptr<StreamCall> call =
        std::make_shared<Call>(std::forward<Arguments>(arguments)...);
    call->self_ = call;
    call->Begin();
    return call.get();
  }

  StreamCall(ServiceContext& shared, const grpc::CallbackServerContext& context);

 protected:
  /// Leads to one call of AdmitStream or AdmitRequest.
  virtual void Begin() = 0;
  /// The caller was let in. If the call ends before that, neither this nor the next two run.
  virtual void OnAdmitted() = 0;
  /// `ending_` was set: stop what would delay the end. Runs after OnAdmitted has returned, and a
  /// second time if the client disconnects later.
  virtual void OnEnding(bool /*is_disconnected*/) {}
  /// Runs with `mutex_` held, when no work is under way. nullopt: the call goes on. Otherwise it
  /// finishes with this status, and the subclass has returned its shares of the server's budgets.
  virtual std::optional<grpc::Status> TryConclude() = 0;

  /// See Intake. `has_arrived`: the read of `wire` has succeeded.
  void AdmitStream(const google::protobuf::Message& empty);
  void AdmitRequest(bool has_arrived, grpc::ByteBuffer& wire, google::protobuf::Message* request);

  /// Asks the call to end with `status`, unless it is ending already.
  void End(const grpc::Status& status) { SetEnding(status, /*is_disconnected=*/false); }
  /// Also to be called when a write has failed.
  void OnCancel() final { SetEnding(grpc::Status::CANCELLED, /*is_disconnected=*/true); }
  /// To be called after each change that TryConclude depends on.
  void FinishIfOver();

  /// The call does not finish between these two. REQUIRES: it cannot finish during BeginWork.
  void BeginWork();
  void EndWork();
  /// Runs `task` as work, unless the call has finished.
  template <class Task>
  void WhileOpen(const Task& task) {
    if (!TryBeginWork()) return;
    task();
    EndWork();
  }

  template <class Call>
  static std::shared_ptr<Call> SharedFrom(Call* call) {
    return std::static_pointer_cast<Call>(call->shared_from_this());
  }

  ServiceContext& shared_;
  // Both are constant from OnAdmitted on.
  Admission admission_;
  CallScope scope_;

  // Under mutex_, which the subclass uses for its own state too.
  std::mutex mutex_;
  std::optional<grpc::Status> ending_;
  bool disconnected_ = false;  // implies ending_
  bool finished_ = false;
  size_t working_ = 1;  // the admission is the first work

 private:
  void OnDone() final;
  void OnAdmission(Admission admission);
  void WatchTokenAndServer();
  void SetEnding(const grpc::Status& status, bool is_disconnected);
  bool TryBeginWork();

  Intake intake_;
  std::shared_ptr<StreamCall> self_;
  uint64_t stopping_id_ = 0;
  bool admitted_ = false;  // under mutex_: OnAdmitted has returned
};

}  // namespace jangada::server::grpc_api
