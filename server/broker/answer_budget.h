// AnswerBudget: a bound on the records that are fetched for clients and have not left yet, shared
// by address. An address gets answers in full up to half of the limit, and only that half counts
// against the others. Beyond it answers are small. An address that holds the whole limit is spent:
// it gets nothing until it has read some. Any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/troubles.h"

namespace jangada::server {

class AnswerBudget {
  struct State;

 public:
  /// However small the limit is, an address may hold two of the largest batches.
  static constexpr size_t kLeastOfAddressBytes = 32 << 20;
  /// Where all together hold twice what one may, an address is spent with one part in so many.
  static constexpr size_t kModestParts = 64;

  /// What one answer holds. It is given back when this goes, which may be after the AnswerBudget.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept { *this = std::move(other); }
    Share& operator=(Share&& other) noexcept {
      std::swap(state_, other.state_);
      std::swap(address_, other.address_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Share() { ShrinkTo(0); }

    size_t bytes() const { return bytes_; }

    // REQUIRES: these four are called on a share that ShareOf has made.

    /// Grows to `bytes` as far as there is room, and to `least` of them unless the address is
    /// spent.
    void Reserve(size_t bytes, size_t least) {
      const std::lock_guard lock(state_->mutex);
      if (bytes <= bytes_ || IsRefused()) return;
      Resize(std::min(bytes, std::max(least, bytes_ + state_->RoomOf(address_))));
    }
    /// False: it would have to grow, and the address is spent.
    [[nodiscard]] bool TryResize(size_t bytes) {
      const std::lock_guard lock(state_->mutex);
      if (bytes > bytes_ && IsRefused()) return false;
      Resize(bytes);
      return true;
    }
    /// Counts what is held already.
    void GrowTo(size_t bytes) {
      const std::lock_guard lock(state_->mutex);
      Resize(std::max(bytes, bytes_));
    }
    /// The answer has filled this share, which is smaller than was asked for. That is a shortage
    /// unless the share is as large as any can be.
    void NoteTooSmall() {
      const std::lock_guard lock(state_->mutex);
      if (bytes_ < state_->half) state_->NoteShortage(address_);
    }

    void ShrinkTo(size_t bytes) {
      if (bytes >= bytes_) return;
      const std::lock_guard lock(state_->mutex);
      Resize(bytes);
    }

   private:
    friend class AnswerBudget;

    // REQUIRES: the mutex is held.
    bool IsRefused() const {
      if (!state_->IsSpent(state_->HeldBy(address_) - bytes_, state_->used - bytes_)) return false;
      state_->NoteShortage(address_);
      troubles::Note(kHeldBack, "the last for " + address_);
      return true;
    }
    void Resize(size_t bytes) {
      if (bytes == bytes_) return;
      const auto held = state_->by_address.try_emplace(address_, 0).first;
      state_->counted -= std::min(held->second, state_->half);
      held->second = held->second - bytes_ + bytes;
      state_->counted += std::min(held->second, state_->half);
      state_->used = state_->used - bytes_ + bytes;
      if (held->second == 0) {
        state_->by_address.erase(held);
        state_->last_shortage_at.erase(address_);
      }
      bytes_ = bytes;
    }

    std::shared_ptr<State> state_;
    std::string address_;
    size_t bytes_ = 0;
  };

  explicit AnswerBudget(size_t limit) : state_(std::make_shared<State>(limit)) {}

  /// It holds nothing yet.
  Share ShareOf(const std::string& address) const {
    Share share;
    share.state_ = state_;
    share.address_ = address;
    return share;
  }

  size_t used() const {
    const std::lock_guard lock(state_->mutex);
    return state_->used;
  }
  /// A number that rises whenever an answer lacks room which the answers of `address` take.
  uint64_t LastShortageBy(const std::string& address) const {
    const std::lock_guard lock(state_->mutex);
    const auto own = state_->last_shortage_at.find(address);
    return std::max(state_->last_shortage_of_node,
                    own == state_->last_shortage_at.end() ? 0 : own->second);
  }

 private:
  static constexpr troubles::Trouble kHeldBack = {
      .kind = "answers_held_back",
      .severity = troubles::Severity::kNotice,
      .what = "held records back from consumers",
      .impact = "their address has not read what it fetched before",
      .next = "find the consumer that does not read, or give the node more memory"};

  struct State {
    explicit State(size_t its_limit)
        : limit(its_limit), half(limit / 2), most(std::max(limit, kLeastOfAddressBytes)) {}

    size_t HeldBy(const std::string& address) const {
      const auto known = by_address.find(address);
      return known == by_address.end() ? 0 : known->second;
    }
    size_t RoomOf(const std::string& address) const {
      return std::min(half - std::min(half, HeldBy(address)), limit - std::min(limit, counted));
    }
    bool IsSpent(size_t held, size_t held_by_all) const {
      return held >= (held_by_all >= 2 * most ? most / kModestParts : most);
    }
    /// Blames the address alone if its own answers leave it less room than those of all do.
    void NoteShortage(const std::string& address) {
      const size_t held = HeldBy(address);
      if (used >= 2 * most || RoomOf(address) < half - std::min(half, held)) {
        last_shortage_of_node = ++shortages;
      } else if (held > 0) {
        last_shortage_at[address] = ++shortages;
      }
    }

    const size_t limit;
    const size_t half;
    const size_t most;  // of one address

    std::mutex mutex;  // guards the rest
    std::map<std::string, size_t> by_address;
    size_t used = 0;     // their sum
    size_t counted = 0;  // the same, with no more than `half` of each
    uint64_t shortages = 0;
    uint64_t last_shortage_of_node = 0;
    std::map<std::string, uint64_t> last_shortage_at;  // only addresses of by_address
  };

  const std::shared_ptr<State> state_;
};

}  // namespace jangada::server
