#include "server/grpc/log/cursor.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"

namespace jangada::server::grpc_api {
namespace {

Cursor CursorFor(const v1::ConsumePartition& asked, int32_t partition, bool stop_at_current_end) {
  Cursor cursor;
  cursor.where = {asked.topic(), partition};
  cursor.topic_id = Uuid::Parse(asked.topic_id()).value_or(Uuid());
  if (asked.has_offset()) {
    cursor.next_offset = asked.offset();
  } else if (asked.has_timestamp_ms()) {
    cursor.start_at = asked.timestamp_ms();
  } else {
    cursor.start_at = asked.at() == v1::OFFSET_AT_LATEST ? kLatestOffset : kEarliestOffset;
  }
  if (asked.has_end_offset()) cursor.end_offset = asked.end_offset();
  cursor.find_end = stop_at_current_end;
  return cursor;
}

/// What was fetched had room as it is stored, but a record may be thousands of times as large.
bool HasRoomFor(size_t plain_bytes, AnswerBudget::Share& share) {
  if (plain_bytes <= kMaxFetchBytes) return true;
  const size_t held = share.bytes();
  if (!share.TryResize(held + plain_bytes)) return false;
  share.ShrinkTo(held);  // the response is counted while it is written
  return true;
}

}  // namespace

void Cursor::NoteEnds(const FetchResult& result, v1::Isolation isolation) {
  if (topic_id.IsZero()) topic_id = result.topic_id;
  high_watermark = result.high_watermark;
  log_start_offset = result.log_start_offset;
  last_stable_offset = result.last_stable_offset;
  readable_end = isolation == v1::ISOLATION_READ_COMMITTED ? last_stable_offset : high_watermark;
}

Result<v1::ConsumeResponse> CutResponse(Cursor* cursor, const v1::ConsumeRequest& request) {
  const int64_t from = cursor->next_offset;
  v1::ConsumeResponse response;
  response.set_topic(cursor->where.topic);
  response.set_partition(cursor->where.partition);
  if (!cursor->topic_id.IsZero()) response.set_topic_id(cursor->topic_id.ToString());
  const int64_t limit = cursor->end_offset.value_or(std::numeric_limits<int64_t>::max());
  size_t plain_bytes = 0;
  while (!cursor->fetched.empty() && plain_bytes < kPlainResponseBytes) {
    const FetchedBatch& batch = cursor->fetched.front();
    TRY_ASSIGN(const int64_t end, EndOffsetOf(batch));
    if (batch.base_offset >= limit) {
      cursor->next_offset = limit;
    } else if (end > cursor->next_offset) {
      if (request.format() == v1::RECORD_FORMAT_BATCHES) {
        response.add_batches(ServedBytes(batch));
        cursor->next_offset = std::min(end, limit);
      } else {
        const Result<Appended> appended =
            AppendRecords(batch, cursor->next_offset, limit, kPlainResponseBytes - plain_bytes,
                          response.mutable_records(), RecordLimitOf(request.max_record_bytes()));
        if (!appended.ok() && response.records_size() > 0) break;  // those before it can be read
        if (!appended.ok()) return appended.error();
        plain_bytes += appended->bytes;
        cursor->next_offset = appended->next_offset;
        // What is left of a batch that expands to more than one response waits for the next one.
        if (appended->next_offset < std::min(end, limit)) break;
      }
    }
    cursor->fetched.pop_front();
  }
  if (!HasRoomFor(plain_bytes, cursor->share)) {
    response.clear_records();
    plain_bytes = 0;
    cursor->fetched.clear();
    cursor->fetched_end = 0;
    cursor->next_offset = from;
  }
  if (cursor->fetched.empty()) {
    const int64_t passed = std::min(std::exchange(cursor->fetched_end, 0), limit);
    cursor->next_offset = std::max(cursor->next_offset, passed);
  }
  cursor->replay_bytes = plain_bytes;
  if (cursor->AtEnd()) {
    cursor->fetched.clear();
    cursor->ended = true;
  }
  response.set_next_offset(cursor->next_offset);
  response.set_high_watermark(cursor->high_watermark);
  response.set_last_stable_offset(cursor->last_stable_offset);
  response.set_log_start_offset(cursor->log_start_offset);
  response.set_end_reached(cursor->ended);
  return response;
}

Result<std::deque<Cursor>> CursorsFrom(const v1::ConsumeRequest& request,
                                       const ClusterMetadata& metadata) {
  std::deque<Cursor> cursors;
  std::set<TopicPartition> seen;
  for (const auto& asked : request.partitions()) {
    const auto topic = metadata.FindTopic(asked.topic());
    const auto count = topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size());
    if (asked.has_partition() ? asked.partition() >= count : count == 0) {
      return Error{ErrorCode::kUnknownTopic,
                   count == 0 ? "There is no topic \"" + asked.topic() + "\" to consume."
                              : "Topic \"" + asked.topic() + "\" has no partition " +
                                    std::to_string(asked.partition()) + "."};
    }
    const int32_t first = asked.has_partition() ? asked.partition() : 0;
    const int32_t last = asked.has_partition() ? first : count - 1;
    for (int32_t partition = first; partition <= last; ++partition) {
      if (!seen.insert({asked.topic(), partition}).second) {
        return Error{ErrorCode::kInvalidArgument, "Partition " + std::to_string(partition) +
                                                      " of topic \"" + asked.topic() +
                                                      "\" is named twice: name it once."};
      }
      cursors.push_back(CursorFor(asked, partition, request.stop_at_current_end()));
      cursors.back().owes_position = request.report_position();
    }
    if (cursors.size() > kMaxConsumePartitions) {
      return Error{ErrorCode::kInvalidArgument, "One call consumes at most " +
                                                    std::to_string(kMaxConsumePartitions) +
                                                    " partitions: open several."};
    }
  }
  return cursors;
}

void ChoosePolls(std::deque<Cursor>* cursors) {
  std::map<std::string, size_t> endless_by_topic;
  for (Cursor& cursor : *cursors) {
    const bool is_endless = !cursor.end_offset && !cursor.find_end;
    const bool is_long = is_endless && ++endless_by_topic[cursor.where.topic] > kConsumeShortPolls;
    cursor.poll_us = is_long ? kConsumeLongPollUs : kConsumePollUs;
  }
}

}  // namespace jangada::server::grpc_api
