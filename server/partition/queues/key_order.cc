#include "server/partition/queues/key_order.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace jangada::server::queues {

KeyOrder::KeyOrder(QueueCore& core, SettleJournal& journal) : core_(core), journal_(journal) {
  unread_.Put({core_.table.start_offset(), core_.table.next()}, {});
  for (const OffsetRange& offsets : core_.table.Locked()) unread_locks_.Put(offsets, {});
  // The order may just have been turned on, and a record whose end is under way is in no line.
  journal_.Fence();
}

KeyOrder::~KeyOrder() { core_.memory().runs.Change(core_.owner, charged_, 0); }

bool KeyOrder::IsFull() const {
  if (lines_.records() < kGuaranteedRecords) return false;
  return lines_.records() >= kMaxRecords || !core_.memory().runs.HasRoom(core_.owner);
}

std::string KeyOrder::DescribeLongestLine() const {
  const DeliveryTable& table = core_.table;
  if (table.records(RecordState::kBehindKey) <= table.records(RecordState::kDelayed)) return "";
  const KeyLines::Line line = lines_.Longest();
  if (line.records < 2) return "";
  return "too many records wait for their keys, of which " + std::to_string(line.records - 1) +
         " behind offset " + std::to_string(line.first_offset) + " of partition " +
         std::to_string(core_.partition.where().partition);
}

void KeyOrder::ReportStall(QueueBacklog* backlog) const {
  if (unread_.empty() || reader_.stall_reason() == QueueStallReason::kNone) return;
  backlog->stall_reason = reader_.stall_reason();
  backlog->stall_detail = reader_.stall_detail();
}

bool KeyOrder::IsLocked(int64_t offset) const {
  return core_.table.StateOf(offset) == RecordState::kAcquired;
}

// ---- delivering ----

OffsetRange KeyOrder::AdmitNew(OffsetRange offsets, const UnpackedBatch& batch) {
  for (int64_t offset = offsets.first; offset < offsets.end; ++offset) {
    const std::optional<KeyHash> key = batch.OrderKey(offset, core_.config.heeds_deliver_at);
    if (!key) continue;
    const bool must_wait = lines_.FirstOf(*key).has_value();
    if (must_wait && offset > offsets.first) return {offsets.first, offset};
    lines_.Add(offset, *key);
    if (must_wait) {
      core_.table.Hold({offset, offset + 1});
      return {};
    }
    // The next leader reads no more keys than this, and must find those of all begun records.
    if (lines_.records() >= kMaxRecords) return {offsets.first, offset + 1};
  }
  return offsets;
}

OffsetRange KeyOrder::AdmitAvailable(OffsetRange offsets, int64_t most) {
  if (const Offsets::Run* unread = unread_.FirstFrom(offsets.first)) {
    if (unread->offsets.first <= offsets.first) {
      core_.table.Hold(offsets.Within(unread->offsets));
      return {};
    }
    offsets.end = std::min(offsets.end, unread->offsets.first);
  }
  int64_t end = offsets.first;
  while (end < std::min(offsets.end, offsets.first + most) && lines_.HasTurn(end)) ++end;
  if (end == offsets.first) core_.table.Hold({end, end + 1});
  return {offsets.first, end};
}

// ---- giving the turn to the next record ----

void KeyOrder::Release(std::optional<int64_t> offset) {
  if (offset) core_.table.Release({*offset, *offset + 1});
}

void KeyOrder::OnCommitted(const SettleQueue& command) {
  using Kind = Change::Kind;
  for (const Change& change : command.changes) {
    if (change.kind == Kind::kPut || change.kind == Kind::kExplain) continue;
    for (const int64_t offset : lines_.Within(change.offsets)) Release(lines_.Remove(offset));
  }
  core_.on_change();
}

void KeyOrder::Poll() {
  ForgetEndedLocks();
  // No leader can deliver a trimmed record again, but a worker may still hold it.
  for (const int64_t offset : lines_.Within({0, core_.partition.state().log_start_offset()})) {
    if (!IsLocked(offset)) Release(lines_.Remove(offset));
  }
  core_.memory().runs.Change(core_.owner, std::exchange(charged_, lines_.records()),
                             lines_.records());
  if (reader_.is_busy() || core_.partition.in_trash()) return;
  holds_all() ? ReadLocks() : ReadUnfinished();
}

