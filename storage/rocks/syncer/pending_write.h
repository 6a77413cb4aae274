// What waits for the log syncer: a write of one group, or a task. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

#include "storage/log_store.h"
#include "storage/segments/frame_writer.h"

namespace jangada::storage {

struct PendingWrite {
  GroupWrite write;
  Executor* reply_to;
  Callback<Status> done;
  size_t bytes;        // of its records
  bool taken = false;  // by this round
  Placement placement{};
  std::optional<uint64_t> moved_at_revision = {};  // see LogSyncer::Move

  /// Of its records, those that are in no frame yet.
  size_t unplaced_bytes() const { return bytes - placement.bytes(); }
};

using PendingItem = std::variant<PendingWrite, Callback<>>;

}  // namespace jangada::storage
