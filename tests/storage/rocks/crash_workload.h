// CrashWorkload: an endless, repeatable sequence of writes for one group, and the log that they
// leave. The vote of each write is its step, so a store that opens says how far it came. A rewrite
// carries no vote, and never follows another.
#pragma once

#include <algorithm>
#include <deque>

#include "base/random.h"
#include "tests/storage/store_fixture.h"

namespace jangada::storage {

class CrashWorkload {
 public:
  static constexpr GroupId kCompacted{5};

  explicit CrashWorkload(GroupId group) : group_(group), random_(group.value()) {}

  /// Its size and bytes depend on group, index and term. Group 1 lives long and has small entries.
  static raft::Entry EntryAt(GroupId group, raft::Index index, raft::Term term) {
    static const Bytes noise = [] {
      Random random(0);
      std::string bytes(1 << 18, '\0');
      for (char& byte : bytes) byte = static_cast<char>(random.Next());
      return Bytes(std::move(bytes));
    }();
    Random random(group.value() << 56 ^ term << 32 ^ index);
    const size_t size = random.Below(size_t{512} << random.Below(group.value() == 1 ? 5 : 9));
    return {index,
            term,
            raft::EntryType::kRecords,
            static_cast<int64_t>(index) - 1,
            1,
            noise.Slice(random.Below(1 << 17), size)};
  }

  /// Whether it is what the log may hold at its position, at some time.
  static bool IsSound(GroupId group, const raft::Entry& entry) {
    raft::Entry whole = EntryAt(group, entry.index, entry.term);
    if (group != kCompacted) return entry == whole;
    whole.payload = whole.payload.Slice(0, std::min(whole.payload.size(), entry.payload.size()));
    return entry == whole || entry == GapOf({entry.first_index(), entry.index}, entry.term);
  }

  GroupWrite Next() {
    if (group_ == kCompacted) return NextOfCompacted();
    GroupWrite write{group_};
    const size_t kept = group_.value() == 1 ? 200 : 8;
    const uint64_t dice = random_.Below(group_.value() == 1 ? 1000 : 50);
    if (dice == 0) {
      write.erase = true;
      log_.clear();
      first_ = 1;
    } else if (dice == 1) {
      first_ += log_.size() + 5;
      log_.clear();
      write.install = {CheckpointAt({first_ - 1, term_}, static_cast<int64_t>(first_) - 1), false};
    } else if (log_.size() > kept + 8) {
      const raft::Entry& last = log_[log_.size() - kept - 1];
      write.checkpoint = CheckpointAt(last.position(), last.base_offset + 1);
      write.trim_below = first_ = last.index + 1;
      while (log_.size() > kept) log_.pop_front();
    } else {
      if (dice < 8 && log_.size() > 4) {  // a new leader replaces the end
        log_.resize(log_.size() - random_.Between(1, 4));
        ++term_;
      }
      for (uint64_t left = random_.Between(1, 3); left > 0; --left) {
        log_.push_back(EntryAt(group_, first_ + log_.size(), term_));
        write.entries.push_back(log_.back());
      }
    }
    write.hard_state = raft::HardState{term_, NodeId(++step_)};
    return write;
  }

  GroupId group() const { return group_; }
  int32_t step() const { return step_; }
  raft::IndexRange range() const { return {first_, log_.empty() ? first_ - 1 : log_.back().index}; }
  std::vector<raft::Entry> entries() const { return {log_.begin(), log_.end()}; }

 private:
  static raft::Entry GapOf(raft::IndexRange indices, raft::Term term) {
    return MakeGap(indices, term, static_cast<int64_t>(indices.last));
  }

  GroupWrite NextOfCompacted() {
    GroupWrite write{group_};
    if (++step_ % 2 == 0 && log_.size() > 20) {
      write.replacements = Rewrite();
      return write;
    }
    if (log_.size() > 60) {  // also inside a gap
      log_.erase(log_.begin(), log_.begin() + 10);
      raft::Entry& front = log_.front();
      front.span = random_.Between(1, front.span);
      write.checkpoint = CheckpointAt(front.position(), static_cast<int64_t>(front.index));
      write.trim_below = first_ = front.first_index();
    }
    for (uint64_t left = random_.Between(1, 6); left > 0 && !write.checkpoint; --left) {
      const raft::Index next = range().last + 1;
      log_.push_back(random_.Chance(1, 10) ? GapOf({next, next + random_.Below(1000)}, term_)
                                           : EntryAt(group_, next, term_));
      write.entries.push_back(log_.back());
    }
    write.hard_state = raft::HardState{term_, NodeId(step_)};
    return write;
  }

  /// A gap, and the entry behind it thinned.
  std::vector<raft::Entry> Rewrite() {
    const auto first = log_.begin() + static_cast<long>(random_.Below(log_.size() - 8));
    const auto last = first + static_cast<long>(random_.Below(6));
    std::vector<raft::Entry> replacements = {GapOf({first->first_index(), last->index}, term_)};
    *last = replacements.front();
    raft::Entry& next = *(log_.erase(first, last) + 1);
    if (next.type == raft::EntryType::kRecords) {
      next.payload = next.payload.Slice(0, next.payload.size() / 2);
      replacements.push_back(next);
    }
    return replacements;
  }

  GroupId group_;
  Random random_;
  int32_t step_ = 0;
  raft::Term term_ = 1;
  raft::Index first_ = 1;
  std::deque<raft::Entry> log_;
};

}  // namespace jangada::storage
