// What a mirroring process asks of a partition, and its answer: see ImportRequest in mirror.proto.
// Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "server/cluster/mirror_state.h"
#include "server/cluster/partition_view.h"
#include "server/partition/mirror/log_state.h"
#include "storage/record_batch/imported.h"

namespace jangada::server {

struct SourceReport {
  int64_t source_end_offset = 0;
  std::optional<int64_t> complete_ago_ms = {};
  bool has_gaps = false;
  std::string stop_reason = {};
  std::optional<int64_t> offsets_ago_ms = {};
};

struct ImportRequest {
  TopicPartition where;
  Uuid topic_id = {};
  int64_t expected_end = -1;
  /// They ascend without overlapping, from `expected_end` to `end_offset` at most.
  std::vector<storage::ImportedBatch> batches = {};
  int64_t end_offset = -1;
  int64_t start_offset = -1;
  std::optional<SourceReport> report = {};
  int64_t verified_end = 0;
  int64_t kept_end = 0;
  std::optional<Divergence> divergence = {};
};

struct ImportResult {
  bool accepted = false;
  MirrorView state = {};
};

}  // namespace jangada::server
