// The part of TransactionChecker that judges a restore from a backup.
#include <algorithm>

#include "tests/history/transactions.h"

namespace jangada::history {
namespace {

std::string RecordName(Key key, Offset offset) {
  return "the record at offset " + std::to_string(offset) + " of key " + std::to_string(key);
}

}  // namespace

std::map<TransactionNumber, TransactionChecker::Parts> TransactionChecker::PartsIn(
    const RestoredLogs& logs) const {
  std::map<TransactionNumber, Parts> parts;
  for (const auto& [key, partition] : partitions_) {
    const auto restored = logs.find(key);
    if (restored == logs.end()) continue;
    for (Offset offset = restored->second.start; offset < partition.log.end(); ++offset) {
      const PartitionModel::Slot& slot = partition.log.At(offset);
      const auto sender = senders_.find(slot.value);
      if (slot.kind == PartitionModel::Kind::kMarker || sender == senders_.end()) continue;
      Parts& of_sender = parts[sender->second];
      std::string& part = restored->second.shown.contains(offset) ? of_sender.kept : of_sender.lost;
      if (part.empty()) part = RecordName(key, offset);
    }
  }
  for (const auto& [number, transaction] : transactions_) {
    const auto input = transaction.consumed ? logs.find(transaction.consumed->key) : logs.end();
    if (!transaction.consumed || input == logs.end()) continue;
    const bool is_committed = transaction.fate && transaction.fate->committed;
    const bool counts = is_committed ? input->second.group_offset >= transaction.consumed->to
                                     : input->second.staged_by == number;
    (counts ? parts[number].kept : parts[number].lost) = "its offset";
  }
  return parts;
}

std::optional<Offset> TransactionChecker::FindLostInput(const Consumed& consumed,
                                                        const RestoredLogs& logs) const {
  const auto restored = logs.find(consumed.key);
  if (restored == logs.end()) return std::nullopt;
  if (consumed.to > restored->second.end) return consumed.to - 1;
  const PartitionModel& log = partitions_.at(consumed.key).log;
  for (Offset offset = std::max(consumed.from, restored->second.start); offset < consumed.to;
       ++offset) {
    const bool is_visible = log.At(offset).kind == PartitionModel::Kind::kVisible;
    if (is_visible && !restored->second.shown.contains(offset)) return offset;
  }
  return std::nullopt;
}

std::optional<Anomaly> TransactionChecker::JudgeRestore(const RestoredLogs& logs) const {
  std::map<std::string, TransactionNumber> first_lost;  // of the committed ones of each id
  for (const auto& [number, parts] : PartsIn(logs)) {
    const std::string name = "transaction " + std::to_string(number);
    if (!parts.kept.empty() && !parts.lost.empty()) {
      return Anomaly{"restore-tears", name + " has " + parts.kept + ", and lacks " + parts.lost};
    }
    const auto found = transactions_.find(number);
    if (found == transactions_.end()) continue;
    const Transaction& transaction = found->second;
    if (parts.kept.empty()) {
      const bool is_committed = transaction.fate && transaction.fate->committed;
      if (is_committed) first_lost.try_emplace(transaction.transactional_id, number);
      continue;
    }
    if (const auto lost = first_lost.find(transaction.transactional_id); lost != first_lost.end()) {
      return Anomaly{"restore-skips",
                     name + " is kept, and not transaction " + std::to_string(lost->second)};
    }
    if (!transaction.consumed) continue;
    if (const std::optional<Offset> lost = FindLostInput(*transaction.consumed, logs)) {
      return Anomaly{"restore-lacks-input",
                     name + " is kept, and not " + RecordName(transaction.consumed->key, *lost)};
    }
  }
  return std::nullopt;
}

}  // namespace jangada::history
