// CommitOrder: keeps a member's late commit from undoing its newer ones. A client that has waited
// too long closes its connection and commits on over a new one, while its kernel still sends what
// the old one held. That request names the same member and generation, and may arrive a minute
// later. Only the age of its connection tells it from a deliberate rewind.
#pragma once

#include <cstdint>
#include <memory>

namespace jangada::server::groups {

class CommitOrder {
 public:
  /// A commit counts as under way while its ticket is held.
  using Ticket = std::shared_ptr<const void>;

  /// For a member that has committed nothing.
  CommitOrder() = default;
  /// For a member that may have committed at another coordinator until `since_us`.
  explicit CommitOrder(int64_t since_us) : newest_us_(since_us) {}

  /// Whether a commit may undo a newer one. `connected_us`: when its connection was opened.
  /// `rewinds`: one of its offsets lies before the committed one.
  [[nodiscard]] bool IsLate(int64_t connected_us, bool rewinds) const {
    return connected_us < newest_us_ && (rewinds || !under_way_.expired());
  }

  /// Notes a commit that is not late.
  [[nodiscard]] Ticket Enter(int64_t connected_us) {
    if (has_committed_ && connected_us < newest_us_) return nullptr;
    has_committed_ = true;
    newest_us_ = connected_us;
    Ticket ticket = std::make_shared<bool>();
    under_way_ = ticket;
    return ticket;
  }

 private:
  int64_t newest_us_ = 0;  // when the newest connection that brought a commit was opened
  bool has_committed_ = false;
  std::weak_ptr<const void> under_way_;  // the last commit of that connection
};

}  // namespace jangada::server::groups
