#include "server/broker/queue_calls.h"

#include <utility>

#include "base/utf8.h"
#include "jangada/v1/peer.pb.h"
#include "server/broker/queue_messages.h"

namespace jangada::server::queue_calls {
namespace {

constexpr const char* kHeartbeatMethod = "queue.heartbeat";
constexpr const char* kSurveyMethod = "queue.survey";
constexpr const char* kOrderMethod = "queue.order";
constexpr const char* kLettersMethod = "queue.letters";

template <class Message>
Result<Message> ParseAs(const Result<Bytes>& bytes) {
  if (!bytes.ok()) return bytes.error();
  Message message;
  if (message.ParseFromArray(bytes->data(), static_cast<int>(bytes->size()))) return message;
  return Error{ErrorCode::kInvalidArgument, "another node sent a message that can't be read"};
}

PeerCall CallOf(const QueueHeartbeat& heartbeat) {
  v1::PeerQueueHeartbeat out;
  out.set_queue(heartbeat.queue);
  out.set_member(heartbeat.member);
  out.set_epoch(heartbeat.epoch);
  out.set_names_topics(heartbeat.topics.has_value());
  if (heartbeat.topics)
    out.mutable_topics()->Assign(heartbeat.topics->begin(), heartbeat.topics->end());
  out.set_client_id(heartbeat.client_id);
  out.set_client_host(heartbeat.client_host);
  out.set_owner(heartbeat.owner);
  out.set_by_grpc(heartbeat.by_grpc);
  if (heartbeat.start_ms) out.set_start_ms(*heartbeat.start_ms);
  return {kHeartbeatMethod, Bytes(out.SerializeAsString())};
}

PeerCall CallOf(const SurveyQuestion& question) {
  v1::PeerQueueSurvey out;
  out.set_queue(question.queue);
  return {kSurveyMethod, Bytes(out.SerializeAsString())};
}

PeerCall CallOf(const QueueOrder& order) {
  v1::PeerQueueOrder out;
  out.set_kind(static_cast<uint32_t>(order.kind));
  out.set_queue(order.queue);
  out.set_topic(order.where.topic);
  out.set_partition(order.where.partition);
  if (order.offset) out.set_offset(*order.offset);
  out.set_timestamp_ms(order.timestamp_ms);
  queue_messages::ToProto(order.chosen, out.mutable_chosen());
  return {kOrderMethod, Bytes(out.SerializeAsString())};
}

PeerCall CallOf(const Letters& letters) {
  v1::PeerQueueLetters out;
  out.set_group(letters.target.value());
  out.set_batch(letters.batch.data(), letters.batch.size());
  return {kLettersMethod, Bytes(out.SerializeAsString())};
}

Result<Question> DecodeHeartbeat(const Bytes& payload) {
  TRY_ASSIGN(const auto in, ParseAs<v1::PeerQueueHeartbeat>(payload));
  QueueHeartbeat heartbeat{.queue = in.queue(),
                           .member = in.member(),
                           .epoch = in.epoch(),
                           .client_id = in.client_id(),
                           .client_host = in.client_host(),
                           .owner = in.owner(),
                           .by_grpc = in.by_grpc()};
  if (in.names_topics()) heartbeat.topics.emplace(in.topics().begin(), in.topics().end());
  if (in.has_start_ms()) heartbeat.start_ms = in.start_ms();
  return Question(std::move(heartbeat));
}

Result<Question> DecodeOrder(const Bytes& payload) {
  TRY_ASSIGN(const auto in, ParseAs<v1::PeerQueueOrder>(payload));
  if (in.kind() > static_cast<uint32_t>(QueueOrder::Kind::kListDead)) {
    return Error{ErrorCode::kUnsupportedVersion, "this node does not know that order for a queue"};
  }
  QueueOrder order{.kind = static_cast<QueueOrder::Kind>(in.kind()),
                   .queue = in.queue(),
                   .where = {in.topic(), in.partition()},
                   .timestamp_ms = in.timestamp_ms(),
                   .chosen = queue_messages::FromProto(in.chosen())};
  if (in.has_offset()) order.offset = in.offset();
  return Question(std::move(order));
}

}  // namespace

bool IsOne(const PeerCall& call) { return call.method.starts_with("queue."); }

PeerCall Encode(const Question& question) {
  return std::visit([](const auto& one) { return CallOf(one); }, question);
}

Result<Question> Decode(const PeerCall& call) {
  if (call.method == kHeartbeatMethod) return DecodeHeartbeat(call.payload);
  if (call.method == kOrderMethod) return DecodeOrder(call.payload);
  if (call.method == kSurveyMethod) {
    TRY_ASSIGN(const auto in, ParseAs<v1::PeerQueueSurvey>(call.payload));
    return Question(SurveyQuestion{in.queue()});
  }
  if (call.method != kLettersMethod) {
    return Error{ErrorCode::kUnsupportedVersion, "this node does not know " + call.method};
  }
  TRY_ASSIGN(auto in, ParseAs<v1::PeerQueueLetters>(call.payload));
  return Question(Letters{GroupId(in.group()), Bytes(std::move(*in.mutable_batch()))});
}

// ---- answers ----

Bytes EncodeAnswer(const QueueAssignment& assignment) {
  v1::PeerQueueAssignment out;
  out.set_error(static_cast<uint32_t>(assignment.error));
  out.set_message(ToUtf8(assignment.message));
  out.set_interval_ms(assignment.interval_ms);
  out.set_has_assignment(assignment.partitions.has_value());
  QueueMember member;
  member.epoch = assignment.epoch;
  if (assignment.partitions) member.assignment = *assignment.partitions;
  queue_messages::ToProto(member, out.mutable_worker());
  return Bytes(out.SerializeAsString());
}

QueueAssignment AssignmentIn(const Result<Bytes>& answer) {
  const auto in = ParseAs<v1::PeerQueueAssignment>(answer);
  if (!in.ok()) return {GroupError::kNotAvailable, in.error().message};
  QueueAssignment assignment{static_cast<GroupError>(in->error()), in->message(),
                             in->worker().epoch(), in->interval_ms()};
  if (in->has_assignment())
    assignment.partitions = queue_messages::FromProto(in->worker()).assignment;
  return assignment;
}

Bytes EncodeAnswer(const QueueSurvey& survey) {
  v1::PeerQueueSurvey out;
  for (const QueueBacklog& one : survey.backlogs) queue_messages::ToProto(one, out.add_backlogs());
  for (const QueueMember& one : survey.members) queue_messages::ToProto(one, out.add_workers());
  out.mutable_worker_counts()->insert(survey.member_counts.begin(), survey.member_counts.end());
  return Bytes(out.SerializeAsString());
}

QueueSurvey SurveyIn(const Result<Bytes>& answer) {
  QueueSurvey survey;
  const auto in = ParseAs<v1::PeerQueueSurvey>(answer);
  if (!in.ok()) return survey;
  for (const auto& one : in->backlogs()) survey.backlogs.push_back(queue_messages::FromProto(one));
  for (const auto& one : in->workers()) survey.members.push_back(queue_messages::FromProto(one));
  for (const auto& [queue, count] : in->worker_counts()) survey.member_counts[queue] = count;
  return survey;
}

Bytes EncodeAnswer(const Result<QueueOutcome>& outcome) {
  v1::QueueOutcome out;
  queue_messages::ToProto(outcome, &out);
  return Bytes(out.SerializeAsString());
}

Result<QueueOutcome> OutcomeIn(const Result<Bytes>& answer) {
  const auto in = ParseAs<v1::QueueOutcome>(answer);
  if (in.ok()) return queue_messages::FromProto(*in);
  const bool was_not_sent = in.error().code == ErrorCode::kUnavailable;
  return Error{was_not_sent ? ErrorCode::kUnavailable : ErrorCode::kTimeout,
               "the partition's leader could not be asked: " + in.error().message};
}

}  // namespace jangada::server::queue_calls
