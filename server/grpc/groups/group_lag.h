// Lag: how far consumer groups are behind the ends of what they read. Each partition is asked once,
// however many groups read it, and one that does not answer delays no question to another. Any
// thread.
#pragma once

#include <cstdint>
#include <vector>

#include "base/callback.h"
#include "jangada/v1/group.pb.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// One partition of one group. What it points to outlives the measurement.
struct LagLine {
  v1::DescribeGroupResponse::Partition* partition = nullptr;
  int64_t* last_stable_offset = nullptr;  // may be null
};

/// Fills the offsets of the log and the lags of each line, whose topic, number and committed offset
/// are there. What is not known by the scope's deadline is -1.
///
/// Compaction may remove a group's first unread record, so in a compacted topic its timestamp is
/// fetched again once it has been known for `refetch_after_us`.
void MeasureLags(ServiceContext& shared, const CallScope& scope, const std::vector<LagLine>& lines,
                 int64_t refetch_after_us, Callback<> done);

}  // namespace jangada::server::grpc_api
