// PersistentMap: an ordered map whose copies share their memory. A copy costs one pointer; a change
// copies one chunk of entries and the list of chunks; two versions are compared without a look at
// the chunks that they share. It reads like std::map, but every change invalidates its iterators.
// Different copies may be used by different threads.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"

namespace jangada {

template <class Key, class Value>
class PersistentMap {
 public:
  using value_type = std::pair<Key, Value>;
  static constexpr size_t kMaxChunk = 128;

 private:
  using Chunk = std::vector<value_type>;  // sorted, never empty
  using Chunks = std::vector<std::shared_ptr<Chunk>>;

 public:
  class const_iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = PersistentMap::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    const_iterator() = default;
    reference operator*() const { return (**chunk_)[index_]; }
    pointer operator->() const { return &**this; }
    const_iterator& operator++() {
      if (++index_ == (*chunk_)->size()) NextChunk();
      return *this;
    }
    const_iterator operator++(int) {
      const const_iterator before = *this;
      ++*this;
      return before;
    }
    bool operator==(const const_iterator&) const = default;

   private:
    friend PersistentMap;
    const_iterator(const std::shared_ptr<Chunk>* chunk, size_t index)
        : chunk_(chunk), index_(index) {}
    void NextChunk() {
      ++chunk_;
      index_ = 0;
    }

    const std::shared_ptr<Chunk>* chunk_ = nullptr;
    size_t index_ = 0;
  };

  size_t size() const { return empty() ? 0 : size_; }
  bool empty() const { return chunks_ == nullptr; }
  const_iterator begin() const { return {empty() ? nullptr : chunks_->data(), 0}; }
  const_iterator end() const { return {empty() ? nullptr : chunks_->data() + chunks_->size(), 0}; }

  const_iterator lower_bound(const Key& key) const {
    if (empty()) return end();
    const std::shared_ptr<Chunk>& chunk = (*chunks_)[ChunkFor(key)];
    const auto index = static_cast<size_t>(LowerBound(*chunk, key) - chunk->begin());
    return index == chunk->size() ? end() : const_iterator(&chunk, index);
  }
  const_iterator find(const Key& key) const {
    const const_iterator found = lower_bound(key);
    return found != end() && found->first == key ? found : end();
  }
  bool contains(const Key& key) const { return find(key) != end(); }
  /// REQUIRES: contains(key).
  const Value& at(const Key& key) const {
    const const_iterator found = find(key);
    CHECK(found != end());
    return found->second;
  }

  /// Inserts a default value if the key is new. The reference is valid until this map is changed or
  /// copied.
  Value& operator[](const Key& key) {
    if (empty()) {
      chunks_ = std::make_shared<Chunks>(1, std::make_shared<Chunk>());
      size_ = 0;
    }
    if (const size_t number = ChunkFor(key); (*chunks_)[number]->size() == kMaxChunk) {
      if (!contains(key)) Split(number);
    }
    Chunk& chunk = Own(Own(chunks_)[ChunkFor(key)]);
    const auto place = LowerBound(chunk, key);
    if (place != chunk.end() && place->first == key) return place->second;
    ++size_;
    return chunk.emplace(place, key, Value())->second;
  }

  void erase(const Key& key) {
    if (!contains(key)) return;
    if (--size_ == 0) return clear();
    Chunks& chunks = Own(chunks_);
    const auto place = chunks.begin() + static_cast<std::ptrdiff_t>(ChunkFor(key));
    Chunk& chunk = Own(*place);
    chunk.erase(LowerBound(chunk, key));
    // A small chunk joins a neighbour, so that the list of chunks shrinks with the map.
    if (chunk.empty()) {
      chunks.erase(place);
    } else if (place == chunks.begin() || !JoinWithNext(place - 1)) {
      JoinWithNext(place);
    }
  }
  void clear() { chunks_.reset(); }

  /// Calls `visit(before, now)`, in the order of the keys, for each key whose value differs from
  /// that in `older`. The arguments point to the values; nullptr where a version lacks the key.
  template <class Visit>
  void VisitChangesSince(const PersistentMap& older, Visit visit) const {
    if (chunks_ == older.chunks_) return;
    const Value* const none = nullptr;
    const_iterator before = older.begin();
    const_iterator now = begin();
    while (before != older.end() && now != end()) {
      if (&*before == &*now) {
        before.NextChunk();
        now.NextChunk();
      } else if (before->first < now->first) {
        visit(&(before++)->second, none);
      } else if (now->first < before->first) {
        visit(none, &(now++)->second);
      } else {
        if (before->second != now->second) visit(&before->second, &now->second);
        ++before;
        ++now;
      }
    }
    for (; before != older.end(); ++before) visit(&before->second, none);
    for (; now != end(); ++now) visit(none, &now->second);
  }

  /// True if one is an unchanged copy of the other, or both are empty.
  bool IsSameVersion(const PersistentMap& other) const { return chunks_ == other.chunks_; }

 private:
  /// Copies what is shared. The count is read through a temporary owner, whose release orders the
  /// caller's writes after the reads of a thread that has just dropped its copy.
  template <class T>
  static T& Own(std::shared_ptr<T>& shared) {
    if (std::shared_ptr<T>(shared).use_count() > 2) shared = std::make_shared<T>(*shared);
    return *shared;
  }

  static typename Chunk::iterator LowerBound(Chunk& chunk, const Key& key) {
    return std::partition_point(chunk.begin(), chunk.end(),
                                [&key](const value_type& entry) { return entry.first < key; });
  }

  /// The first chunk that does not end before `key`, or else the last.
  size_t ChunkFor(const Key& key) const {
    const auto ends_before = [&key](const auto& chunk) { return chunk->back().first < key; };
    return static_cast<size_t>(
        std::partition_point(chunks_->begin(), chunks_->end() - 1, ends_before) - chunks_->begin());
  }

  void Split(size_t number) {
    Chunks& chunks = Own(chunks_);
    const auto place = chunks.begin() + static_cast<std::ptrdiff_t>(number);
    const std::shared_ptr<Chunk> full = *place;
    const auto middle = full->begin() + kMaxChunk / 2;
    *place = std::make_shared<Chunk>(middle, full->end());
    chunks.insert(place, std::make_shared<Chunk>(full->begin(), middle));
  }

  /// If both together are half full at most. REQUIRES: the list of chunks is not shared.
  bool JoinWithNext(typename Chunks::iterator place) {
    const auto next = place + 1;
    if (next == chunks_->end() || (*place)->size() + (*next)->size() > kMaxChunk / 2) return false;
    Chunk& chunk = Own(*place);
    chunk.insert(chunk.end(), (*next)->begin(), (*next)->end());
    chunks_->erase(next);
    return true;
  }

  std::shared_ptr<Chunks> chunks_;  // null if the map is empty
  size_t size_ = 0;                 // while it is not
};

}  // namespace jangada
