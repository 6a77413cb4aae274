#include "server/grpc/groups/group_lag.h"

#include <algorithm>
#include <utility>

#include "server/grpc/call/convert.h"
#include "server/grpc/call/status_map.h"

namespace jangada::server::grpc_api {
namespace {

class LagQuestion : public std::enable_shared_from_this<LagQuestion> {
 public:
  LagQuestion(ServiceContext& shared, const CallScope& scope,
              v1::DescribeGroupResponse::Partition* partition, Callback<> done)
      : shared_(shared),
        scope_(scope),
        partition_(partition),
        where_{partition->topic(), partition->partition()},
        done_(std::move(done)) {}

  void AskStart() {
    partition_->set_lag_records(-1);
    partition_->set_lag_ms(-1);
    shared_.forwarding.ListOffset(where_, kEarliestOffset, scope_,
                                  [self = shared_from_this()](const Result<ListedOffset>& start) {
                                    if (!start.ok()) return self->Fail(start.error());
                                    self->partition_->set_log_start_offset(start->offset);
                                    self->AskEnd();
                                  });
  }

 private:
  void AskEnd() {
    shared_.forwarding.ListOffset(where_, kLatestOffset, scope_,
                                  [self = shared_from_this()](const Result<ListedOffset>& end) {
                                    if (!end.ok()) return self->Fail(end.error());
                                    self->partition_->set_log_end_offset(end->offset);
                                    self->Count();
                                  });
  }

  void Count() {
    if (partition_->committed_offset() < 0) return done_();
    const int64_t next = std::max(partition_->committed_offset(), partition_->log_start_offset());
    partition_->set_lag_records(std::max<int64_t>(partition_->log_end_offset() - next, 0));
    if (partition_->lag_records() == 0) {
      partition_->set_lag_ms(0);
      return done_();
    }
    // One batch is enough: it holds the first record that was not read yet.
    shared_.forwarding.Fetch({.where = where_, .offset = next, .max_bytes = 1, .min_bytes = 0},
                             scope_,
                             [self = shared_from_this(), next](const Result<FetchResult>& fetched) {
                               if (fetched.ok()) self->Date(*fetched, next);
                               self->done_();
                             });
  }

  void Date(const FetchResult& fetched, int64_t offset) {
    if (fetched.batches.empty()) return;
    google::protobuf::RepeatedPtrField<v1::Record> records;
    const auto appended =
        AppendRecords(fetched.batches.front(), offset, offset + 1, kPlainResponseBytes, &records);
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
};

}  // namespace

void FillLag(ServiceContext& shared, const CallScope& scope,
             v1::DescribeGroupResponse::Partition* partition, Callback<> done) {
  std::make_shared<LagQuestion>(shared, scope, partition, std::move(done))->AskStart();
}

}  // namespace jangada::server::grpc_api
