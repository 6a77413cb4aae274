// OriginalSearch: finds the stored batches whose sequence numbers a batch repeats, its originals.
// The producer's window names the offsets of the last five. Older ones are searched backwards from
// there, in ranges that double, with a bounded number of reads. Pure: it says what to read and is
// given the entries. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/partition/producers.h"

namespace jangada::server {

/// The answer to a read of the log.
struct LogExcerpt {
  std::vector<raft::Entry> entries;  // empty: the log has no records from that offset on
  int64_t log_start_offset = 0;      // when the read ended
};

class OriginalSearch {
 public:
  /// The search beyond the window ends after this many bytes. A read counts at least as kReadBytes.
  static constexpr size_t kMaxSearchedBytes = 32 << 20;
  static constexpr size_t kReadBytes = 256 << 10;

  struct Read {
    int64_t offset = 0;
    size_t max_bytes = 0;
  };

  /// REQUIRES: `producer` has the batch's epoch, and the batch begins before its next sequence.
  OriginalSearch(const ProducerBatch& batch, const Producers::Producer& producer,
                 int64_t log_start_offset);

  /// nullopt: the search has ended.
  std::optional<Read> NextRead() const;
  /// REQUIRES: `excerpt` answers NextRead().
  void OnRead(const LogExcerpt& excerpt);

  /// In log order.
  std::vector<raft::Entry> Originals() const;
  /// How many records of the batch repeat a sequence number. Any others follow them.
  int32_t repeated_records() const { return repeated_records_; }
  /// The record with the batch's first sequence number has this offset or a lower one.
  int64_t max_first_offset() const { return anchor_.offset - anchor_.index; }
  /// The highest that a read has reported.
  int64_t log_start_offset() const { return log_start_offset_; }

 private:
  /// The first record of a stored batch. An index counts sequence numbers from the repeated batch's
  /// first record, so it is negative before that.
  struct Anchor {
    int64_t offset = 0;
    int64_t index = 0;
  };

  void Examine(const raft::Entry& entry);
  void BeginRange();

  ProducerBatch batch_;
  int32_t repeated_records_ = 0;
  int64_t log_start_offset_ = 0;
  std::vector<int64_t> remembered_;           // offsets from the window that are still to be read
  std::map<int64_t, raft::Entry> originals_;  // by offset

  // The search beyond the window reads the range [begin_, end_) forwards, and is at next_.
  Anchor anchor_;        // of the oldest known batch that ends at index 0 or later
  bool passed_ = false;  // an even older batch was seen, so no earlier range can hold an original
  int64_t begin_ = 0;
  int64_t next_ = 0;
  int64_t end_ = 0;
  int64_t range_length_ = 0;
  size_t searched_bytes_ = 0;
};

}  // namespace jangada::server
