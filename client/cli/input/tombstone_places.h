// TombstonePlaces: the partitions that a tombstone of `jangada produce` must reach in a compacted
// topic. Another partitioner, or the topic's growth, may have put its key anywhere, so the first
// tombstone has the topic read. Later ones have only what is new read. Its user's thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "client/cli/commands/produce_command.h"
#include "client/cli/input/json_records.h"
#include "client/cli/input/key_index.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {

class TombstonePlaces {
 public:
  /// All outlive it.
  TombstonePlaces(const Context& context, const ProduceOptions& options, const TopicView& topic,
                  const StopSignal& stop);

  /// To be called for each record of the input, in order. Empty: the record is sent as it is.
  /// `arrival` is the same for records that have arrived together, and they share one read.
  Result<std::set<int32_t>> PlacesOf(const PlacedRecord& placed, int64_t arrival);

 private:
  Status ReadNewRecords();

  const Context& context_;
  const TopicView& topic_;
  const StopSignal& stop_;
  const Partitioner partitioner_;
  const bool is_needed_;
  KeyIndex index_;
  std::map<int32_t, int64_t> read_until_;  // by partition
  int64_t read_for_arrival_ = -1;
};

}  // namespace jangada::client
