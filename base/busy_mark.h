// BusyMark: tells that an operation is under way, so that no second one begins. The mark is set
// while the operation's Hold exists. A completion that owns the hold therefore clears the mark on
// every path: after a success, after an error, and when it is dropped. On one executor; a hold may
// outlive its mark.
#pragma once

#include <memory>

#include "base/check.h"

namespace jangada {

class BusyMark {
 public:
  /// Copies share the hold.
  class Hold {
   public:
    Hold() = default;

    /// Clears the mark at once, for a completion that may begin the next operation.
    void Release() const {
      if (is_held_ != nullptr) *is_held_ = false;
    }

   private:
    friend class BusyMark;
    std::shared_ptr<bool> is_held_;
  };

  BusyMark() = default;
  BusyMark(const BusyMark&) = delete;
  BusyMark& operator=(const BusyMark&) = delete;

  bool is_set() const {
    const std::shared_ptr<const bool> is_held = is_held_.lock();
    return is_held != nullptr && *is_held;
  }

  /// REQUIRES: !is_set().
  [[nodiscard]] Hold Set() {
    CHECK(!is_set());
    Hold hold;
    hold.is_held_ = std::make_shared<bool>(true);
    is_held_ = hold.is_held_;
    return hold;
  }

 private:
  std::weak_ptr<const bool> is_held_;
};

}  // namespace jangada