void KeyOrder::ForgetEndedLocks() {
  for (const int64_t offset : lines_.NotedLocks()) {
    // A record that has left the table keeps its key until that is committed.
    const std::optional<RecordState> state = core_.table.StateOf(offset);
    if (state && state != RecordState::kAcquired) Release(lines_.EndLock(offset));
  }
  for (const Offsets::Run& run : unread_locks_.Within({0, INT64_MAX})) {
    for (int64_t offset = run.offsets.first; offset < run.offsets.end; ++offset) {
      if (IsLocked(offset)) continue;
      unread_locks_.Erase({offset, offset + 1});
      journal_.Fence();
    }
  }
}

// ---- reading the keys ----

void KeyOrder::ReadLocks() {
  const auto next_wanted = [this](int64_t offset) -> std::optional<int64_t> {
    offset = std::max({offset, locks_read_until_, core_.partition.state().log_start_offset()});
    const Offsets::Run* run = unread_locks_.FirstFrom(offset);
    if (run == nullptr) return std::nullopt;
    return std::max(offset, run->offsets.first);
  };
  const auto note = [this](const std::vector<KeyReader::Record>& records) {
    for (const KeyReader::Record& record : records) {
      locks_read_until_ = record.offset + 1;
      if (record.is_gone || !IsLocked(record.offset)) continue;
      unread_locks_.Erase({record.offset, record.offset + 1});
      if (!record.key) continue;
      lines_.Add(record.offset, *record.key);
      lines_.NoteLock(record.offset);
    }
  };
  reader_.Read(next_wanted, note);
}

void KeyOrder::ReadUnfinished() {
  unread_.Erase({0, core_.partition.state().log_start_offset()});
  ForgetFinished();
  if (IsFull()) return;
  reader_.Read([this](int64_t offset) { return FirstUnreadFrom(offset); },
               [this](const std::vector<KeyReader::Record>& records) {
                 for (const KeyReader::Record& record : records) {
                   ForgetFinished();
                   Place(record);
                 }
                 journal_.Fence();
               });
}

/// Among the unfinished records.
std::optional<int64_t> KeyOrder::FirstUnreadFrom(int64_t offset) const {
  while (const Offsets::Run* unread = unread_.FirstFrom(offset)) {
    offset = core_.table.FirstUnfinishedFrom(std::max(offset, unread->offsets.first));
    if (offset < unread->offsets.end) return offset;
  }
  return std::nullopt;
}

/// Afterwards the first unread record is an unfinished one.
void KeyOrder::ForgetFinished() {
  const int64_t first = FirstUnreadFrom(0).value_or(INT64_MAX);
  if (unread_.empty() || unread_.runs().begin()->first == first) return;
  unread_.Erase({0, first});
  journal_.Fence();
  core_.on_change();
}

void KeyOrder::Place(const KeyReader::Record& record) {
  const OffsetRange one{record.offset, record.offset + 1};
  // A redrive during the read may have added an earlier record of the key, which goes first.
  if (unread_.empty() || unread_.runs().begin()->first != record.offset) return;
  unread_.Erase(one);
  const std::optional<RecordState> state = core_.table.StateOf(record.offset);
  if (!state) return;
  if (record.is_gone && state != RecordState::kAcquired && state != RecordState::kArchiving) {
    return core_.table.Skip(one);
  }
  if (record.key && !lines_.Contains(record.offset)) {
    // A redriven record waits until the delivery of a later one has ended.
    const std::optional<int64_t> first = lines_.FirstOf(*record.key);
    if (first && *first > record.offset && (IsLocked(*first) || !core_.table.StateOf(*first))) {
      lines_.NoteLock(*first);
    }
    lines_.Add(record.offset, *record.key);
  }
  lines_.HasTurn(record.offset) ? core_.table.Release(one) : core_.table.Hold(one);
}

}  // namespace jangada::server::queues
