// CommitLedger: the pending commits of many logs, and the rules by which a restore keeps or drops
// each. A commit is dropped if
//
// 1. its coordinator's entry is missing, or a participant's entry or marker is;
// 2. an earlier commit of its transactional id is dropped;
// 3. an earlier commit of an offset for the same group and partition is dropped; or
// 4. it commits an offset beyond its input's end, stable offset or first dropped record.
//
// A program that reads committed records depends only on earlier commits, so drops spread only
// forwards. Plans and the watermark use the same rules: what they once keep, they always keep.
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.h"
#include "server/backup/commits/commit_messages.h"

namespace jangada::server::backup {

/// What the bucket holds of a log. By default nothing.
struct LogEnd {
  int64_t end_offset = 0;
  int64_t stable_offset = 0;  // the ledger has each pending commit that begins below it
  int64_t complete_ms = 0;

  /// Of a partition of __consumer_offsets: the tail that has a commit also has its offsets.
  static LogEnd OfOffsets() { return {.end_offset = std::numeric_limits<int64_t>::max()}; }
};
/// nullopt: the log is exempt from the rules, since it is purged or is not to be restored whole.
using LogEnds = std::function<std::optional<LogEnd>(GroupId)>;

struct CommitFate {
  int64_t date_ms = 0;  // its coordinator's, if that is known
  bool is_dropped = false;
};
using CommitFates = std::map<CommitStamp, CommitFate>;

class CommitLedger {
 public:
  using Commit = CommitsMessage::Commit;
  /// In the order of the log. After a recovery two commits may have one serial number.
  using Log = std::map<std::pair<uint64_t, CommitStamp>, Commit>;

  /// Commits that the watermark has passed are left out. Those of several leaders may overlap;
  /// a commit then has the earliest of its dates.
  void Add(const CommitsMessage& commits, const CommitWatermark& watermark);
  /// REQUIRES: of each log it has all pending commits up to the last that it has.
  CommitFates Judge(const LogEnds& ends) const;

  const std::map<GroupId, Log>& logs() const { return logs_; }

 private:
  std::map<GroupId, Log> logs_;
};

}  // namespace jangada::server::backup
