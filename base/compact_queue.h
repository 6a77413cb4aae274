// CompactQueue: a queue for objects that exist by the thousand. An empty std::deque takes some 650
// bytes, and a replica has a dozen queues that are nearly always empty; this one takes 32 bytes
// until it is used. Its elements lie in one vector, so unlike std::deque every change invalidates
// references. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace jangada {

template <class T>
class CompactQueue {
 public:
  using value_type = T;
  using iterator = typename std::vector<T>::iterator;
  using const_iterator = typename std::vector<T>::const_iterator;

  /// A queue that has become empty keeps at most this much memory for its next elements.
  static constexpr size_t kKeptBytes = 512;

  CompactQueue() = default;
  CompactQueue(const CompactQueue&) = default;
  CompactQueue& operator=(const CompactQueue&) = default;
  CompactQueue(CompactQueue&& other) noexcept
      : items_(std::move(other.items_)), head_(std::exchange(other.head_, 0)) {}
  CompactQueue& operator=(CompactQueue&& other) noexcept {
    items_ = std::exchange(other.items_, {});
    head_ = std::exchange(other.head_, 0);
    return *this;
  }

  bool empty() const { return items_.size() == head_; }
  size_t size() const { return items_.size() - head_; }
  size_t capacity() const { return items_.capacity(); }

  iterator begin() { return items_.begin() + static_cast<std::ptrdiff_t>(head_); }
  const_iterator begin() const { return items_.begin() + static_cast<std::ptrdiff_t>(head_); }
  iterator end() { return items_.end(); }
  const_iterator end() const { return items_.end(); }
  T& operator[](size_t index) { return items_[head_ + index]; }
  const T& operator[](size_t index) const { return items_[head_ + index]; }
  T& front() { return items_[head_]; }
  const T& front() const { return items_[head_]; }
  T& back() { return items_.back(); }
  const T& back() const { return items_.back(); }

  void push_back(T item) { items_.push_back(std::move(item)); }
  /// For putting back what was just popped; may move all elements.
  void push_front(T item) {
    if (head_ > 0) {
      items_[--head_] = std::move(item);
    } else {
      items_.insert(items_.begin(), std::move(item));
    }
  }
  void pop_front() {
    [[maybe_unused]] const T released = std::move(items_[head_++]);
    Compact();
  }
  void pop_back() {
    items_.pop_back();
    Compact();
  }
  template <class Predicate>
  void erase_if(Predicate gone) {
    items_.erase(std::remove_if(begin(), end(), gone), end());
    Compact();
  }
  void clear() {
    head_ = items_.size();
    Compact();
  }

 private:
  /// Moves no more elements than were popped since the last time.
  void Compact() {
    if (head_ < size()) return;
    items_.erase(items_.begin(), begin());
    head_ = 0;
    if (items_.empty() && capacity() * sizeof(T) > kKeptBytes) items_ = std::vector<T>();
  }

  std::vector<T> items_;
  size_t head_ = 0;  // the elements before it were popped and own nothing
};

}  // namespace jangada
