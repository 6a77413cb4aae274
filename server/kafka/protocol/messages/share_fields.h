// What ShareFetch and ShareAcknowledge share: a member's acknowledgements, by topic and partition.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct ShareTopic {
  struct Batch {
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    std::vector<int8_t> types;  // one for all offsets, or one for each
    static void Fields(auto& m, auto& v) { v(m.first_offset), v(m.last_offset), v(m.types); }
  };
  struct Partition {
    int32_t index = 0;
    std::vector<Batch> acknowledgements;
    static void Fields(auto& m, auto& v) { v(m.index), v(m.acknowledgements); }
  };

  Uuid id;
  std::vector<Partition> partitions;
  static void Fields(auto& m, auto& v) { v(m.id), v(m.partitions); }
};

/// The epochs of a share session that open and close it.
inline constexpr int32_t kOpeningShareEpoch = 0;
inline constexpr int32_t kClosingShareEpoch = -1;

}  // namespace jangada::server::kafka
