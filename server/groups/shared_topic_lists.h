// SharedTopicLists: the lists of topics that the patterns of a group's members match. Members
// mostly have the same, so each different list is kept and counted once. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "server/groups/consumer_records.h"
#include "server/groups/consumer_requests.h"

namespace jangada::server::groups {

class SharedTopicLists {
 public:
  struct List {
    TopicNames topics;
    size_t users = 0;
  };

  /// The shared list that equals `topics`. Its caller must Release it.
  TopicNames Acquire(const TopicNames& topics) {
    const size_t place = PlaceOf(topics);
    if (place == lists_.size()) {
      lists_.push_back({topics});
      bytes_ += BytesOf(*topics);
    }
    ++lists_[place].users;
    return lists_[place].topics;
  }
  /// Does nothing with null. REQUIRES: Acquire has returned `topics`.
  void Release(const TopicNames& topics) {
    const auto found = std::ranges::find(lists_, topics, &List::topics);
    if (topics == nullptr || --found->users > 0) return;
    bytes_ -= BytesOf(*topics);
    lists_.erase(found);
  }

  bool Has(const TopicNames& topics) const { return PlaceOf(topics) < lists_.size(); }
  const std::vector<List>& lists() const { return lists_; }
  size_t bytes() const { return bytes_; }

 private:
  size_t PlaceOf(const TopicNames& topics) const {
    const auto found = std::ranges::find_if(lists_, [&topics](const List& list) {
      return list.topics == topics || *list.topics == *topics;
    });
    return static_cast<size_t>(found - lists_.begin());
  }

  std::vector<List> lists_;
  size_t bytes_ = 0;
};

}  // namespace jangada::server::groups
