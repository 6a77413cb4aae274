#include "client/cli/input/tombstone_places.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "client/cli/commands/consume_ranges.h"
#include "client/cli/commands/producing.h"
#include "client/producer/partitioner.h"

namespace jangada::client {

TombstonePlaces::TombstonePlaces(const Context& context, const ProduceOptions& options,
                                 const TopicView& topic, const StopSignal& stop)
    : context_(context),
      topic_(topic),
      stop_(stop),
      partitioner_(PartitionerByName(options.partitioner)),
      is_needed_((topic.compacted || topic.awaits_compaction) && topic.partitions.size() > 1 &&
                 (options.json || options.null_values) && options.partition < 0 &&
                 !options.repartition) {}

Result<std::set<int32_t>> TombstonePlaces::PlacesOf(const PlacedRecord& placed, int64_t arrival) {
  const std::optional<std::string>& key = placed.record.key;
  if (!is_needed_ || !key) return std::set<int32_t>();
  if (placed.record.value || placed.partition) {
    // The topic may not have this record yet when a later line deletes its key.
    const auto count = static_cast<int32_t>(topic_.partitions.size());
    const auto place =
        placed.partition ? placed.partition : PartitionByKey(partitioner_, key, count);
    if (place) index_.Add(*key, *place);
    return std::set<int32_t>();
  }
  if (std::exchange(read_for_arrival_, arrival) != arrival) {
    const Status read = ReadNewRecords();
    if (!read.ok() && read.error().code == ErrorCode::kPermissionDenied) {
      return Error{ErrorCode::kPermissionDenied,
                   "to find the partitions that hold a tombstone's key, this command needs the "
                   "right to read topic '" +
                       topic_.name + "'; ask for that, or name the partition with --partition"};
    }
    if (!read.ok()) return read.error();
  }
  // A tombstone anywhere else would hide the key's next value from a reader of the whole topic.
  return index_.PartitionsOf(*key);
}

/// The records of open transactions count, since those may yet commit.
Status TombstonePlaces::ReadNewRecords() {
  const ConsumeOptions options{.topics = {topic_.name}, .isolation = "read-uncommitted"};
  TRY_ASSIGN(ReadRanges ranges, WholeRanges(context_, options));
  for (auto& [where, range] : ranges) {
    range.start = std::max(range.start, std::exchange(read_until_[where.partition], range.end));
  }
  return ReadRecords(context_, options, ranges, /*from_beginning=*/true, stop_,
                     [this](const TopicPartition& where, const Record& record) {
                       if (record.key) index_.Add(*record.key, where.partition);
                     });
}

}  // namespace jangada::client
