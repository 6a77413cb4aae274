// OpenTransactions: the transactions that have begun in one log and have no marker there yet, at
// most one for each producer. Part of the replicated state of partitions and of shards of groups:
// a pure function of entries, without a clock. Owned by a shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/cluster/fields.h"
#include "server/partition/transaction_calls.h"

namespace jangada::server {

/// The coordinator has admitted the log to a transaction. It takes no offset.
struct BeginTransaction {
  std::string transactional_id;
  ProducerIdentity producer;
  TransactionNumber number;
  int64_t timeout_ms = 0;
  int64_t start_ms = 0;  // the date, for people

  /// In the place of a beginning that was given up. Its coordinator cannot be asked.
  static BeginTransaction Unnamed(const ProducerIdentity& producer) {
    return {.transactional_id = "", .producer = producer, .number = {}};
  }
  bool is_unnamed() const { return transactional_id.empty(); }
  static void Fields(auto& m, auto& v) {
    v(m.transactional_id), v(m.producer), v(m.number), v(m.timeout_ms), v(m.start_ms);
  }
  friend bool operator==(const BeginTransaction&, const BeginTransaction&) = default;
};

struct OpenTransaction {
  BeginTransaction begun;
  int64_t first_offset = -1;  // -1: it has no records here
  int64_t end_offset = -1;    // after its last record
  static void Fields(auto& m, auto& v) { v(m.begun), v(m.first_offset), v(m.end_offset); }
  friend bool operator==(const OpenTransaction&, const OpenTransaction&) = default;
};

class OpenTransactions {
 public:
  void Begin(const BeginTransaction& begun);
  /// Changes nothing for a producer without an open transaction.
  void NoteRecords(int64_t producer_id, int64_t base_offset, int64_t end_offset);
  /// The transaction that ended, if one was open.
  std::optional<OpenTransaction> End(int64_t producer_id);
  /// The leader knew that none is open below `offset`. One is only if its marker was lost.
  void EndBelow(int64_t offset);

  const OpenTransaction* Find(int64_t producer_id) const;
  /// The one whose first record comes first; nullptr if none has records.
  const OpenTransaction* Oldest() const;
  /// The first offset of that one, else `end_offset`.
  int64_t StableOffset(int64_t end_offset) const;
  const std::map<int64_t, OpenTransaction>& all() const { return open_; }

  void EncodeTo(fields::Writer* out) const;
  /// Makes `in` fail for bytes that EncodeTo did not write.
  void DecodeFrom(fields::Reader* in);

  friend bool operator==(const OpenTransactions&, const OpenTransactions&) = default;

 private:
  // 1. by_first_offset_ names the producer of each transaction that has records, and no other.
  std::map<int64_t, OpenTransaction> open_;  // by producer id
  std::map<int64_t, int64_t> by_first_offset_;
};

}  // namespace jangada::server
