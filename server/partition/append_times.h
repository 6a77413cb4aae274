// AppendTimes: when a leader saw its log at which end, by its monotonic clock. It tells a lower
// bound of a record's age, whatever the record's timestamp says. Plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace jangada::server {

class AppendTimes {
 public:
  /// Beyond it every other note goes, which makes some records look younger.
  static constexpr size_t kMaxNotes = 64;

  void Note(int64_t now_us, int64_t end_offset) {
    if (!notes_.empty() && notes_.back().end_offset >= end_offset) return;
    notes_.push_back({now_us, end_offset});
    if (notes_.size() <= kMaxNotes) return;
    // The newer half stays, since the newest records are judged most often.
    size_t seen = 0;
    std::erase_if(notes_, [&seen](const Noted&) {
      ++seen;
      return seen <= kMaxNotes / 2 && seen % 2 == 0;
    });
  }
  void ForgetUpTo(int64_t offset) {
    std::erase_if(notes_, [offset](const Noted& noted) { return noted.end_offset <= offset; });
  }

  /// All below it has been in the log for at least so long; 0: nothing is known to.
  int64_t OlderThan(int64_t age_ms, int64_t now_us) const {
    int64_t offset = 0;
    for (const Noted& noted : notes_) {
      if ((now_us - noted.at_us) / 1000 >= age_ms) offset = noted.end_offset;
    }
    return offset;
  }
  /// The record is at least so old; 0: nothing is known.
  int64_t AgeMsOf(int64_t offset, int64_t now_us) const {
    for (const Noted& noted : notes_) {
      if (noted.end_offset > offset) return (now_us - noted.at_us) / 1000;
    }
    return 0;
  }

 private:
  struct Noted {
    int64_t at_us = 0;
    int64_t end_offset = 0;
  };

  std::vector<Noted> notes_;  // both ascend
};

}  // namespace jangada::server
