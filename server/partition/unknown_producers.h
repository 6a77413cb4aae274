// UnknownProducers: producers of which the log knows nothing, though they number their batches from
// where they are: their topic was deleted and made again under them, or they were forgotten. Kafka
// takes whatever such a producer sends. Here the batch may have overtaken the one before it, and
// were it taken, that one would come too late for good. So it is refused, as if nobody led, until
// whatever is before it must have come.
//
// A ready leader's own memory; on its shard.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/result.h"
#include "server/partition/producers.h"

namespace jangada::server {

class UnknownProducers {
 public:
  /// A batch that comes so often, and nothing before it, is the first.
  static constexpr int kTries = 3;
  /// Where nothing explains why a producer is unknown, it is most likely new, and its first batch
  /// went to another node. Tries can be quick, so that batch gets this much time as well.
  static constexpr int64_t kUnexplainedUs = 5'000'000;
  /// What a client sent to the leader before this one it sends again within so long: then it gives
  /// up waiting for the answer. (30 s in Java's client and in librdkafka.)
  static constexpr int64_t kElsewhereUs = 35'000'000;
  /// Who does not send such a batch again for so long has given it up, or became known.
  static constexpr int64_t kLapsesUs = 60'000'000;

  /// This replica begins to lead. `first`: no former leader can still hold batches.
  void Begin(int64_t now_us, bool first) {
    tried_.clear();
    nothing_elsewhere_us_ = first ? now_us : now_us + kElsewhereUs;
  }

  /// Whether `batch` may be the first of its producer. kUnavailable: it must come again.
  /// `explained`: the topic was recreated, or the log may have forgotten producers. Then no time is
  /// asked for, because some clients give up after three retries.
  Status Admit(const ProducerBatch& batch, int64_t now_us, bool explained);
  bool AwaitsFormerLeaders(int64_t now_us) const { return now_us < nothing_elsewhere_us_; }

  /// The tries of this batch's producer no longer count.
  void Forget(const ProducerBatch& batch) { tried_.erase({batch.producer_id, batch.epoch}); }
  void DropLapsed(int64_t now_us);
  size_t size() const { return tried_.size(); }
  size_t bytes() const { return size() * kEntryBytes; }

 private:
  struct Tried {
    int32_t sequence = 0;  // the lowest that came
    int times = 0;
    int64_t first_us = 0;  // when it came first
    int64_t last_us = 0;
  };
  /// Beyond, all of them begin anew.
  static constexpr size_t kMost = 10'000;
  static constexpr size_t kEntryBytes = 80;  // a node of tried_

  std::map<std::pair<int64_t, int16_t>, Tried> tried_;  // by producer id and epoch
  int64_t nothing_elsewhere_us_ = 0;
};

}  // namespace jangada::server
