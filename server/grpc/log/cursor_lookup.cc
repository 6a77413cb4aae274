#include "server/grpc/log/cursor_lookup.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "jangada/v1/admin.pb.h"
#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/partition_views.h"

namespace jangada::server::grpc_api {
namespace {

bool NeedsEnds(const Cursor& cursor) {
  return cursor.find_end || (cursor.AtEnd() && !cursor.knows_ends);
}

bool KnowsHolder(const Cursor& cursor) {
  return cursor.holder && cursor.holder->last_stable_offset == cursor.last_stable_offset;
}

/// Empty where DescribePartitions would not show it to this caller.
std::string VisibleHolderId(const PartitionView& view, const Admission& admission) {
  v1::DescribePartitionsResponse described;
  ToProto(view, described.add_partitions());
  admission.Hide(v1::DescribePartitionsRequest::descriptor(), &described);
  if (described.partitions().empty()) return "";
  return described.partitions(0).holding_transaction().transactional_id();
}

}  // namespace

/// The holder is looked up as soon as it holds the cursor back: at the deadline no time is left.
bool CursorLookup::IsNeeded(const Cursor& cursor) {
  return cursor.start_at || NeedsEnds(cursor) || (cursor.IsHeldBack() && !KnowsHolder(cursor));
}

void CursorLookup::Run(Cursor* cursor, Callback<Status> done) const {
  if (cursor->start_at) return FindStart(cursor, std::move(done));
  if (NeedsEnds(*cursor)) return FindEnds(cursor, std::move(done));
  FindHolder(cursor, std::move(done));
}

/// By time, the end is asked for first: it is where to start if nothing is so late. Asked for
/// afterwards, it would leave out what came in between.
void CursorLookup::FindStart(Cursor* cursor, Callback<Status> done) const {
  const bool by_time = cursor->start_at >= 0;
  const bool finds_end = by_time && !cursor->end_at_start;
  // A read to the end passes the open transactions, so its time may lie behind them.
  const v1::Isolation isolation =
      by_time && cursor->find_end ? v1::ISOLATION_READ_UNCOMMITTED : request_.isolation();
  forwarding_.ListOffset(
      cursor->where, finds_end ? kLatestOffset : cursor->start_at.value_or(0), isolation, scope_,
      [cursor, finds_end, done = std::move(done)](const Result<ListedOffset>& listed) mutable {
        if (!listed.ok()) return done(listed.error());
        if (finds_end) {
          cursor->end_at_start = listed->offset;
        } else {
          cursor->start_at.reset();
          cursor->next_offset =
              listed->offset < 0 ? cursor->end_at_start.value_or(0) : listed->offset;
        }
        done(Status());
      });
}

void CursorLookup::FindEnds(Cursor* cursor, Callback<Status> done) const {
  const auto answer = std::make_shared<Callback<Status>>(std::move(done));
  forwarding_.ListEnds({cursor->where}, scope_,
                       [cursor, isolation = request_.isolation(), answer](
                           const TopicPartition&, const Result<PartitionEnds>& ends) {
                         Callback<Status> finish = std::move(*answer);
                         if (!ends.ok()) return finish(ends.error());
                         const int64_t end = ends->latest.offset;
                         cursor->NoteEnds({.batches = {},
                                           .high_watermark = end,
                                           .log_start_offset = ends->earliest.offset,
                                           .last_stable_offset = ends->latest.last_stable_offset},
                                          isolation);
                         if (std::exchange(cursor->find_end, false)) {
                           cursor->end_offset = std::min(end, cursor->end_offset.value_or(end));
                         }
                         finish(Status());
                       });
}

/// The id only serves an error's message, so the call goes on without it if no leader answers.
void CursorLookup::FindHolder(Cursor* cursor, Callback<Status> done) const {
  const auto answer = std::make_shared<Callback<Status>>(std::move(done));
  PartitionViews::Collect(
      forwarding_, {cursor->where}, scope_.WithDeadline(AfterNow(kDefaultDescribeWaitUs)),
      [this, cursor, answer](size_t, const TopicPartition&,
                             const std::optional<PartitionView>& view) {
        Callback<Status> finish = std::move(*answer);
        const bool is_same = view && !view->holding.empty() &&
                             view->holding.front().last_stable_offset == cursor->last_stable_offset;
        cursor->holder = {.transactional_id = is_same ? VisibleHolderId(*view, admission_) : "",
                          .last_stable_offset = cursor->last_stable_offset};
        finish(Status());
      });
}

Error HeldBackError(const Cursor& cursor) {
  const std::string id = cursor.holder.value_or(HoldingTransaction()).transactional_id;
  return {ErrorCode::kTimeout,
          (id.empty() ? "An open transaction" : "The open transaction of \"" + id + "\"") +
              " holds back partition " + std::to_string(cursor.where.partition) + " of topic \"" +
              cursor.where.topic + "\" at offset " + std::to_string(cursor.last_stable_offset) +
              ": read on with a later deadline, or end it with `jangada transaction abort`."};
}

}  // namespace jangada::server::grpc_api
