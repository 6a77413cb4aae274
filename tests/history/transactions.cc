#include "tests/history/transactions.h"

#include <algorithm>
#include <utility>

namespace jangada::history {
namespace {

using EntryKind = PartitionModel::Kind;

std::string PlaceName(Key key, Offset offset) {
  return "offset " + std::to_string(offset) + " of key " + std::to_string(key);
}

std::string Name(TransactionNumber number) { return "transaction " + std::to_string(number); }

}  // namespace

// ---- producers ----

void TransactionChecker::OnInitialized(const Incarnation& producer) {
  int64_t& newest = newest_[producer.transactional_id];
  newest = std::max(newest, producer.number);
}

void TransactionChecker::OnSends(TransactionNumber number, const std::vector<Value>& values) {
  for (const Value value : values) senders_[value] = number;
}

void TransactionChecker::OnAcknowledged(const std::vector<Value>& values, Offset base_offset) {
  Offset offset = base_offset;
  for (const Value value : values) {
    const auto logged = offsets_.find(value);
    if (logged == offsets_.end() || logged->second != offset) {
      return Report("lost-write", "value " + std::to_string(value) +
                                      " was acknowledged at offset " + std::to_string(offset) +
                                      ", where no log has it");
    }
    ++offset;
  }
}

void TransactionChecker::OnStages(TransactionNumber number, const Consumed& consumed) {
  transactions_[number].consumed = consumed;
}

void TransactionChecker::OnAsksToCommit(TransactionNumber number, const Incarnation& producer) {
  Transaction& transaction = transactions_[number];
  if (std::exchange(transaction.asked_to_commit, true)) return;
  transaction.transactional_id = producer.transactional_id;
  transaction.by_zombie = producer.number < newest_[producer.transactional_id];
}

void TransactionChecker::OnToldFate(TransactionNumber number, bool committed) {
  Learn(number, {committed, Witness::kProducer});
}

// ---- fates ----

void TransactionChecker::Learn(TransactionNumber number, const Fate& fate) {
  Transaction& transaction = transactions_[number];
  if (const std::optional<Fate> known = transaction.fate) {
    if (known->committed == fate.committed) return;
    return fate.committed ? ReportConflict(number, fate.witness, known->witness)
                          : ReportConflict(number, known->witness, fate.witness);
  }
  transaction.fate = fate;
  if (!fate.committed) return;
  if (!transaction.asked_to_commit) {
    Report(fate.witness == Witness::kGroup ? "torn-offsets" : "aborted-commit",
           Name(number) + " has taken effect, and its producer never asked to commit it");
  } else if (transaction.by_zombie) {
    Report("zombie-commit", Name(number) +
                                " is committed, and a newer producer had its id before "
                                "that was asked for");
  }
  if (transaction.consumed) Consume(number, *transaction.consumed);
}

void TransactionChecker::ReportConflict(TransactionNumber number, Witness of_commit,
                                        Witness of_abort) {
  if (of_commit == Witness::kGroup) {
    Report("torn-offsets", Name(number) + " is aborted, and its offset is the group's");
  } else if (of_abort == Witness::kProducer) {
    Report("aborted-commit", Name(number) + " is committed, and its producer was told it is not");
  } else if (of_commit == Witness::kProducer) {
    Report("lost-commit", Name(number) + " is aborted, and its producer was told it is committed");
  } else {
    Report("torn-transaction",
           "some records of " + Name(number) + " are committed, others aborted");
  }
}

void TransactionChecker::Consume(TransactionNumber number, const Consumed& consumed) {
  std::map<Offset, Offset>& ranges = partitions_[consumed.key].consumed;
  const auto other = ranges.upper_bound(consumed.from);
  if (other != ranges.end() && other->second < consumed.to) {
    const Offset shared = std::max(other->second, consumed.from);
    Report("consumed-twice", Name(number) + " and another one consumed " +
                                 PlaceName(consumed.key, shared) + ", and both are committed");
  }
  ranges[consumed.to] = consumed.from;
}

// ---- logs ----

void TransactionChecker::OnBatch(Key key, const std::vector<Value>& values,
                                 std::optional<int64_t> producer_id) {
  PartitionModel& log = partitions_[key].log;
  Offset offset = log.end();
  for (const Value value : values) {
    const auto [first, is_new] = offsets_.try_emplace(value, offset);
    if (!is_new) {
      Report("duplicate", "value " + std::to_string(value) + " is at " + PlaceName(key, offset) +
                              " and at offset " + std::to_string(first->second));
    }
    ++offset;
  }
  log.AppendBatch(values, producer_id);
}

void TransactionChecker::OnMarker(Key key, int64_t producer_id, bool commit) {
  std::set<TransactionNumber> ended;
  for (const Value value : partitions_[key].log.AppendMarker(producer_id, commit)) {
    ended.insert(senders_[value]);
  }
  for (const TransactionNumber number : ended) Learn(number, {commit, Witness::kLog});
}

// ---- readers ----

void TransactionChecker::OnRead(const CommittedRead& read) {
  Partition& partition = partitions_[read.key];
  const PartitionModel& log = partition.log;
  if (read.next > std::max(read.from, std::min(read.stable_offset, log.stable_offset()))) {
    return Report("uncommitted-read", "a reader went on to " + PlaceName(read.key, read.next) +
                                          ", beyond the last stable offset");
  }
  CheckNotAhead(read.key, read.stable_offset, read.log_start);
  CheckRecords(read, log);
  for (const Abort& abort : read.aborts) {
    if (log.MarkerOf(abort).value_or(-1) >= read.from) continue;
    Report("made-up-abort", "a fetch from " + PlaceName(read.key, read.from) +
                                " names an abort of producer " + std::to_string(abort.producer_id) +
                                " from offset " + std::to_string(abort.first_offset));
  }
  partition.read_to = std::max(partition.read_to, read.next);
}

void TransactionChecker::CheckRecords(const CommittedRead& read, const PartitionModel& log) {
  auto record = read.records.begin();
  for (Offset offset = read.from; offset < read.next; ++offset) {
    const PartitionModel::Slot& slot = log.At(offset);
    if (record == read.records.end() || record->offset != offset) {
      if (slot.kind != EntryKind::kVisible) continue;
      return Report("committed-skipped", "a reader left out " + PlaceName(read.key, offset));
    }
    if (slot.kind == EntryKind::kAborted) {
      return Report("aborted-read", "a reader got " + PlaceName(read.key, offset) + ", of " +
                                        Name(senders_[slot.value]) + ", which is aborted");
    }
    if (slot.kind == EntryKind::kMarker || slot.value != record->value) break;
    ++record;
  }
  if (record == read.records.end()) return;
  Report("made-up-read", "a reader got value " + std::to_string(record->value) + " at " +
                             PlaceName(read.key, record->offset));
}

/// Deleted records hold no reader back: nobody could read them.
void TransactionChecker::CheckNotAhead(Key key, Offset stable_offset, Offset log_start) {
  const Offset truth = StableOffset(key);
  if (stable_offset <= std::max(truth, log_start)) return;
  Report("stable-offset-ahead", PlaceName(key, stable_offset) + " was said to be stable, and " +
                                    std::to_string(truth) + " is");
}

Offset TransactionChecker::StableOffset(Key key) const {
  const auto partition = partitions_.find(key);
  return partition == partitions_.end() ? 0 : partition->second.log.stable_offset();
}

Offset TransactionChecker::GroupOffset(Key key) const {
  const auto partition = partitions_.find(key);
  if (partition == partitions_.end() || partition->second.consumed.empty()) return 0;
  return partition->second.consumed.rbegin()->first;
}

void TransactionChecker::OnListed(Key key, Offset least, Offset stable_offset, Offset log_start) {
  CheckNotAhead(key, stable_offset, log_start);
  if (stable_offset >= least) return;
  Report("stale-stable-offset", PlaceName(key, stable_offset) +
                                    " was listed as the last stable one, and " +
                                    std::to_string(least) + " was stable before the question");
}

void TransactionChecker::OnGroupOffset(Key key, Offset least, Offset offset,
                                       TransactionNumber staged_by) {
  const Consumed staged = transactions_[staged_by].consumed.value_or(Consumed{.key = key});
  if (staged.key != key || staged.to != offset) {
    return Report("torn-offsets", "the group is at " + PlaceName(key, offset) + ", which " +
                                      Name(staged_by) + " did not stage");
  }
  if (offset < least) {
    return Report("torn-offsets", "the group is at " + PlaceName(key, offset) +
                                      ", and a transaction that consumed up to " +
                                      std::to_string(least) + " was committed before");
  }
  if (staged_by != 0) Learn(staged_by, {true, Witness::kGroup});
}

void TransactionChecker::End(const std::set<Key>& existing, const std::set<Key>& read) {
  for (const Key key : existing) {
    const Partition& partition = partitions_[key];
    const Offset stable = partition.log.stable_offset();
    if (stable < partition.log.end()) {
      Report("hanging-transaction", Name(senders_[partition.log.At(stable).value]) +
                                        " is still open at " + PlaceName(key, stable));
    } else if (read.contains(key) && partition.read_to < stable) {
      Report("unseen", "nobody read on from " + PlaceName(key, partition.read_to));
    }
  }
}

}  // namespace jangada::history
