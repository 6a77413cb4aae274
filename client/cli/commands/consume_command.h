// jangada consume: its options, and the loop that reads and prints. The command itself is in the
// table.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "client/cli/stop_signal.h"
#include "jangada/record.h"

namespace jangada::client {

inline constexpr const char* kReadCommitted = "read-committed";

struct ConsumeOptions {
  std::vector<std::string> topics;
  std::string group;  // empty: none
  std::string queue;  // empty: none
  bool incremental = false;
  std::string from;                 // empty: the beginning
  std::string until;                // empty: the end, as it is at the start
  std::vector<int32_t> partitions;  // none: all
  std::vector<std::string> keys;    // none: all records
  int64_t count = 0;                // 0: no limit
  bool follow = false;
  std::string format;     // empty: %v\n
  std::string isolation;  // empty: kReadCommitted
  bool latest = false;
  std::string max_memory = "512MiB";  // with `latest`
};

Isolation IsolationOf(const ConsumeOptions& options);

Status ConsumeCommand(const Context& context, ConsumeOptions options);

/// The error says that one of several topics was deleted.
bool OutlastsError(const ConsumeOptions& options, const Error& error);
/// Returns the error of a command that was to read it to its end.
Error WarnOfDeletedTopic(const std::string& topic);

/// Where a partition is read from and to.
struct ReadRange {
  /// Without an end: the consumer asks the partition for its beginning or its end.
  static constexpr int64_t kUnresolved = -1;

  int64_t start = 0;
  int64_t end = 0;  // before this offset
};
using ReadRanges = std::map<TopicPartition, ReadRange>;

/// For the message of a read that gives up: names an open transaction that keeps it from the end of
/// one of `ranges`, beginning with "; ". Empty if there is none.
std::string HeldBackText(const Context& context, const ConsumeOptions& options,
                         const ReadRanges& ranges);

/// Reads and prints these ranges; without their ends where a count is given, or --follow. A range
/// whose rest is deleted meanwhile (by retention, or a trim) is through.
/// `from_beginning`: a start that was deleted meanwhile is no error.
Status PrintRanges(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning);

/// As PrintRanges, but hands each record to `take`.
using TakeRecord = std::function<void(const TopicPartition&, const Record&)>;
Status ReadRecords(const Context& context, const ConsumeOptions& options, const ReadRanges& ranges,
                   bool from_beginning, const StopSignal& stop, TakeRecord take);

}  // namespace jangada::client
