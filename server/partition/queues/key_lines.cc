#include "server/partition/queues/key_lines.h"

namespace jangada::server::queues {

std::optional<int64_t> KeyLines::FirstIn(const Places& places, KeyHash key) {
  const auto first = places.lower_bound({key, 0});
  if (first == places.end() || first->first != key) return std::nullopt;
  return first->second;
}

std::optional<int64_t> KeyLines::FirstOf(KeyHash key) const { return FirstIn(lines_, key); }

std::optional<int64_t> KeyLines::TurnOf(KeyHash key) const {
  return FirstIn(locks_, key) ? std::nullopt : FirstOf(key);
}

bool KeyLines::HasTurn(int64_t offset) const {
  const auto found = keys_.find(offset);
  return found == keys_.end() || TurnOf(found->second) == offset;
}

std::vector<int64_t> KeyLines::Within(OffsetRange offsets) const {
  std::vector<int64_t> found;
  for (auto one = keys_.lower_bound(offsets.first); one != keys_.end() && one->first < offsets.end;
       ++one) {
    found.push_back(one->first);
  }
  return found;
}

std::vector<int64_t> KeyLines::NotedLocks() const {
  std::vector<int64_t> offsets;
  offsets.reserve(locks_.size());
  for (const auto& [key, offset] : locks_) offsets.push_back(offset);
  return offsets;
}

KeyLines::Line KeyLines::Longest() const {
  Line longest;
  Line line;
  std::optional<KeyHash> key_of_line;
  for (const auto& [key, offset] : lines_) {
    if (std::exchange(key_of_line, key) != key) line = {.first_offset = offset};
    if (++line.records > longest.records) longest = line;
  }
  return longest;
}

void KeyLines::Add(int64_t offset, KeyHash key) {
  keys_.emplace_hint(keys_.end(), offset, key);
  lines_.emplace(key, offset);
}

void KeyLines::NoteLock(int64_t offset) { locks_.emplace(keys_.at(offset), offset); }

std::optional<int64_t> KeyLines::EndLock(int64_t offset) {
  const KeyHash key = keys_.at(offset);
  locks_.erase({key, offset});
  return TurnOf(key);
}

std::optional<int64_t> KeyLines::Remove(int64_t offset) {
  const KeyHash key = keys_.extract(offset).mapped();
  lines_.erase({key, offset});
  locks_.erase({key, offset});
  return TurnOf(key);
}

}  // namespace jangada::server::queues
