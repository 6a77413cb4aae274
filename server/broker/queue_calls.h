// The calls about queues between nodes, "queue.*", as the messages of peer.proto. An Error of a
// PeerCall may be the transport's own, so the other node's travels in the answer. Pure; any thread.
#pragma once

#include <string>
#include <variant>

#include "server/broker/queue_broker.h"
#include "server/replication/transport.h"

namespace jangada::server::queue_calls {

struct SurveyQuestion {
  std::string queue;
};
struct Letters {
  GroupId target;
  Bytes batch;
};
using Question = std::variant<QueueHeartbeat, SurveyQuestion, QueueOrder, Letters>;

bool IsOne(const PeerCall& call);
PeerCall Encode(const Question& question);
Result<Question> Decode(const PeerCall& call);

Bytes EncodeAnswer(const QueueAssignment& assignment);
Bytes EncodeAnswer(const QueueSurvey& survey);
/// Also of Letters.
Bytes EncodeAnswer(const Result<QueueOutcome>& outcome);

/// Without an answer: kNotAvailable.
QueueAssignment AssignmentIn(const Result<Bytes>& answer);
/// Without an answer: nothing.
QueueSurvey SurveyIn(const Result<Bytes>& answer);
/// Without an answer: kTimeout, or kUnavailable if the call was not sent.
Result<QueueOutcome> OutcomeIn(const Result<Bytes>& answer);

}  // namespace jangada::server::queue_calls
