#include "client/cli/input/record_source.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "client/cli/input/retention.h"
#include "client/cli/parser/values.h"
#include "client/producer/batch_fit.h"
#include "client/producer/intake.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client {
namespace {

/// Nodes describe only the settings that a topic has set. This default is Kafka's, and fixed.
constexpr int64_t kDefaultMaxMessageBytes = 1'048'588;
/// A request of 16 MiB has room for so much beside its names and numbers.
constexpr size_t kLargestBatchBytes = (16 << 20) - (4 << 10);

std::string SettingOf(const TopicView& topic, const std::string& key) {
  const auto found = topic.configs.find(key);
  return found == topic.configs.end() ? "" : found->second;
}

bool TakesKeysFromLines(const ProduceOptions& options) {
  return !options.key_separator.empty() || options.key_field > 0;
}

/// A record that the topic would refuse is found before any later one is sent.
Status CheckFits(const Record& record, size_t max_batch_bytes) {
  if (storage::kBatchHeaderSize + Intake::ChargeFor(record) <= max_batch_bytes) return {};
  if (BatchWithin(max_batch_bytes, {&record, 1})) return {};
  return Error{ErrorCode::kRecordTooLarge,
               "the record does not fit a batch of " +
                   Counted(static_cast<int64_t>(max_batch_bytes), "byte") + ", even compressed; " +
                   (max_batch_bytes < kLargestBatchBytes ? "raise the topic's max.message.bytes"
                                                         : "split it")};
}

}  // namespace

size_t MaxBatchBytes(const TopicView& topic) {
  if (topic.configs_hidden) return kLargestBatchBytes;
  const int64_t limit = ParseInteger(Trimmed(SettingOf(topic, "max.message.bytes")))
                            .value_or(kDefaultMaxMessageBytes);
  return std::min(static_cast<size_t>(limit), kLargestBatchBytes);
}

RecordSource::RecordSource(const ProduceOptions& options, const TopicView& topic,
                           std::vector<RecordHeader> headers, int fd, const StopSignal& stop)
    : options_(options),
      topic_(topic),
      headers_(std::move(headers)),
      max_batch_bytes_(MaxBatchBytes(topic)),
      lines_(fd, stop, options.raw ? LineSource::Form::kRaw : LineSource::Form::kText) {}

Result<std::optional<std::string>> RecordSource::NextLine() {
  const auto index = static_cast<size_t>(line_number_++);
  if (options_.values.empty()) {
    Result<std::optional<std::string>> line = NextLineOfFile();
    const bool too_long = !line.ok() && line.error().code == ErrorCode::kRecordTooLarge;
    if (too_long) return AtThisLine(line.error());
    return line;
  }
  if (index >= options_.values.size()) return std::optional<std::string>();
  return std::optional(options_.values[index]);
}

/// Where lines have keys, an empty last line is what an editor has left, and no record.
Result<std::optional<std::string>> RecordSource::NextLineOfFile() {
  Result<std::optional<std::string>> line = line_ahead_ ? *std::move(line_ahead_) : lines_.Next();
  line_ahead_.reset();
  if (!TakesKeysFromLines(options_) || !line.ok() || *line != "") return line;
  const auto& next = line_ahead_.emplace(lines_.Next());
  return next.ok() && !*next ? next : line;
}

Result<std::optional<PlacedRecord>> RecordSource::Next() {
  std::optional<std::string> line;
  do {
    TRY_ASSIGN(line, NextLine());
    if (!line) return std::optional<PlacedRecord>();
  } while (options_.json && line->find_first_not_of(" \t\r") == line->npos);
  Result<PlacedRecord> placed = FromLine(*std::move(line));
  if (!placed.ok()) return AtThisLine(placed.error());
  return std::optional(*std::move(placed));
}

Error RecordSource::AtThisLine(const Error& error) const {
  return {error.code, "line " + std::to_string(line_number_) + ": " + error.message};
}

Result<PlacedRecord> RecordSource::FromLine(std::string line) {
  Result<PlacedRecord> placed =
      options_.json ? FromJson(line) : PlacedRecord{RecordOfLine(std::move(line), options_)};
  if (!placed.ok()) return placed;
  if (TakesKeysFromLines(options_) && !placed->record.key && ++keyless_lines_ == 1) {
    first_keyless_line_ = line_number_;
  }
  if (options_.partition >= 0) placed->partition = options_.partition;
  placed->record.headers.insert(placed->record.headers.end(), headers_.begin(), headers_.end());
  TRY(CheckFits(placed->record, max_batch_bytes_));
  return placed;
}

Result<PlacedRecord> RecordSource::FromJson(const std::string& line) {
  TRY_ASSIGN(PlacedRecord placed, ParseJsonRecord(line));
  if (options_.repartition || options_.partition >= 0) placed.partition.reset();
  if (placed.partition && static_cast<size_t>(*placed.partition) >= topic_.partitions.size()) {
    return Error{
        ErrorCode::kNotFound,
        "topic '" + options_.topic + "' has no partition " + std::to_string(*placed.partition) +
            "; give it as many as the source has, or place records by key with --repartition"};
  }
  const int64_t time_ms = placed.record.timestamp_ms;
  if (time_ms > 0) oldest_ms_ = std::min(oldest_ms_.value_or(time_ms), time_ms);
  return placed;
}

std::vector<std::string> RecordSource::Warnings() const {
  std::vector<std::string> warnings;
  if (keyless_lines_ > 0) {
    const std::string missing = options_.key_field > 0
                                    ? "word " + std::to_string(options_.key_field)
                                    : "the separator '" + Printable(options_.key_separator) + "'";
    warnings.push_back("produced " + Counted(keyless_lines_, "record") +
                       " without a key, from lines that lack " + missing + "; the first is line " +
                       std::to_string(first_keyless_line_));
  }
  if (std::string warning = TimestampWarning(); !warning.empty())
    warnings.push_back(std::move(warning));
  return warnings;
}

std::string RecordSource::TimestampWarning() const {
  if (!oldest_ms_ || topic_.configs_hidden) return "";
  if (SettingOf(topic_, "message.timestamp.type") == "LogAppendTime") {
    return "topic '" + options_.topic +
           "' has replaced the records' timestamps; only a topic with "
           "message.timestamp.type=CreateTime keeps them";
  }
  const int64_t retention_ms = RetentionOf(topic_.configs).ms;
  if (retention_ms < 0) return "";
  if (WallNowUs() / 1000 - *oldest_ms_ <= retention_ms) return "";
  return "the records go back to " + TimeText(*oldest_ms_) + ", but topic '" + options_.topic +
         "' deletes those older than " + DurationText(retention_ms) +
         "; to keep all, produce them into a topic with a longer retention.ms";
}

}  // namespace jangada::client
