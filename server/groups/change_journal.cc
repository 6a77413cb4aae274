#include "server/groups/change_journal.h"

#include <utility>

#include "base/check.h"

namespace jangada::server::groups {
namespace {

constexpr int64_t kRetryUs = 200'000;

}  // namespace

void ChangeJournal::Note(const std::string& member_id) {
  changed_ = true;
  next_.members.insert(member_id);
}

void ChangeJournal::WhenWritten(const std::string& member_id, Callback<GroupError> then) {
  if (next_.members.contains(member_id)) return next_.waits.push_back(std::move(then));
  if (present_.members.contains(member_id)) return present_.waits.push_back(std::move(then));
  then(GroupError::kNone);
}

std::optional<std::set<std::string>> ChangeJournal::Take() {
  if (writing_ || !changed_ || retry_us_) return std::nullopt;
  writing_ = true;
  changed_ = false;
  present_ = std::exchange(next_, {});
  return present_.members;
}

void ChangeJournal::OnWritten(GroupError fate, int64_t now_us) {
  CHECK(writing_);
  writing_ = false;
  if (fate == GroupError::kNone) {
    Write written = std::exchange(present_, {});
    for (Callback<GroupError>& then : written.waits) then(GroupError::kNone);
    return;
  }
  changed_ = true;
  next_.members.merge(std::exchange(present_.members, {}));
  retry_us_ = now_us + kRetryUs;
  // Clients give up after most other errors of a heartbeat.
  Fail(fate == GroupError::kNotCoordinator ? fate : GroupError::kNotAvailable);
}

void ChangeJournal::OnTime(int64_t now_us) {
  if (retry_us_ && *retry_us_ <= now_us) retry_us_.reset();
}

void ChangeJournal::Fail(GroupError why) {
  for (Write* write : {&present_, &next_}) {
    for (Callback<GroupError>& then : std::exchange(write->waits, {})) then(why);
  }
}

}  // namespace jangada::server::groups
