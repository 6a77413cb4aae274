#include "client/mirror/comparison.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/mirror/records.h"

namespace jangada::client::mirror {
namespace {

class RecordCursor {
 public:
  RecordCursor(const ComparedLog& log, int64_t from, int64_t to)
      : log_(log), from_(from), to_(to), next_offset_(from) {}

  /// Null at the end. It stays valid until Pop.
  Result<const Record*> Peek() {
    for (;;) {
      while (place_ < records_.size() && records_[place_].offset < from_) ++place_;
      if (place_ < records_.size())
        return records_[place_].offset < to_ ? &records_[place_] : nullptr;
      if (!batches_.empty()) {
        TRY_ASSIGN(records_, RecordsOf(batches_.front()));
        batches_.pop_front();
        place_ = 0;
        continue;
      }
      if (next_offset_ >= to_) return static_cast<const Record*>(nullptr);
      TRY_ASSIGN(const CommittedPiece piece, log_.read(next_offset_));
      batches_.assign(piece.batches.begin(), piece.batches.end());
      from_ = std::exchange(next_offset_, piece.next_offset);
    }
  }
  void Pop() { ++place_; }

 private:
  const ComparedLog& log_;
  int64_t from_;  // of the piece at hand
  const int64_t to_;
  int64_t next_offset_;
  std::deque<Bytes> batches_;
  std::vector<Record> records_;
  size_t place_ = 0;
};

/// The keys whose last values differ so far.
class UnequalKeys {
 public:
  /// Of one offset; one of the two may be null.
  void Add(const Record* source, const Record* copy) {
    const Record& record = source != nullptr ? *source : *copy;
    if (source != nullptr && copy != nullptr) return Forget(record);
    const auto key = keys_.try_emplace(KeyOf(record)).first;
    (source != nullptr ? key->second.source : key->second.copy) = record.value ? record.offset : -1;
    if (key->second.source < 0 && key->second.copy < 0) keys_.erase(key);
  }
  void Forget(const Record& record) {
    if (!keys_.empty()) keys_.erase(KeyOf(record));
  }
  bool empty() const { return keys_.empty(); }

  void Describe(Comparison& comparison) const {
    for (const auto& [key, last] : keys_) {
      const int64_t offset = std::max(last.source, last.copy);
      if (comparison.first_difference >= 0 && comparison.first_difference < offset) continue;
      comparison.first_difference = offset;
      comparison.difference = offset == last.copy ? "only the copy has this value of its key"
                                                  : "only the source has this value of its key";
    }
  }

 private:
  /// The offset of each side's last value that the other lacks; -1: none, or a tombstone.
  struct LastValues {
    int64_t source = -1;
    int64_t copy = -1;
  };

  static size_t KeyOf(const Record& record) {
    return std::hash<std::optional<std::string>>()(record.key);
  }

  std::unordered_map<size_t, LastValues> keys_;
};

/// A record behind the range may be the reason why one side has dropped a value within it.
Status ForgetRewrittenKeys(const ComparedLog& log, int64_t from, UnequalKeys& keys) {
  if (keys.empty()) return {};
  TRY_ASSIGN(const int64_t end, log.end());
  RecordCursor cursor(log, from, end);
  for (; !keys.empty(); cursor.Pop()) {
    TRY_ASSIGN(const Record* const record, cursor.Peek());
    if (record == nullptr) break;
    keys.Forget(*record);
  }
  return {};
}

}  // namespace

Result<Comparison> CompareLogs(const ComparedLog& source, const ComparedLog& copy,
                               const ComparedRange& range) {
  RecordCursor theirs(source, range.from, range.to);
  RecordCursor ours(copy, range.from, range.to);
  UnequalKeys keys;
  Comparison comparison;
  for (;;) {
    TRY_ASSIGN(const Record* original, theirs.Peek());
    TRY_ASSIGN(const Record* copied, ours.Peek());
    if (original == nullptr && copied == nullptr) break;
    if (original != nullptr && copied != nullptr && original->offset != copied->offset) {
      (original->offset < copied->offset ? copied : original) = nullptr;
    }
    const bool has_both = original != nullptr && copied != nullptr;
    if (has_both ? *original != *copied : !range.is_compacted) {
      comparison.first_difference = (original != nullptr ? original : copied)->offset;
      comparison.difference = has_both              ? "the records differ"
                              : original != nullptr ? "only the source has a record"
                                                    : "only the copy has a record";
      comparison.has_diverged = has_both;
      return comparison;
    }
    if (has_both) ++comparison.records;
    keys.Add(original, copied);
    if (original != nullptr) theirs.Pop();
    if (copied != nullptr) ours.Pop();
  }
  TRY(ForgetRewrittenKeys(source, range.to, keys));
  TRY(ForgetRewrittenKeys(copy, range.to, keys));
  keys.Describe(comparison);
  return comparison;
}

}  // namespace jangada::client::mirror
