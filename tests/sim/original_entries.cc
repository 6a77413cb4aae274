#include "tests/sim/original_entries.h"

#include "storage/record_batch/record_batch.h"
#include "storage/rocks/db/rows.h"

namespace jangada::sim {

std::string_view OriginalEntries::Of(GroupId group, raft::Index index, std::string_view row,
                                     int64_t log_start_offset) {
  const auto decoded = storage::DecodeEntry(group, index, row);
  if (!decoded.ok() || decoded->entry.record_count < 2) return row;
  const raft::Entry& now = decoded->entry;
  const std::string& original = rows_.try_emplace({group, index, now.term}, row).first->second;
  if (original == row) return row;
  const raft::Entry first = storage::DecodeEntry(group, index, original).value().entry;
  const auto records = storage::DecodeRecords(now.payload.view(), now.base_offset);
  auto expected = storage::DecodeRecords(first.payload.view(), first.base_offset);
  if (!records.ok() || !expected.ok() || records->size() != expected->size()) return row;
  for (size_t i = 0; i < records->size(); ++i) {
    storage::Record& record = (*expected)[i];
    if (record == (*records)[i] || record.offset >= log_start_offset) continue;
    record.key = record.value = std::nullopt;
    record.headers.clear();
  }
  return *records == *expected ? original : row;
}

}  // namespace jangada::sim
