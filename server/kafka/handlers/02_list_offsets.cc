// ListOffsets, key 2, v1 to v11. -1: the high watermark; -2: the log start offset; -3 (from v7 on):
// the record with the greatest timestamp; a time: the first record at or after it. For
// read_committed (from v2 on) the log ends at the last stable offset. Every answer is confirmed
// with a quorum. -4: the first offset on the disks; -5: the last one in the bucket's chunks; -6:
// the one after it. The cluster's own topics are empty.
#include <array>
#include <utility>

#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/each_partition.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

/// The first version in which a request may have `timestamp`.
int16_t FirstVersionWith(int64_t timestamp) {
  constexpr auto kFromMinusThree = std::to_array<int16_t>({7, 8, 9, 11});
  if (timestamp > kMaxTimestampOffset) return 0;
  if (timestamp < kEarliestPendingUploadOffset) return kNoVersion;
  return kFromMinusThree.at(static_cast<size_t>(kMaxTimestampOffset - timestamp));
}

Code Check(const Call<ListOffsetsRequest>& call, const TopicPartition& where,
           const ListOffsetsRequest::Partition& asked) {
  if (call.version() < FirstVersionWith(asked.timestamp)) return Code::kUnsupportedVersion;
  return CheckLeaderEpoch(call.broker(), where, asked.current_leader_epoch);
}

void Take(const Result<ListedOffset>& listed, ListOffsetsResponse::Partition* answer) {
  if (!listed.ok()) {
    answer->error_code = ReadCodeOf(listed.error().code);
    return;
  }
  answer->timestamp = listed->timestamp_ms;
  answer->offset = listed->offset;
  if (listed->offset >= 0) answer->leader_epoch = listed->leader_epoch;
}

void ListOne(const Call<ListOffsetsRequest>& call, const TopicPartition& where,
             const ListOffsetsRequest::Partition& asked, ListOffsetsResponse::Partition* answer,
             Callback<> done) {
  answer->error_code = Check(call, where, asked);
  if (answer->error_code != Code::kNone) return done();
  const int64_t timestamp = asked.timestamp;
  if (IsInternalPartition(*call.broker().metadata(), where)) {
    if (timestamp == kEarliestOffset || timestamp == kLatestOffset ||
        timestamp == kEarliestLocalOffset) {
      answer->offset = 0;
    }
    return done();
  }
  call.broker().ListOffset(
      where, timestamp,
      [answer, timestamp, committed = call.request.isolation_level == kReadCommitted,
       done = std::move(done)](Result<ListedOffset> listed) mutable {
        if (listed.ok() && committed) listed = AsCommitted(*listed, timestamp);
        Take(listed, answer);
        done();
      });
}

}  // namespace

void HandleListOffsets(Call<ListOffsetsRequest> call) {
  AnswerEachPartition<ListOffsetsResponse>(std::move(call), ListOne);
}

}  // namespace jangada::server::kafka
