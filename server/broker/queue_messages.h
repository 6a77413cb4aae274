// Between the values of queues and the messages of queue.proto, which both the gRPC API and the
// calls between nodes use. Pure; any thread.
#pragma once

#include "base/result.h"
#include "jangada/v1/queue.pb.h"
#include "server/partition/queues/requests.h"

namespace jangada::server::queue_messages {

void ToProto(const QueueBacklog& backlog, v1::QueueBacklog* out);
QueueBacklog FromProto(const v1::QueueBacklog& in);

void ToProto(const QueueMember& member, v1::QueueWorker* out);
QueueMember FromProto(const v1::QueueWorker& in);

/// Of an error only code and message are set.
void ToProto(const Result<QueueOutcome>& outcome, v1::QueueOutcome* out);
Result<QueueOutcome> FromProto(const v1::QueueOutcome& in);

using Ranges = google::protobuf::RepeatedPtrField<v1::QueueOutcome::Range>;
void ToProto(const std::vector<OffsetRange>& ranges, Ranges* out);
std::vector<OffsetRange> FromProto(const Ranges& in);

}  // namespace jangada::server::queue_messages
