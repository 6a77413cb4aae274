#include "client/cli/input/record_source.h"

#include <algorithm>
#include <iostream>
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

/// Of a topic whose settings are hidden.
constexpr int64_t kShortestAssumedRetentionMs = 60'000;

std::string SettingOf(const TopicView& topic, const std::string& key) {
  const auto found = topic.configs.find(key);
  return found == topic.configs.end() ? "" : found->second;
}

bool ReplacesTimestamps(const TopicView& topic) {
  return Trimmed(SettingOf(topic, "message.timestamp.type")) == "LogAppendTime";
}

int64_t RetentionOfTimestampsMs(const TopicView& topic) {
  return ReplacesTimestamps(topic) ? -1 : RetentionInEffect(topic).value_or(Retention()).ms;
}

bool IsOlderThan(int64_t timestamp_ms, int64_t age_ms) {
  return (WallNowUs() / 1000) - timestamp_ms > age_ms;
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

RecordSource::RecordSource(const Context& context, const ProduceOptions& options,
                           const TopicView& topic, std::vector<RecordHeader> headers, int fd,
                           const StopSignal& stop)
    : options_(options),
      topic_(topic),
      headers_(std::move(headers)),
      max_batch_bytes_(MaxBatchBytes(topic)),
      retention_ms_(RetentionOfTimestampsMs(topic)),
      assume_yes_(context.assume_yes),
      lines_(fd, stop, options.raw ? LineSource::Form::kRaw : LineSource::Form::kText),
      tombstones_(context, options, topic, stop) {}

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
  if (copies_.empty()) {
    Result<std::optional<PlacedRecord>> next = NextOfInput();
    if (!next.ok() || !*next) return next;
    const Result<std::set<int32_t>> places = tombstones_.PlacesOf(**next, lines_.reads());
    if (!places.ok()) return AtThisLine(places.error());
    if (places->empty()) return next;
    for (const int32_t partition : *places) copies_.push_back({(*next)->record, partition});
  }
  PlacedRecord copy = std::move(copies_.back());
  copies_.pop_back();
  return std::optional(std::move(copy));
}

Result<std::optional<PlacedRecord>> RecordSource::NextOfInput() {
  for (;;) {
    TRY_ASSIGN(std::optional<std::string> line, NextLine());
    if (!line) return std::optional<PlacedRecord>();
    if (options_.json && line->find_first_not_of(" \t\r") == line->npos) continue;
    Result<PlacedRecord> placed = FromLine(*std::move(line));
    if (!placed.ok()) return AtThisLine(placed.error());
    if (!IsExpired(placed->record)) return std::optional(*std::move(placed));
    if (!options_.skip_expired) return AtThisLine(Expired(placed->record));
    ++skipped_;
  }
}

bool RecordSource::IsExpired(const Record& record) const {
  return record.timestamp_ms > 0 && retention_ms_ >= 0 &&
         IsOlderThan(record.timestamp_ms, retention_ms_);
}

Error RecordSource::Expired(const Record& record) const {
  return {ErrorCode::kFailedPrecondition,
          "the record is from " + TimeText(record.timestamp_ms) + ", but topic '" + options_.topic +
              "' deletes those older than " + DurationText(retention_ms_) +
              "; raise its retention, as with `jangada topic alter " + options_.topic +
              " --set retention.ms=-1`, or leave such lines out with --skip-expired"};
}

Status RecordSource::CheckAgainstHiddenRetention(const Record& record) const {
  if (!topic_.configs_hidden || assume_yes_ || record.timestamp_ms <= 0 ||
      !IsOlderThan(record.timestamp_ms, kShortestAssumedRetentionMs)) {
    return {};
  }
  return Error{ErrorCode::kFailedPrecondition,
               "the record is from " + TimeText(record.timestamp_ms) + ", and topic '" +
                   options_.topic +
                   "' may delete it at once; to check its retention, this command needs the right "
                   "describe-configs on it, or give --yes if you know that it reaches back so far"};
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
  has_timestamps_ |= placed.record.timestamp_ms > 0;
  TRY(CheckAgainstHiddenRetention(placed.record));
  return placed;
}

void RecordSource::PrintWarnings() const {
  const auto warn = [](const std::string& text) {
    std::cerr << "jangada: warning: " << text << "\n";
  };
  if (keyless_lines_ > 0) {
    const std::string missing = options_.key_field > 0
                                    ? "word " + std::to_string(options_.key_field)
                                    : "the separator '" + Printable(options_.key_separator) + "'";
    warn("produced " + Counted(keyless_lines_, "record") + " without a key, from lines that lack " +
         missing + "; the first is line " + std::to_string(first_keyless_line_));
  }
  if (skipped_ > 0) {
    warn("skipped " + Counted(skipped_, "record") + " older than the " +
         DurationText(retention_ms_) + " that topic '" + options_.topic + "' keeps");
  }
  if (has_timestamps_ && ReplacesTimestamps(topic_)) {
    warn("topic '" + options_.topic +
         "' has replaced the records' timestamps; only a topic with "
         "message.timestamp.type=CreateTime keeps them");
  }
}

}  // namespace jangada::client
