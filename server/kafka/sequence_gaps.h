// SequenceGaps: what idempotent producers are told of a batch whose predecessor is not in the log.
// That one may be on its way: it was refused a moment before the partition's leader was ready, or
// waits at the leader before, and its client sends it again. Told of the gap (as Kafka does),
// librdkafka takes a new epoch and numbers everything anew, also what may have been written in
// other partitions, which then stands there twice. So the batch is refused as if this node did not
// lead: it was surely not written, and its client sends both again, in order. Only a gap that stays
// is told. (Who was forgotten is told so at once: after another refusal librdkafka would take that
// for fatal.) Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "server/broker/broker.h"
#include "server/kafka/protocol/errors.h"

namespace jangada::server::kafka {

class SequenceGaps {
 public:
  /// What a batch says of its producer. producer_id -1: nothing.
  struct Batch {
    int64_t producer_id = -1;
    int16_t epoch = -1;
    int32_t sequence = -1;
  };

  /// The code to answer for `batch`, whose append to this partition ended with `code`.
  Code CodeFor(const std::string& topic, int32_t partition, const Batch& batch, Code code,
               int64_t now_us);

 private:
  struct Gap {
    int16_t epoch = -1;
    int32_t sequence = -1;  // of the batch that came last
    int in_a_row = 0;       // how often that one came, and nothing else
    int hidden = 0;         // how often the gap was not told
  };

  // With mutex_ held.
  void Close(const std::pair<int64_t, TopicPartition>& key, int64_t now_us);
  bool Hides(const std::pair<int64_t, TopicPartition>& key, const Batch& batch, int64_t now_us);

  std::mutex mutex_;
  std::map<std::pair<int64_t, TopicPartition>, Gap> gaps_;  // guarded by mutex_
  int64_t last_gap_us_ = 0;                                 // guarded by mutex_
  std::atomic<bool> any_ = false;  // in gaps_: mostly none, and then nobody takes the mutex
};

}  // namespace jangada::server::kafka
