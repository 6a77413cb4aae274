#include "server/broker/queue_messages.h"

#include <algorithm>

#include "base/utf8.h"

namespace jangada::server::queue_messages {
namespace {

ErrorCode CodeNamed(const std::string& name) {
  for (int code = 0; code <= static_cast<int>(kLastErrorCode); ++code) {
    if (name == ErrorCodeName(static_cast<ErrorCode>(code))) return static_cast<ErrorCode>(code);
  }
  return ErrorCode::kInternal;
}

}  // namespace

void ToProto(const QueueBacklog& backlog, v1::QueueBacklog* out) {
  out->set_queue(backlog.queue);
  out->set_topic(backlog.topic);
  out->set_partition(backlog.partition);
  out->set_partitions(backlog.partitions);
  out->set_start_offset(backlog.start_offset);
  out->set_end_offset(backlog.end_offset);
  out->set_waiting(backlog.waiting);
  out->set_in_flight(backlog.in_flight);
  out->set_delayed(backlog.delayed);
  out->set_dying(backlog.dying);
  out->set_dead(backlog.dead);
  out->set_accepted_total(backlog.accepted_total);
  out->set_dead_total(backlog.dead_total);
  out->set_lost_total(backlog.lost_total);
  out->set_lost_ago_ms(backlog.lost_ago_ms);
  out->set_oldest_age_ms(backlog.oldest_age_ms);
  out->set_stalled_ms(backlog.stalled_ms);
  out->set_has_workers(backlog.has_workers);
  out->set_hindrance(static_cast<v1::QueueBacklog::Hindrance>(backlog.stall_reason));
  out->set_hindrance_detail(ToUtf8(backlog.stall_detail));
  out->set_recently_accepted(backlog.recently_accepted);
  out->set_recently_dead(backlog.recently_dead);
  out->set_growing_ms(backlog.growing_ms);
  out->set_delay_exceeds_retention(backlog.delay_exceeds_retention);
  out->set_held_back(backlog.held_back);
  out->set_behind_key(backlog.behind_key);
}

QueueBacklog FromProto(const v1::QueueBacklog& in) {
  return {.queue = in.queue(),
          .topic = in.topic(),
          .partition = in.partition(),
          .partitions = in.partitions(),
          .start_offset = in.start_offset(),
          .end_offset = in.end_offset(),
          .waiting = in.waiting(),
          .in_flight = in.in_flight(),
          .delayed = in.delayed(),
          .dying = in.dying(),
          .dead = in.dead(),
          .accepted_total = in.accepted_total(),
          .dead_total = in.dead_total(),
          .lost_total = in.lost_total(),
          .lost_ago_ms = in.lost_ago_ms(),
          .oldest_age_ms = in.oldest_age_ms(),
          .stalled_ms = in.stalled_ms(),
          .has_workers = in.has_workers(),
          .stall_reason = static_cast<QueueStallReason>(in.hindrance()),
          .stall_detail = in.hindrance_detail(),
          .recently_accepted = in.recently_accepted(),
          .recently_dead = in.recently_dead(),
          .growing_ms = in.growing_ms(),
          .delay_exceeds_retention = in.delay_exceeds_retention(),
          .held_back = in.held_back(),
          .behind_key = in.behind_key()};
}

void ToProto(const QueueMember& member, v1::QueueWorker* out) {
  out->set_worker_id(ToUtf8(member.id));
  out->set_client_id(ToUtf8(member.client_id));
  out->set_client_host(member.client_host);
  out->set_epoch(member.epoch);
  for (const AssignedPartitions& topic : member.assignment) {
    v1::QueueWorker::Assigned* to = out->add_assignment();
    to->set_topic(topic.topic);
    to->set_topic_id(topic.topic_id.ToString());
    to->mutable_partitions()->Add(topic.partitions.begin(), topic.partitions.end());
  }
}

QueueMember FromProto(const v1::QueueWorker& in) {
  QueueMember member{in.worker_id(), in.client_id(), in.client_host(), in.epoch(), {}};
  for (const v1::QueueWorker::Assigned& topic : in.assignment()) {
    member.topics.push_back(topic.topic());
    member.assignment.push_back({Uuid::Parse(topic.topic_id()).value_or(Uuid()),
                                 topic.topic(),
                                 {topic.partitions().begin(), topic.partitions().end()}});
  }
  return member;
}

void ToProto(const Result<QueueOutcome>& outcome, v1::QueueOutcome* out) {
  if (!outcome.ok()) {
    out->mutable_error()->set_code(ErrorCodeName(outcome.error().code));
    return out->mutable_error()->set_message(ToUtf8(outcome.error().message));
  }
  out->set_start_offset(outcome->start_offset);
  out->set_redriven(outcome->redriven);
  out->set_still_dead(outcome->still_dead);
  out->set_gone(outcome->gone);
  ToProto(outcome->gone_offsets, out->mutable_gone_offsets());
  out->set_stop_cause(ToUtf8(outcome->stop_cause));
  out->set_discarded(outcome->discarded);
  for (const ListedDeadRecord& dead : outcome->dead) {
    v1::DeadRecord* to = out->add_dead();
    to->set_offset(dead.offset);
    to->set_reason(ToUtf8(dead.reason));
  }
}

Result<QueueOutcome> FromProto(const v1::QueueOutcome& in) {
  if (in.has_error()) return Error{CodeNamed(in.error().code()), in.error().message()};
  QueueOutcome outcome{.start_offset = in.start_offset(),
                       .redriven = in.redriven(),
                       .still_dead = in.still_dead(),
                       .gone = in.gone(),
                       .gone_offsets = FromProto(in.gone_offsets()),
                       .stop_cause = in.stop_cause(),
                       .discarded = in.discarded()};
  for (const v1::DeadRecord& dead : in.dead())
    outcome.dead.push_back({dead.offset(), dead.reason()});
  return outcome;
}

void ToProto(const std::vector<OffsetRange>& ranges, Ranges* out) {
  for (const OffsetRange& range : ranges) {
    v1::QueueOutcome::Range* to = out->Add();
    to->set_first(range.first);
    to->set_last(range.end - 1);
  }
}

std::vector<OffsetRange> FromProto(const Ranges& in) {
  std::vector<OffsetRange> ranges;
  for (const v1::QueueOutcome::Range& range : in) {
    ranges.push_back({range.first(), std::min(range.last(), INT64_MAX - 1) + 1});
  }
  return ranges;
}

}  // namespace jangada::server::queue_messages
