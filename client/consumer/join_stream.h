// JoinStream: one call of ConsumerGroup.Join at one node. Send and Cancel never block and may be
// called from any thread; the rest belongs to one. Included only by the .cc files that speak gRPC.
#pragma once

#include <grpcpp/grpcpp.h>

#include <deque>
#include <memory>
#include <mutex>
#include <optional>

#include "client/tokens/call_token.h"
#include "jangada/v1/group.grpc.pb.h"

namespace jangada::client {

class JoinStream {
 public:
  JoinStream(const std::shared_ptr<grpc::Channel>& channel,
             std::unique_ptr<grpc::ClientContext> context, const CallToken& token);
  /// Cancels the call unless it has ended.
  ~JoinStream();
  JoinStream(const JoinStream&) = delete;
  JoinStream& operator=(const JoinStream&) = delete;

  /// Requests leave in order, while somebody calls Next. Those for a broken stream are dropped.
  void Send(v1::GroupMemberRequest request);
  void Cancel() { context_->TryCancel(); }

  /// Waits for one event of the call; nullopt unless that was a response. It first sends the next
  /// token, if one has come. REQUIRES: the subscription was sent, or the call is cancelled.
  std::optional<v1::GroupMemberResponse> Next(int64_t timeout_ms);
  bool ended() const { return ended_; }
  /// REQUIRES: ended().
  const grpc::Status& status() const { return status_; }

 private:
  void OnWritten(bool ok);
  /// REQUIRES: `mutex_` is held.
  void WriteNext();

  grpc::CompletionQueue queue_;
  const std::unique_ptr<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::GroupMemberRequest, v1::GroupMemberResponse>>
      call_;
  // The addresses of `response_`, `status_` and `unsent_` are the tags of their operations.
  v1::GroupMemberResponse response_;
  grpc::Status status_;
  bool ended_ = false;
  CallToken token_;

  // Under mutex_.
  std::mutex mutex_;
  std::deque<v1::GroupMemberRequest> unsent_;
  bool writing_ = true;  // the start of the call counts as a write
  bool broken_ = false;
};

}  // namespace jangada::client
