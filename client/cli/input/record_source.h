// RecordSource: the records of `jangada produce`, from --value or the lines of a file, as text or
// as JSON, each with the partition that it is to go to. Its user's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/commands/produce_command.h"
#include "client/cli/input/json_records.h"
#include "client/cli/input/line_source.h"
#include "client/cli/input/tombstone_places.h"

namespace jangada::client {

/// The largest batch that the topic takes through the gRPC API, as far as its settings are visible.
size_t MaxBatchBytes(const TopicView& topic);

class RecordSource {
 public:
  /// The references outlive it. `headers` are added to every record.
  RecordSource(const Context& context, const ProduceOptions& options, const TopicView& topic,
               std::vector<RecordHeader> headers, int fd, const StopSignal& stop);

  /// nullopt at the end, or when a stop was asked for. The error of a line that is wrong, or too
  /// large or too old for the topic, names it. A tombstone may come once for each of several
  /// partitions.
  Result<std::optional<PlacedRecord>> Next();

  /// Of the last record, counted from 1.
  int64_t line_number() const { return line_number_; }
  /// The lines that --skip-expired has left out.
  int64_t skipped() const { return skipped_; }
  /// Says on stderr what the user may not expect of the records that were read.
  void PrintWarnings() const;

 private:
  Result<std::optional<PlacedRecord>> NextOfInput();
  bool IsExpired(const Record& record) const;
  Error Expired(const Record& record) const;
  Status CheckAgainstHiddenRetention(const Record& record) const;
  Result<std::optional<std::string>> NextLine();
  Result<std::optional<std::string>> NextLineOfFile();
  Result<PlacedRecord> FromLine(std::string line);
  Result<PlacedRecord> FromJson(const std::string& line);
  Error AtThisLine(const Error& error) const;

  const ProduceOptions& options_;
  const TopicView& topic_;
  const std::vector<RecordHeader> headers_;
  const size_t max_batch_bytes_;
  const int64_t retention_ms_;  // of the records' own timestamps; -1: no limit is known
  const bool assume_yes_;       // old records are sent even if the topic's retention is hidden
  LineSource lines_;
  TombstonePlaces tombstones_;
  std::vector<PlacedRecord> copies_;  // of the last line's tombstone
  std::optional<Result<std::optional<std::string>>>
      line_ahead_;  // read to see if another is the last
  int64_t line_number_ = 0;
  int64_t skipped_ = 0;
  int64_t keyless_lines_ = 0;  // that should have held a key
  int64_t first_keyless_line_ = 0;
  bool has_timestamps_ = false;
};

}  // namespace jangada::client
