// What the Kafka API counts, as plain values at one moment. Counters begin with the process and
// never go back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/latency_histogram.h"

namespace jangada::server {

/// Requests of one key.
struct KafkaRequestStats {
  std::string request;  // "Produce"
  /// From a request to its answer, of every request that ended.
  LatencyCounts latency;
  uint64_t errors = 0;  // of those: the answer named an error, or the connection was closed
};

struct KafkaStats {
  std::vector<KafkaRequestStats> requests;  // every key that is served, asked or not
  uint64_t unserved = 0;   // requests of another key or version, and what was no request
  uint64_t anonymous = 0;  // requests without a name, where only allow_anonymous admits them
  uint64_t plaintext = 0;  // requests without TLS on a listener in transition mode
  // Of readers that name their rack, once for each partition.
  uint64_t sent_to_followers = 0;
  uint64_t sent_on = 0;  // from this node in their rack, which could not serve them
};

}  // namespace jangada::server
