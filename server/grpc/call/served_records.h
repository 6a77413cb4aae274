// ServedRecords: the records of one Fetch or Consume response, as Protobuf would write them. Large
// batches are not copied: gRPC sends them from the buffers that the store has filled and checked.
// Not synchronised; any thread.
#pragma once

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/slice.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/grpc/call/convert.h"
#include "server/partition/requests.h"

namespace jangada::server::grpc_api {

class ServedRecords {
 public:
  /// A smaller batch is copied, which costs less than a slice of its own.
  static constexpr size_t kMinSharedBatchBytes = 4 << 10;
  /// However little a fetch asks for, its batches may lie in a block of the bucket's cache.
  static constexpr size_t kLeastBufferBytes = 1 << 20;

  struct Fields {
    std::vector<grpc::Slice> slices;
    size_t wire_bytes = 0;
    size_t held_bytes = 0;  // the memory that the slices keep, for the answers' budget
  };

  /// `field`: the number of the response's repeated field. `stored_bytes`: of what was fetched.
  ServedRecords(int field, size_t stored_bytes) : field_(field), stored_bytes_(stored_bytes) {}

  // REQUIRES: only one of these two is used.
  /// REQUIRES: EndOffsetOf has accepted it.
  void AddBatch(const FetchedBatch& batch) { batches_.push_back(batch); }
  /// See AppendRecords.
  Result<Appended> AddPlain(const FetchedBatch& batch, int64_t from, int64_t to, size_t max_bytes,
                            size_t max_record_bytes);

  bool empty() const { return batches_.empty() && copied_.empty(); }

  /// A shared batch keeps all that its fetch has read, also what was then left out, for as long as
  /// the client does not read. So batches are shared only if they are at least half of what that
  /// can be, and all of it counts as held. `max_fetched_bytes`: what the fetch asked for, at most.
  Fields Finish(size_t max_fetched_bytes) &&;

 private:
  const int field_;
  const size_t stored_bytes_;
  std::vector<FetchedBatch> batches_;
  std::string copied_;
};

/// Fields that stand before or behind the records.
grpc::Slice SliceOf(const google::protobuf::MessageLite& fields);

}  // namespace jangada::server::grpc_api
