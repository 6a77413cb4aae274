// ChangeJournal: which members of a group differ from what its log says, and the answers that wait
// for that. One write is under way at a time and holds all that has changed, so the log only knows
// states that the group was in. What fails to be written goes into the next write: then it does not
// matter whether the failed one is committed after all. Pure: time is an argument.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/callback.h"
#include "server/groups/requests.h"

namespace jangada::server::groups {

class ChangeJournal {
 public:
  /// A change of the group's head.
  void Note() { changed_ = true; }
  void Note(const std::string& member_id);
  /// Calls `then` once the log holds the member as it is now, perhaps at once; or with the reason
  /// why it does not.
  void WhenWritten(const std::string& member_id, Callback<GroupError> then);

  /// The members that are to be written now. nullopt: nothing is.
  std::optional<std::set<std::string>> Take();
  /// The fate of what was taken last.
  void OnWritten(GroupError fate, int64_t now_us);
  void OnTime(int64_t now_us);
  std::optional<int64_t> next_due_us() const { return retry_us_; }
  /// Ends all waits with `why`.
  void Fail(GroupError why);

  bool IsClean() const { return !changed_ && !writing_; }
  size_t waits() const { return present_.waits.size() + next_.waits.size(); }

 private:
  struct Write {
    std::set<std::string> members;
    std::vector<Callback<GroupError>> waits;
  };

  bool writing_ = false;
  Write present_;  // empty unless writing_
  bool changed_ = false;
  Write next_;  // empty unless changed_
  std::optional<int64_t> retry_us_;
};

}  // namespace jangada::server::groups
