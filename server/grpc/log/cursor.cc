#include "server/grpc/log/cursor.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/served_records.h"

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

Error TooManyPartitions() {
  return {ErrorCode::kInvalidArgument, "One call consumes at most " +
                                           std::to_string(kMaxConsumePartitions) +
                                           " partitions: open several."};
}

Error NamedTwice(const v1::ConsumePartition& asked) {
  const std::string what = asked.has_partition()
                               ? "Partition " + std::to_string(asked.partition()) + " of topic"
                               : "Topic";
  return {ErrorCode::kInvalidArgument,
          what + " \"" + asked.topic() + "\" is named twice: name it once."};
}

/// A call checks its caller's rights and looks for new partitions after each fetch, so each topic
/// keeps short polls for as long as it is read. All other polls are long.
int64_t PollUsBehind(size_t endless_siblings) {
  return endless_siblings < kConsumeShortPolls ? kConsumePollUs : kConsumeLongPollUs;
}

/// What was fetched had room as it is stored, but a record may be thousands of times as large.
bool HasRoomFor(size_t plain_bytes, AnswerBudget::Share& share) {
  if (plain_bytes <= kMaxFetchBytes) return true;
  const size_t held = share.bytes();
  if (!share.TryResize(held + plain_bytes)) return false;
  share.ShrinkTo(held);  // the response is counted while it is written
  return true;
}

/// The fields stand in the order of their numbers, as Protobuf writes them.
grpc::ByteBuffer ResponseOf(const Cursor& cursor, std::vector<grpc::Slice> records) {
  v1::ConsumeResponse before;
  before.set_topic(cursor.where.topic);
  before.set_partition(cursor.where.partition);
  v1::ConsumeResponse behind;
  behind.set_next_offset(cursor.next_offset);
  behind.set_high_watermark(cursor.high_watermark);
  behind.set_last_stable_offset(cursor.last_stable_offset);
  behind.set_log_start_offset(cursor.log_start_offset);
  behind.set_end_reached(cursor.ended);
  if (!cursor.topic_id.IsZero()) behind.set_topic_id(cursor.topic_id.ToString());
  records.insert(records.begin(), SliceOf(before));
  records.push_back(SliceOf(behind));
  return {records.data(), records.size()};
}

}  // namespace

void Cursor::NoteEnds(const FetchResult& result, v1::Isolation isolation) {
  if (topic_id.IsZero()) topic_id = result.topic_id;
  high_watermark = result.high_watermark;
  log_start_offset = result.log_start_offset;
  last_stable_offset = result.last_stable_offset;
  readable_end = isolation == v1::ISOLATION_READ_UNCOMMITTED ? high_watermark : last_stable_offset;
  knows_ends = true;
}

Result<CutResponse> CutFrom(Cursor* cursor, const v1::ConsumeRequest& request) {
  const int64_t from = cursor->next_offset;
  const bool as_batches = request.format() == v1::RECORD_FORMAT_BATCHES;
  ServedRecords records(as_batches ? v1::ConsumeResponse::kBatchesFieldNumber
                                   : v1::ConsumeResponse::kRecordsFieldNumber,
                        cursor->share.bytes());
  const int64_t limit = cursor->end_offset.value_or(std::numeric_limits<int64_t>::max());
  size_t plain_bytes = 0;
  while (!cursor->fetched.empty() && plain_bytes < kPlainResponseBytes) {
    const FetchedBatch& batch = cursor->fetched.front();
    TRY_ASSIGN(const int64_t end, EndOffsetOf(batch));
    if (batch.base_offset >= limit) {
      cursor->next_offset = limit;
    } else if (end > cursor->next_offset) {
      if (as_batches) {
        records.AddBatch(batch);
        cursor->next_offset = std::min(end, limit);
      } else {
        const Result<Appended> appended =
            records.AddPlain(batch, cursor->next_offset, limit, kPlainResponseBytes - plain_bytes,
                             RecordLimitOf(request.max_record_bytes()));
        if (!appended.ok() && !records.empty()) break;  // those before it can be read
        if (!appended.ok()) return appended.error();
        plain_bytes += appended->bytes;
        cursor->next_offset = appended->next_offset;
        // What is left of a batch that expands to more than one response waits for the next one.
        if (appended->next_offset < std::min(end, limit)) break;
      }
    }
    cursor->fetched.pop_front();
  }
  ServedRecords::Fields fields = std::move(records).Finish(cursor->fetch_bytes);
  if (!HasRoomFor(plain_bytes, cursor->share)) {
    fields = {};
    cursor->fetched.clear();
    cursor->fetched_end = 0;
    cursor->next_offset = from;
  }
  if (cursor->fetched.empty()) {
    const int64_t passed = std::min(std::exchange(cursor->fetched_end, 0), limit);
    cursor->next_offset = std::max(cursor->next_offset, passed);
  }
  if (cursor->AtEnd()) {
    cursor->fetched.clear();
    cursor->ended = true;
  }
  return CutResponse{.wire = ResponseOf(*cursor, std::move(fields.slices)),
                     .has_records = fields.wire_bytes > 0,
                     .held_bytes = fields.held_bytes};
}

