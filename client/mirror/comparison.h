// Compares the committed records of one partition at the source and in the copy. It holds one batch
// of each side, and of a compacted topic also some 64 bytes for each key that only one side has
// compacted so far. Blocks in its readers; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "client/mirror/source/committed.h"

namespace jangada::client::mirror {

struct ComparedLog {
  /// From that offset on. A piece that does not get on is an error.
  std::function<Result<CommittedPiece>(int64_t offset)> read;
  /// Where its committed records end now.
  std::function<Result<int64_t>()> end;
};

struct ComparedRange {
  int64_t from = 0;
  int64_t to = 0;
  /// Then the last value of each key counts, since the two sides compact at different times.
  bool is_compacted = false;
};

struct Comparison {
  int64_t records = 0;            // that both have
  int64_t first_difference = -1;  // an offset; -1: there is none
  std::string difference = {};
  /// No compaction and no damage here explains it: the source has lost records that the copy has.
  bool has_diverged = false;
};

Result<Comparison> CompareLogs(const ComparedLog& source, const ComparedLog& copy,
                               const ComparedRange& range);

}  // namespace jangada::client::mirror
