#include "client/admin/queues.h"

#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"
#include "client/routing/ask.h"

namespace jangada::client {
namespace {

/// Protobuf would send it, and the node could not parse the request.
Status CheckQueueText(const std::string& queue) {
  return IsUtf8(queue) ? Status() : Invalid("a queue's name must be UTF-8");
}

template <class Response>
Result<Response> AskOfQueue(const QueueCalls& calls, CallKind kind, const auto& request) {
  TRY(CheckQueueText(request.queue()));
  TRY_ASSIGN(Response response,
             Ask<Response>(calls.client.core(), kind, calls.timeout_ms, request));
  return response;
}

}  // namespace

Status QueueCalls::Create(const v1::CreateQueueRequest& request) const {
  TRY(AskOfQueue<v1::CreateQueueResponse>(*this, CallKind::kChange, request));
  return {};
}

Status QueueCalls::Alter(const v1::AlterQueueRequest& request) const {
  TRY(AskOfQueue<v1::AlterQueueResponse>(*this, CallKind::kChange, request));
  return {};
}

Result<v1::ListQueuesResponse> QueueCalls::List() const {
  TRY_ASSIGN(auto response, Ask<v1::ListQueuesResponse>(client.core(), CallKind::kSlow, timeout_ms,
                                                        v1::ListQueuesRequest()));
  return response;
}

Result<v1::DescribeQueueResponse> QueueCalls::Describe(const std::string& queue) const {
  v1::DescribeQueueRequest request;
  request.set_queue(queue);
  return AskOfQueue<v1::DescribeQueueResponse>(*this, CallKind::kSlow, request);
}

Result<v1::ResetQueueResponse> QueueCalls::Reset(const v1::ResetQueueRequest& request) const {
  const CallKind kind = request.validate_only() ? CallKind::kSlow : CallKind::kChange;
  return AskOfQueue<v1::ResetQueueResponse>(*this, kind, request);
}

Result<v1::RedriveQueueResponse> QueueCalls::Redrive(const v1::RedriveQueueRequest& request) const {
  return AskOfQueue<v1::RedriveQueueResponse>(*this, CallKind::kChangeOnce, request);
}

Status QueueCalls::Delete(const std::string& queue) const {
  TRY(CheckQueueText(queue));
  v1::DeleteQueueRequest request;
  request.set_queue(queue);
  const auto reply =
      Ask<v1::DeleteQueueResponse>(client.core(), CallKind::kChange, timeout_ms, request);
  return FollowsLostAnswer(reply, ErrorCode::kNotFound) ? Status() : reply.status();
}

}  // namespace jangada::client