Result<std::deque<Cursor>> CursorsFrom(const v1::ConsumeRequest& request,
                                       const ClusterMetadata& metadata) {
  constexpr int32_t kWholeTopic = -1;
  std::set<TopicPartition> named;
  for (const auto& asked : request.partitions()) {
    const int32_t partition = asked.has_partition() ? asked.partition() : kWholeTopic;
    if (!named.insert({asked.topic(), partition}).second) return NamedTwice(asked);
  }
  std::deque<Cursor> cursors;
  std::map<std::string, int32_t> followed;  // whole topics, with their numbers of partitions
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
      if (!asked.has_partition() && named.contains({asked.topic(), partition})) continue;
      cursors.push_back(CursorFor(asked, partition, request.stop_at_current_end()));
    }
    if (cursors.size() > kMaxConsumePartitions) return TooManyPartitions();
    if (!asked.has_partition() && !asked.has_end_offset()) followed[asked.topic()] = count;
  }
  std::map<std::string, size_t> endless_by_topic;
  for (Cursor& cursor : cursors) {
    cursor.poll_us = PollUsBehind(cursor.IsEndless() ? endless_by_topic[cursor.where.topic]++ : 0);
    const auto whole = followed.find(cursor.where.topic);
    if (cursor.IsEndless() && whole != followed.end()) cursor.topic_partitions = whole->second;
  }
  return cursors;
}

int32_t PartitionsOfTopic(const Cursor& cursor, const ClusterMetadata& metadata) {
  const auto topic = metadata.FindTopic(cursor.where.topic);
  if (topic == nullptr || (!cursor.topic_id.IsZero() && topic->id != cursor.topic_id)) return 0;
  return static_cast<int32_t>(topic->partitions.size());
}

Result<std::vector<Cursor*>> AddCursors(const Cursor& sibling, int32_t partitions,
                                        std::deque<Cursor>* cursors) {
  const auto is_sibling = [&sibling](const Cursor& one) {
    return one.where.topic == sibling.where.topic;
  };
  std::vector<Cursor*> added;
  const auto first = static_cast<int32_t>(std::ranges::count_if(*cursors, is_sibling));
  for (int32_t partition = first; partition < partitions; ++partition) {
    if (cursors->size() == kMaxConsumePartitions) return TooManyPartitions();
    Cursor& cursor = cursors->emplace_back();
    cursor.where = {sibling.where.topic, partition};
    cursor.topic_id = sibling.topic_id;
    cursor.start_at = kEarliestOffset;
    cursor.poll_us = PollUsBehind(static_cast<size_t>(partition));
    cursor.topic_partitions = partitions;
    cursor.was_added = true;
    added.push_back(&cursor);
  }
  return added;
}

}  // namespace jangada::server::grpc_api
