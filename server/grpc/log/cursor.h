// Cursor: where a Consume call stands in one partition, what it has fetched and not yet written,
// and how responses are cut from that. Not synchronised: its call's mutex guards it.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <deque>
#include <optional>

#include "base/result.h"
#include "jangada/v1/log.pb.h"
#include "server/broker/answer_budget.h"
#include "server/broker/broker.h"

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

  std::deque<FetchedBatch> fetched;
  AnswerBudget::Share share;  // for `fetched`, or for what is being fetched
  size_t refused_bytes = 0;   // of the next batch, if it was fetched and had no room
  int64_t fetched_end = 0;  // where it goes on behind `fetched`, and behind what was left out there
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  int64_t readable_end = 0;  // one of those two, by the call's isolation
  int64_t log_start_offset = 0;
  bool ended = false;  // end_reached was put into a response

  bool owes_position = false;  // its next response is written even if it tells nothing new
  bool was_parked = false;     // since its last response; see ConsumeCall::Park

  /// Takes over what a fetch tells of the partition, but not its records.
  void NoteEnds(const FetchResult& result, v1::Isolation isolation);
  bool AtEnd() const { return end_offset && next_offset >= *end_offset; }
};

struct CutResponse {
  grpc::ByteBuffer wire;  // a ConsumeResponse
  bool has_records = false;
  size_t held_bytes = 0;  // by `wire`; plain records may be many times what is stored
};

/// Cuts the next response from what the cursor has fetched, and moves it on. Plain records end at
/// about kPlainResponseBytes; batches at the fetch's end. kDataCorrupt, kCorruptRecord,
/// kRecordTooLarge. A large record for which the address has no room is left to be fetched again.
/// `max_fetched_bytes`: what a fetch of the call asks for, at most.
Result<CutResponse> CutFrom(Cursor* cursor, const v1::ConsumeRequest& request,
                            size_t max_fetched_bytes);

/// The cursors of a checked request, with whole topics expanded. kUnknownTopic, kInvalidArgument
/// for too many or for one named twice.
Result<std::deque<Cursor>> CursorsFrom(const v1::ConsumeRequest& request,
                                       const ClusterMetadata& metadata);

/// Sets `poll_us`. A call checks its caller's rights after each fetch, so each topic keeps short
/// polls for as long as it is read. All other polls are long.
void ChoosePolls(std::deque<Cursor>* cursors);

}  // namespace jangada::server::grpc_api
