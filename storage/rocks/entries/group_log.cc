#include "storage/rocks/entries/group_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace jangada::storage {

raft::Term GroupView::TermOf(raft::Index index) const {
  const auto after =
      std::upper_bound(terms.begin(), terms.end(), index,
                       [](raft::Index i, const raft::TermRun& run) { return i < run.first_index; });
  CHECK(after != terms.begin());
  return std::prev(after)->term;
}

std::shared_ptr<const GroupView> GroupLog::View() const {
  return std::make_shared<const GroupView>(GroupView{first, empty() ? first - 1 : last.index,
                                                     end_offset, terms, open, bytes(), revision,
                                                     rewritten.indices});
}

std::shared_ptr<const GroupView> ViewTable::Find(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto it = views_.find(group);
  return it == views_.end() ? nullptr : it->second;
}

void ViewTable::Set(GroupId group, std::shared_ptr<const GroupView> view) {
  const std::lock_guard lock(mutex_);
  views_[group] = std::move(view);
}

void ViewTable::SetErased(GroupId group) {
  const std::lock_guard lock(mutex_);
  views_.erase(group);
  erased_[group.value() / kIdsOfBlock].set(group.value() % kIdsOfBlock);
}

void ViewTable::SetErasedBelow(GroupId next) {
  const std::lock_guard lock(mutex_);
  erased_below_ = std::max(erased_below_, next);
}

bool ViewTable::WasErased(GroupId group) const {
  const std::lock_guard lock(mutex_);
  const auto block = erased_.find(group.value() / kIdsOfBlock);
  if (block != erased_.end() && block->second.test(group.value() % kIdsOfBlock)) return true;
  return group < erased_below_ && !views_.contains(group);
}

std::vector<GroupId> ViewTable::Groups() const {
  std::vector<GroupId> groups;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [group, view] : views_) groups.push_back(group);
  }
  std::ranges::sort(groups);
  return groups;
}

}  // namespace jangada::storage
