// Checks one partition of an Import, and makes the broker's request of it. That reads every record,
// so it belongs on the workers. Pure; any thread.
#pragma once

#include "base/result.h"
#include "jangada/v1/mirror.pb.h"
#include "server/partition/mirror/requests.h"

namespace jangada::server::grpc_api {

/// kInvalidArgument, and the errors of storage::ImportBatch with the batch's offset.
Result<ImportRequest> ImportFrom(const v1::ImportRequest::Partition& asked);

}  // namespace jangada::server::grpc_api
