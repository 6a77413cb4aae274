#include "tests/sim/transaction_watch.h"

#include <optional>
#include <vector>

#include "base/log.h"

namespace jangada::sim {

using history::TransactionChecker;

void TransactionWatch::OnEntry(GroupId group, const raft::Entry& entry) {
  const auto key = static_cast<history::Key>(group.value());
  groups_.insert(group);
  if (entry.type != raft::EntryType::kRecords) return;
  const storage::BatchHeader header = storage::ReadBatchHeader(entry.payload.view()).value();
  const std::vector<storage::Record> records =
      storage::DecodeRecords(entry.payload.view(), entry.base_offset).value();
  if (header.control()) {
    const bool commit = !IsAbortMarker(records.front());
    log::Debug("key {} offset {}: marker of producer {}/{} commit={}", key, entry.base_offset,
               header.producer_id, header.producer_epoch, commit);
    return Tell(&TransactionChecker::OnMarker, key, header.producer_id, commit);
  }
  std::vector<history::Value> values;
  for (const storage::Record& record : records) values.push_back(ValueOf(record));
  std::optional<int64_t> producer_id;
  if (header.transactional()) {
    producer_id = header.producer_id;
    log::Debug("key {} offset {}: value {} of producer {}/{}", key, entry.base_offset,
               values.front(), header.producer_id, header.producer_epoch);
  }
  Tell(&TransactionChecker::OnBatch, key, values, producer_id);
}

history::Key TransactionWatch::KeyOf(const server::TopicPartition& where) const {
  const auto key = keys_.find(where);
  return key == keys_.end() ? 0 : key->second;
}

}  // namespace jangada::sim
