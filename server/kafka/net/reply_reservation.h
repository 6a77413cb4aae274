// ReplyReservation: one connection's place in the ReplyBudget, from the moment that its next
// request asks for room until that request starts. On the connection's thread.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/callback.h"
#include "server/kafka/net/reply_budget.h"

namespace jangada::server::kafka {

class ReplyReservation {
 public:
  /// Both outlive the connection.
  ReplyReservation(ReplyBudget& budget, const std::string& address)
      : budget_(budget), address_(address) {}

  /// False: it waits, and `granted` must take the share to OnGranted. REQUIRES: it does not wait.
  bool TryReserve(Callback<ReplyBudget::Share> granted) {
    if (!share_) share_ = budget_.Reserve(address_, this, std::move(granted));
    is_waiting_ = !share_;
    return !is_waiting_;
  }
  bool is_waiting() const { return is_waiting_; }
  void OnGranted(ReplyBudget::Share share) {
    if (std::exchange(is_waiting_, false)) share_ = std::move(share);
  }
  /// Empty if nothing is reserved.
  ReplyBudget::Share Take() {
    return std::exchange(share_, std::nullopt).value_or(ReplyBudget::Share());
  }
  /// Gives up the room, or the wait for it.
  void Cancel() {
    if (std::exchange(is_waiting_, false)) budget_.Cancel(address_, this);
    share_.reset();
  }

 private:
  ReplyBudget& budget_;
  const std::string& address_;
  std::optional<ReplyBudget::Share> share_;
  bool is_waiting_ = false;
};

}  // namespace jangada::server::kafka
