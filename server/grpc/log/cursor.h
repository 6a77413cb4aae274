// Cursor: where a Consume call stands in one partition, what it has fetched and not yet written,
// and how responses are cut from that. Not synchronised: its call's mutex guards it.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <deque>
#include <optional>
#include <vector>

#include "base/result.h"
#include "jangada/v1/log.pb.h"
#include "server/broker/answer_budget.h"
#include "server/broker/broker.h"
#include "server/cluster/partition_view.h"

namespace jangada::server::grpc_api {

struct Cursor {
  TopicPartition where;
  Uuid topic_id;  // zero until the request or the first fetch has named it
  // Until resolved: start_at is the timestamp or name to look up; nullopt: next_offset is known.
  std::optional<int64_t> start_at;
  std::optional<int64_t>
      end_at_start;                   // where start_at is a timestamp: the end before it was sought
  int64_t next_offset = 0;            // the next record to write
  std::optional<int64_t> end_offset;  // it ends before this
  bool find_end = false;              // end_offset is still to be lowered to the present end
  int64_t poll_us = 0;                // how long a fetch waits for records
  size_t fetch_bytes = 0;             // the most that its last fetch could ask for
  // If the call follows the whole topic: how many of its partitions are known to have cursors.
  std::optional<int32_t> topic_partitions;
  bool was_added = false;  // its partition was created after the call began

  std::deque<FetchedBatch> fetched;
  AnswerBudget::Share share;  // for `fetched`, or for what is being fetched
  size_t refused_bytes = 0;   // of the next batch, if it was fetched and had no room
  int64_t fetched_end = 0;  // where it goes on behind `fetched`, and behind what was left out there
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  int64_t readable_end = 0;  // one of those two, by the call's isolation
  int64_t log_start_offset = 0;
  bool knows_ends = false;  // the leader has told the four above
  bool ended = false;       // end_reached was put into a response
  // The transaction that held the cursor back most recently. Its id may be unknown.
  std::optional<HoldingTransaction> holder;

  bool owes_position = true;  // its next response is written even if it tells nothing new
  bool was_parked = false;    // since its last response; see ConsumeCall::Park

  /// Takes over what a fetch tells of the partition, but not its records.
  void NoteEnds(const FetchResult& result, v1::Isolation isolation);
  bool AtEnd() const { return end_offset && next_offset >= *end_offset; }
  bool IsEndless() const { return !end_offset && !find_end; }
  /// It cannot get nearer to its end until an open transaction has ended.
  bool IsHeldBack() const {
    return end_offset && !AtEnd() && next_offset >= readable_end && readable_end < high_watermark;
  }
};

struct CutResponse {
  grpc::ByteBuffer wire;  // a ConsumeResponse
  bool has_records = false;
  size_t held_bytes = 0;  // by `wire`; plain records may be many times what is stored
};

/// Cuts the next response from what the cursor has fetched, and moves it on. Plain records end at
/// about kPlainResponseBytes; batches at the fetch's end. kDataCorrupt, kCorruptRecord,
/// kRecordTooLarge. A large record for which the address has no room is left to be fetched again.
Result<CutResponse> CutFrom(Cursor* cursor, const v1::ConsumeRequest& request);

/// The cursors of a checked request, with whole topics expanded. kUnknownTopic, kInvalidArgument
/// for too many or for one named twice.
Result<std::deque<Cursor>> CursorsFrom(const v1::ConsumeRequest& request,
                                       const ClusterMetadata& metadata);

/// How many partitions the cursor's topic has; 0 if it is gone, or another one has its name.
int32_t PartitionsOfTopic(const Cursor& cursor, const ClusterMetadata& metadata);

/// Appends cursors until the topic of `sibling` has one for each of its `partitions`, and returns
/// the new ones. kInvalidArgument for too many. Of the other cursors it reads only `where`.
Result<std::vector<Cursor*>> AddCursors(const Cursor& sibling, int32_t partitions,
                                        std::deque<Cursor>* cursors);

}  // namespace jangada::server::grpc_api
