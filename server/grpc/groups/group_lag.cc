#include "server/grpc/groups/group_lag.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/status_map.h"

namespace jangada::server::grpc_api {
namespace {

/// Fetches for the age of one partition's lag. From the second on, each asks for four times as
/// much.
constexpr int kMaxLagTries = 6;
constexpr size_t kSecondFetchBytes = 4 << 10;

class LagQuestion : public std::enable_shared_from_this<LagQuestion> {
 public:
  LagQuestion(ServiceContext& shared, const CallScope& scope,
              v1::DescribeGroupResponse::Partition* partition, Callback<> done,
              int64_t* last_stable_offset)
      : shared_(shared),
        scope_(scope),
        partition_(partition),
        where_{partition->topic(), partition->partition()},
        done_(std::move(done)),
        told_stable_offset_(last_stable_offset) {}

  void AskStart() {
    partition_->set_lag_records(-1);
    partition_->set_lag_ms(-1);
    shared_.forwarding.ListOffset(
        where_, kEarliestOffset, v1::ISOLATION_READ_UNCOMMITTED, scope_,
        [self = shared_from_this()](const Result<ListedOffset>& start) {
          if (!start.ok()) return self->Fail(start.error());
          self->partition_->set_log_start_offset(start->deleted_records_end_offset);
          self->log_start_offset_ = start->offset;
          self->AskEnd();
        });
  }

 private:
  void AskEnd() {
    shared_.forwarding.ListOffset(where_, kLatestOffset, v1::ISOLATION_READ_UNCOMMITTED, scope_,
                                  [self = shared_from_this()](const Result<ListedOffset>& end) {
                                    if (!end.ok()) return self->Fail(end.error());
                                    self->partition_->set_log_end_offset(end->offset);
                                    self->last_stable_offset_ = end->last_stable_offset;
                                    if (self->told_stable_offset_ != nullptr) {
                                      *self->told_stable_offset_ = end->last_stable_offset;
                                    }
                                    self->Count(end->records_end_offset);
                                  });
  }

  void Count(int64_t records_end_offset) {
    // Markers and aborted records that were deleted behind the last record are not missed, also
    // where the trim did not say so.
    partition_->set_log_start_offset(std::min(partition_->log_start_offset(), records_end_offset));
    if (partition_->committed_offset() < 0) return done_();
    const int64_t next = std::max(partition_->committed_offset(), log_start_offset_);
    partition_->set_lag_records(std::max<int64_t>(records_end_offset - next, 0));
    if (partition_->lag_records() > 0) return AskFirstUnread(next, 0);
    partition_->set_lag_ms(0);
    done_();
  }

  /// The first batch holds that record, unless it is a marker or was aborted. Behind an open
  /// transaction, or very many aborted records, any record must do.
  void AskFirstUnread(int64_t offset, int tries) {
    const bool committed = offset < last_stable_offset_ && tries < kMaxLagTries - 1;
    const size_t max_bytes = tries == 0 ? 1 : kSecondFetchBytes << (2 * (tries - 1));
    shared_.forwarding.Fetch(
        {.where = where_, .offset = offset, .max_bytes = max_bytes, .min_bytes = 0},
        committed ? v1::ISOLATION_READ_COMMITTED : v1::ISOLATION_READ_UNCOMMITTED, scope_,
        [self = shared_from_this(), offset, tries](const Result<FetchResult>& fetched) {
          if (fetched.ok() && !fetched->batches.empty()) {
            // The batch may expand to many megabytes.
            return self->shared_.RunByCost(IsCostlyToServe(std::span(fetched->batches).first(1),
                                                           v1::RECORD_FORMAT_UNSPECIFIED),
                                           self->scope_.turn,
                                           [self, batch = fetched->batches.front(), offset] {
                                             self->Date(batch, offset);
                                             self->done_();
                                           });
          }
          if (fetched.ok() && fetched->next_offset > offset && tries + 1 < kMaxLagTries) {
            return self->AskFirstUnread(fetched->next_offset, tries + 1);
          }
          self->done_();
        });
  }

  void Date(const FetchedBatch& batch, int64_t from) {
    google::protobuf::RepeatedPtrField<v1::Record> records;
    // Only the first record that compaction has left from there on.
    const auto appended = AppendRecords(batch, from, std::numeric_limits<int64_t>::max(),
                                        /*max_bytes=*/0, &records);
    if (!appended.ok() || records.empty()) return;
    partition_->set_lag_ms(
        std::max<int64_t>(shared_.broker.DateMs() - records[0].timestamp_ms(), 0));
  }

  void Fail(const Error& error) {
    *partition_->mutable_error() = DetailOf(error, &where_, shared_.broker);
    done_();
  }

  ServiceContext& shared_;
  const CallScope scope_;
  v1::DescribeGroupResponse::Partition* const partition_;
  const TopicPartition where_;
  Callback<> done_;
  int64_t* const told_stable_offset_;  // may be null
  int64_t log_start_offset_ = 0;
  int64_t last_stable_offset_ = 0;
};

}  // namespace

void FillLag(ServiceContext& shared, const CallScope& scope,
             v1::DescribeGroupResponse::Partition* partition, Callback<> done,
             int64_t* last_stable_offset) {
  std::make_shared<LagQuestion>(shared, scope, partition, std::move(done), last_stable_offset)
      ->AskStart();
}

}  // namespace jangada::server::grpc_api
