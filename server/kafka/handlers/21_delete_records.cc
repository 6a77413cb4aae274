// DeleteRecords, key 21, v0 to v2, at the leader of each partition. -1 means the high watermark.
// The answer is the new log start offset; POLICY_VIOLATION for a topic that is only compacted.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "server/kafka/handlers/each_partition.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

/// Four rounds of the backup. The rest of a client's time-out is left for the deletion.
int64_t BackupWaitUs(const DeleteRecordsRequest& request) {
  constexpr int64_t kLongestMs = 20'000;
  return std::clamp<int64_t>(int64_t{request.timeout_ms} * 2 / 3, 0, kLongestMs) * 1000;
}

}  // namespace

void HandleDeleteRecords(Call<DeleteRecordsRequest> call) {
  AnswerEachPartition<DeleteRecordsResponse>(
      std::move(call), [](const Call<DeleteRecordsRequest>& call, const TopicPartition& where,
                          const DeleteRecordsRequest::Partition& asked,
                          DeleteRecordsResponse::Partition* answer, Callback<> done) {
        call.broker().DeleteConsumedRecords(
            where, asked.offset, BackupWaitUs(call.request),
            [answer, done = std::move(done)](const Result<int64_t>& log_start) mutable {
              if (log_start.ok()) {
                answer->low_watermark = *log_start;
              } else if (log_start.error().code == ErrorCode::kFailedPrecondition) {
                answer->error_code = Code::kPolicyViolation;
              } else {
                answer->error_code = CodeOf(log_start.error().code);
              }
              done();
            });
      });
}

}  // namespace jangada::server::kafka
