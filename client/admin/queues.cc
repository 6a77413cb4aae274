#include "client/admin/queues.h"

#include <algorithm>
#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"
#include "client/routing/ask.h"
#include "client/routing/ask_leaders.h"
#include "client/wire/plain_record.h"
#include "jangada/v1/log.pb.h"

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

/// Reads the records of jobs whose offsets ascend. A fetch brings the rest of a batch, so it may
/// serve several. A record that cannot be read hides no other.
void ReadRecords(const QueueCalls& calls, std::vector<DeadJob>& jobs) {
  v1::FetchResponse fetched;
  for (DeadJob& job : jobs) {
    const int64_t offset = job.record.offset;
    if (offset >= fetched.next_offset()) {
      v1::FetchRequest request;
      request.set_topic(job.where.topic);
      request.set_partition(job.where.partition);
      request.set_offset(offset);
      request.set_max_bytes(1);
      request.set_isolation(v1::ISOLATION_READ_UNCOMMITTED);
      auto reply =
          Ask<v1::FetchResponse>(calls.client.core(), CallKind::kSlow, calls.timeout_ms, request);
      if (!reply.ok()) {
        job.unreadable = reply.status().error().message;
        continue;
      }
      fetched = std::move(reply).value();
    }
    const auto found = std::ranges::find(*fetched.mutable_records(), offset, &v1::Record::offset);
    if (found != fetched.mutable_records()->end()) {
      job.record = PlainRecordFrom(*found);
    } else {
      job.unreadable = offset < fetched.next_offset() ? "compaction has removed it"
                                                      : "the node did not send it in time";
    }
  }
}

}  // namespace

Status Client::AlterQueueConfigs(std::string queue, ConfigChanges changes, int64_t timeout_ms) {
  v1::AlterQueueRequest request;
  request.set_queue(std::move(queue));
  if (const auto letters = changes.set.extract("errors.deadletterqueue.topic.name")) {
    request.set_dead_letter_topic(letters.mapped());
    if (letters.mapped().empty()) request.add_unset(letters.key());
  }
  request.mutable_set()->insert(changes.set.begin(), changes.set.end());
  for (std::string& key : changes.reset) request.add_unset(std::move(key));
  return QueueCalls{*this, timeout_ms}.Alter(request);
}

Status QueueCalls::Create(const v1::CreateQueueRequest& request) const {
  TRY(AskOfQueue<v1::CreateQueueResponse>(*this, CallKind::kChange, request));
  return {};
}

Status QueueCalls::Alter(const v1::AlterQueueRequest& request) const {
  TRY(AskOfQueue<v1::AlterQueueResponse>(*this, CallKind::kChange, request));
  return {};
}

Result<v1::ListQueuesResponse> QueueCalls::List() const {
  const auto is_complete = [](const v1::ListQueuesResponse& list) {
    return std::ranges::all_of(list.queues(),
                               [](const auto& queue) { return queue.silent_partitions() == 0; });
  };
  return AskLeaders<v1::ListQueuesResponse>(client.core(), timeout_ms, v1::ListQueuesRequest(),
                                            is_complete);
}

Result<v1::DescribeQueueResponse> QueueCalls::Describe(const std::string& queue) const {
  TRY(CheckQueueText(queue));
  v1::DescribeQueueRequest request;
  request.set_queue(queue);
  const auto is_complete = [](const auto& answer) { return answer.silent_partitions().empty(); };
  return AskLeaders<v1::DescribeQueueResponse>(client.core(), timeout_ms, request, is_complete);
}

Result<v1::ResetQueueResponse> QueueCalls::Reset(const v1::ResetQueueRequest& request) const {
  const CallKind kind = request.validate_only() ? CallKind::kSlow : CallKind::kChange;
  return AskOfQueue<v1::ResetQueueResponse>(*this, kind, request);
}

Result<v1::RedriveQueueResponse> QueueCalls::Redrive(const v1::RedriveQueueRequest& request) const {
  return AskOfQueue<v1::RedriveQueueResponse>(*this, CallKind::kChangeOnce, request);
}

Result<std::vector<DeadJob>> QueueCalls::ListDead(const std::string& queue,
                                                  const TopicPartition& where, int64_t from_offset,
                                                  size_t most) const {
  v1::ListDeadRecordsRequest request;
  request.set_queue(queue);
  request.set_topic(where.topic);
  request.set_partition(where.partition);
  std::vector<DeadJob> jobs;
  for (bool has_more = true; has_more && jobs.size() < most;) {
    request.set_from_offset(jobs.empty() ? from_offset : jobs.back().record.offset + 1);
    TRY_ASSIGN(const auto page,
               AskOfQueue<v1::ListDeadRecordsResponse>(*this, CallKind::kSlow, request));
    for (const v1::DeadRecord& dead : page.records()) {
      if (jobs.size() < most) jobs.push_back({where, {.offset = dead.offset()}, dead.reason()});
    }
    has_more = page.has_more();
  }
  ReadRecords(*this, jobs);
  return jobs;
}

Result<v1::ResolveDeadRecordsResponse> QueueCalls::Resolve(
    const v1::ResolveDeadRecordsRequest& request) const {
  return AskOfQueue<v1::ResolveDeadRecordsResponse>(*this, CallKind::kChangeOnce, request);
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
