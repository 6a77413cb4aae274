#include "tests/sim/compacted_log.h"

#include <algorithm>
#include <utility>

#include "tests/sim/clients.h"

namespace jangada::sim {

using history::Anomaly;
using storage::Record;

// ---- what was written ----

void CompactedLog::Append(const raft::Entry& entry) {
  offsets_.push_back(entry.base_offset);
  if (entry.type != raft::EntryType::kRecords) return;
  const storage::BatchHeader header = storage::ReadBatchHeader(entry.payload.view()).value();
  const std::vector<Record> records =
      storage::DecodeRecords(entry.payload.view(), entry.base_offset).value();
  for (const Record& record : records) {
    records_.push_back({.record = record, .batch_end = entry.base_offset + entry.record_count});
    if (header.control()) {
      records_.back().fate = Fate::kMarker;
      for (const int64_t offset : open_[header.producer_id]) {
        records_[static_cast<size_t>(offset)].marker = record.offset;
        Decide(offset, IsAbortMarker(record) ? Fate::kAborted : Fate::kCommitted);
      }
      open_.erase(header.producer_id);
    } else if (header.transactional()) {
      open_[header.producer_id].push_back(record.offset);
    } else {
      Decide(record.offset, Fate::kCommitted);
    }
  }
}

void CompactedLog::Decide(int64_t offset, Fate fate) {
  Written& written = records_[static_cast<size_t>(offset)];
  written.fate = fate;
  const std::optional<std::string>& key = written.record.key;
  if (fate == Fate::kCommitted && key) committed_[*key].insert(offset);
}

int64_t CompactedLog::StableOffset() const {
  int64_t stable = end();
  for (const auto& [producer, offsets] : open_) stable = std::min(stable, offsets.front());
  return std::max(stable, points_.log_start);
}

// ---- what may be gone ----

bool CompactedLog::IsDead(int64_t offset, int64_t point) const {
  const Written& written = Of(offset);
  if (written.fate == Fate::kAborted) return true;
  if (written.fate != Fate::kCommitted || !written.record.key) return false;
  const std::set<int64_t>& of_key = committed_.at(*written.record.key);
  const auto next = of_key.upper_bound(offset);
  return next != of_key.end() && *next < point;
}

const char* CompactedLog::RuleAgainstLossOf(int64_t offset) const {
  if (offset < points_.log_start) return nullptr;
  if (offset >= points_.clean_point) return "cleaned-too-far";
  if (IsDead(offset, points_.clean_point)) return nullptr;
  const Written& written = Of(offset);
  const bool has_expired = offset < points_.delete_horizon;
  if (written.fate == Fate::kMarker) return has_expired ? nullptr : "marker-dropped";
  if (written.fate == Fate::kOpen || !written.record.key || written.record.value) {
    return "record-lost";
  }
  return has_expired ? nullptr : "tombstone-dropped";
}

Anomaly CompactedLog::About(const char* name, int64_t offset, const std::string& what) const {
  return {name, "offset " + std::to_string(offset) + " " + what + " (log start " +
                    std::to_string(points_.log_start) + ", horizon " +
                    std::to_string(points_.delete_horizon) + ", clean point " +
                    std::to_string(points_.clean_point) + ", end " + std::to_string(end()) + ")"};
}

// ---- verdicts ----

CompactedLog::Verdict CompactedLog::Unpack(std::string_view batch, int64_t base_offset,
                                           Excerpt* excerpt) {
  const std::string which = "the batch at offset " + std::to_string(base_offset);
  Result<std::vector<Record>> records = storage::DecodeRecords(batch, base_offset);
  if (!records.ok()) return Anomaly{"record-changed", which + ": " + records.error().message};
  const int64_t last = base_offset + storage::ReadBatchHeader(batch).value().last_offset_delta;
  if (records->empty() || records->back().offset != last) {
    return Anomaly{"empty-batch", which + " has no record at its end, " + std::to_string(last)};
  }
  for (Record& record : *records) {
    if (record.offset >= excerpt->from) excerpt->records.push_back(std::move(record));
  }
  return std::nullopt;
}

CompactedLog::Verdict CompactedLog::Judge(const Excerpt& excerpt) const {
  auto held = excerpt.records.begin();
  for (int64_t offset = excerpt.from; offset < std::min(excerpt.to, end()); ++offset) {
    if (held == excerpt.records.end() || held->offset != offset) {
      if (const char* rule = RuleAgainstLossOf(offset)) return About(rule, offset, "is gone");
      continue;
    }
    // What is deleted may be blanked.
    if (*held++ != At(offset) && offset >= points_.log_start) {
      return About("record-changed", offset, "holds another record than was written there");
    }
  }
  if (held == excerpt.records.end()) return std::nullopt;
  return About("record-changed", held->offset, "is out of order, or was never committed");
}

CompactedLog::Verdict CompactedLog::JudgeShown(const Excerpt& excerpt,
                                               const std::set<int64_t>& shown) const {
  for (const Record& record : excerpt.records) {
    const bool is_committed = Of(record.offset).fate == Fate::kCommitted;
    if (is_committed == shown.contains(record.offset)) continue;
    return is_committed ? About("committed-hidden", record.offset, "is hidden from a reader")
                        : About("aborted-appears", record.offset, "is shown, and not committed");
  }
  return std::nullopt;
}

CompactedLog::Verdict CompactedLog::JudgeReplica(const Excerpt& held, int64_t cleaned_to) const {
  if (Verdict verdict = Judge(held)) return verdict;
  const auto lacks = [&held](int64_t offset) {
    return offset < held.to &&
           !std::ranges::binary_search(held.records, offset, {}, &Record::offset);
  };
  for (const Record& record : held.records) {
    const int64_t offset = record.offset;
    if (offset < points_.log_start) continue;
    const Written& written = Of(offset);
    if (written.fate == Fate::kAborted && lacks(written.marker)) {
      return About("aborted-appears", offset, "is held without its abort marker");
    }
    if (written.fate == Fate::kCommitted && record.key && record.value) {
      const int64_t last = *committed_.at(*record.key).rbegin();
      if (lacks(last)) {
        return About("key-returns", offset,
                     "is held without its tombstone " + std::to_string(last));
      }
    }
    if (written.batch_end < cleaned_to && IsDead(offset, cleaned_to)) {
      return About("not-cleaned", offset, "is held after a pass to " + std::to_string(cleaned_to));
    }
  }
  return std::nullopt;
}

CompactedLog::Verdict CompactedLog::JudgeSearch(int64_t timestamp_ms, int64_t offset) const {
  if (offset < points_.log_start) return std::nullopt;
  if (offset >= end() || At(offset).timestamp_ms < timestamp_ms) {
    return About("search-by-time", offset, "is older than what was searched for");
  }
  for (int64_t before = points_.log_start; before < offset; ++before) {
    if (Of(before).fate != Fate::kCommitted || At(before).timestamp_ms < timestamp_ms) continue;
    if (RuleAgainstLossOf(before) == nullptr) continue;
    return About("search-by-time", before, "was passed over for " + std::to_string(offset));
  }
  return std::nullopt;
}

int64_t CompactedLog::FirstLeftOver(const Excerpt& held) const {
  for (const Record& record : held.records) {
    const int64_t offset = record.offset;
    if (offset < points_.log_start || offset + 1 == end()) continue;
    if (IsMarker(offset) || IsDead(offset, end()) || (record.key && !record.value)) return offset;
  }
  return -1;
}

}  // namespace jangada::sim
