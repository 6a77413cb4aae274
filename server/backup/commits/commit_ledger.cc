#include "server/backup/commits/commit_ledger.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

namespace jangada::server::backup {
namespace {

using Commit = CommitLedger::Commit;

/// Far more than clocks differ, and than a replaced leader goes on.
constexpr int64_t kSurelyUploadedMs = 30'000;

/// One run of the rules, in time that grows with the number of entries.
class Judgement {
 public:
  Judgement(const std::map<GroupId, CommitLedger::Log>& logs, const LogEnds& ends)
      : logs_(logs), ends_(ends) {}

  CommitFates Run() {
    for (const auto& [group, log] : logs_) Gather(group, log);
    for (auto& [stamp, transaction] : transactions_) {
      FindLackingParts(stamp, &transaction);
      AddInputs(&transaction);
    }
    for (const auto& [group, transactions] : lacking_) {
      for (Transaction* transaction : transactions) Drop(transaction);
    }
    Spread();
    CommitFates fates;
    for (const auto& [stamp, transaction] : transactions_) fates[stamp] = transaction.fate;
    return fates;
  }

 private:
  struct Transaction {
    const Commit* decision = nullptr;
    std::map<GroupId, const Commit*> parts;  // a marker may be written twice: the first counts
    std::vector<Transaction*> successors;    // by rules 2 and 3
    CommitFate fate;
  };

  void Gather(GroupId group, const CommitLedger::Log& log) {
    std::map<uint32_t, Transaction*> last_of_id;
    std::map<std::tuple<std::string, std::string, int32_t>, Transaction*> last_of_offset;
    for (const auto& [place, commit] : log) {
      Transaction& transaction = transactions_[place.second];
      const bool is_decision = place.second.coordinator == group.value();
      if (is_decision || transaction.fate.date_ms == 0) transaction.fate.date_ms = commit.date_ms();
      if (is_decision) {
        transaction.decision = &commit;
        Follow(last_of_id[commit.id_checksum()], &transaction);
      } else {
        transaction.parts.emplace(group, &commit);
      }
      for (const CommitsMessage::OffsetChange& change : commit.offsets()) {
        Follow(last_of_offset[{change.group(), change.topic_id(), change.partition()}],
               &transaction);
      }
    }
  }

  static void Follow(Transaction*& last, Transaction* next) {
    if (last != nullptr) last->successors.push_back(next);
    last = next;
  }

  void FindLackingParts(const CommitStamp& stamp, Transaction* transaction) {
    if (transaction->decision == nullptr)
      return lacking_[GroupId(stamp.coordinator)].push_back(transaction);
    for (const uint64_t participant : transaction->decision->participants()) {
      const GroupId group(participant);
      const std::optional<LogEnd> end = ends_(group);
      if (!end) continue;
      const auto part = transaction->parts.find(group);
      const bool is_uploaded =
          part != transaction->parts.end() && part->second->marker_offset() < end->end_offset;
      if (!is_uploaded) lacking_[group].push_back(transaction);
    }
  }

  void AddInputs(Transaction* transaction) {
    for (const auto& [group, part] : transaction->parts) {
      // Its own date may be from a clock that was far behind: see NotedDates.
      const int64_t date_ms = std::max(part->date_ms(), part->noted_ms());
      for (const CommitsMessage::OffsetChange& change : part->offsets()) {
        const GroupId input(change.input());
        const std::optional<LogEnd> end = change.input() == 0 ? std::nullopt : ends_(input);
        if (!end) continue;
        // A program may commit any number. One that the log had not reached stands for no input.
        const bool is_made_up =
            change.offset() > end->end_offset && end->complete_ms - kSurelyUploadedMs > date_ms;
        if (is_made_up) continue;
        readers_[input].emplace(change.offset(), transaction);
        if (change.offset() > std::min(end->end_offset, end->stable_offset))
          lacking_[input].push_back(transaction);
      }
    }
  }

  void Drop(Transaction* transaction) {
    if (!std::exchange(transaction->fate.is_dropped, true)) to_spread_.push_back(transaction);
  }

  void DropReadersBeyond(GroupId input, int64_t offset) {
    const auto found = readers_.find(input);
    if (found == readers_.end()) return;
    auto& readers = found->second;
    for (auto reader = readers.upper_bound(offset); reader != readers.end();) {
      Drop(reader->second);
      reader = readers.erase(reader);
    }
  }

  void Spread() {
    while (!to_spread_.empty()) {
      const Transaction& dropped = *to_spread_.back();
      to_spread_.pop_back();
      for (Transaction* successor : dropped.successors) Drop(successor);
      for (const auto& [group, part] : dropped.parts) {
        if (part->first_offset() >= 0) DropReadersBeyond(group, part->first_offset());
      }
    }
  }

  const std::map<GroupId, CommitLedger::Log>& logs_;
  const LogEnds& ends_;
  std::map<CommitStamp, Transaction> transactions_;
  std::map<GroupId, std::multimap<int64_t, Transaction*>> readers_;  // by their committed offsets
  std::map<GroupId, std::vector<Transaction*>>
      lacking_;  // by the log that lacks their part or input
  std::vector<Transaction*> to_spread_;
};

}  // namespace

void CommitLedger::Add(const CommitsMessage& commits, const CommitWatermark& watermark) {
  for (const CommitsMessage::Log& log : commits.logs()) {
    for (const Commit& commit : log.commits()) {
      const CommitStamp stamp = ReadStamp(commit.stamp());
      if (watermark.through.Covers(stamp)) continue;
      Log& known = logs_[GroupId(log.group())];
      Commit& kept = known.try_emplace({commit.serial(), stamp}, commit).first->second;
      kept.set_date_ms(std::min(kept.date_ms(), commit.date_ms()));
    }
  }
}

CommitFates CommitLedger::Judge(const LogEnds& ends) const { return Judgement(logs_, ends).Run(); }

}  // namespace jangada::server::backup
