#include "server/groups/assignor.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace jangada::server::groups {
namespace {

/// Who wants which topic. Members that subscribe to the same list form a pool, so the work grows
/// with the different lists and not with the members times the topics.
class Takers {
 public:
  explicit Takers(const std::vector<AssignedMember>& members) : pools_of_member_(members.size()) {
    std::map<std::vector<std::string>, size_t> named;
    std::map<TopicNames, size_t> matched;
    for (size_t i = 0; i < members.size(); ++i) {
      Join(named.try_emplace(members[i].topics, pools_.size()).first->second, members[i].topics, i);
      const TopicNames& list = members[i].matched_topics;
      if (list != nullptr) Join(matched.try_emplace(list, pools_.size()).first->second, *list, i);
    }
  }

  /// For each topic the pools that want it, ascending.
  const std::map<std::string_view, std::vector<size_t>>& by_topic() const { return by_topic_; }
  /// For each pool its members, ascending.
  const std::vector<std::vector<size_t>>& pools() const { return pools_; }
  const std::vector<size_t>& PoolsOf(size_t member) const { return pools_of_member_[member]; }

  bool Wants(size_t member, const std::string& topic) const {
    return std::ranges::any_of(PoolsOf(member), [&pools = by_topic_.at(topic)](size_t pool) {
      return std::ranges::binary_search(pools, pool);
    });
  }

 private:
  void Join(size_t pool, const std::vector<std::string>& topics, size_t member) {
    if (pool == pools_.size()) {
      pools_.emplace_back();
      for (const std::string& topic : topics) {
        std::vector<size_t>& pools = by_topic_[topic];
        if (pools.empty() || pools.back() != pool) pools.push_back(pool);
      }
    }
    pools_[pool].push_back(member);
    pools_of_member_[member].push_back(pool);
  }

  std::map<std::string_view, std::vector<size_t>> by_topic_;
  std::vector<std::vector<size_t>> pools_;
  std::vector<std::vector<size_t>> pools_of_member_;
};

/// How many partitions each member has, and which of a topic's takers has the fewest.
class Loads {
 public:
  Loads(const Takers& takers, size_t members) : takers_(takers), counts_(members, 0) {
    for (const std::vector<size_t>& pool : takers.pools()) {
      std::set<Load>& loads = by_pool_.emplace_back();
      for (const size_t member : pool) loads.emplace(0, member);
    }
  }

  size_t Of(size_t member) const { return counts_[member]; }

  void Set(size_t member, size_t count) {
    for (const size_t pool : takers_.PoolsOf(member)) {
      std::set<Load>& loads = by_pool_[pool];
      const bool is_watched = std::ranges::binary_search(watched_, pool);
      if (is_watched) least_.erase(least_.find(*loads.begin()));
      loads.erase({counts_[member], member});
      loads.emplace(count, member);
      if (is_watched) least_.insert(*loads.begin());
    }
    counts_[member] = count;
  }

  /// The first of equals. It is quick while the topic's pools stay the same from call to call.
  size_t LeastLoaded(const std::vector<size_t>& pools) {
    if (std::exchange(last_asked_, &pools) != &pools && pools != watched_) {
      watched_ = pools;
      least_.clear();
      for (const size_t pool : pools) least_.insert(*by_pool_[pool].begin());
    }
    return least_.begin()->second;
  }

 private:
  using Load = std::pair<size_t, size_t>;  // a count, and its member

  const Takers& takers_;
  std::vector<size_t> counts_;  // by member
  std::vector<std::set<Load>> by_pool_;
  const std::vector<size_t>* last_asked_ = nullptr;
  std::vector<size_t> watched_;  // the pools of the last question
  std::multiset<Load> least_;    // the first of each of them
};

class Balance {
 public:
  Balance(const std::vector<AssignedMember>& members,
          const std::map<std::string, int32_t>& partitions)
      : members_(members), takers_(members), loads_(takers_, members.size()) {
    for (const auto& [topic, count] : partitions) {
      const auto pools = takers_.by_topic().find(topic);
      if (pools == takers_.by_topic().end() || count <= 0) continue;
      topics_[topic] = {&pools->second, std::vector<Owner>(static_cast<size_t>(count))};
      total_ += static_cast<size_t>(count);
    }
  }

  void KeepWhatIsRead() {
    for (size_t i = 0; i < members_.size(); ++i) {
      size_t kept = 0;
      for (const TopicPartition& where : members_[i].reading) {
        const auto topic = topics_.find(where.topic);
        const auto number = static_cast<size_t>(where.partition);
        if (topic == topics_.end() || number >= topic->second.owners.size()) continue;
        Owner& owner = topic->second.owners[number];
        if (owner || !takers_.Wants(i, where.topic)) continue;
        owner = i;
        ++kept;
      }
      loads_.Set(i, kept);
    }
  }

  void GiveOutTheRest() {
    for (auto& [name, topic] : topics_) {
      for (Owner& owner : topic.owners) {
        if (owner) continue;
        owner = loads_.LeastLoaded(*topic.pools);
        loads_.Set(*owner, loads_.Of(*owner) + 1);
      }
    }
  }

  /// Those above the average give first, so that nobody gives what it must get back from another.
  void Even() {
    const size_t average = total_ / std::max<size_t>(members_.size(), 1);
    for (const size_t keep : {average + 1, average, size_t{0}}) TakeFromThoseAbove(keep);
  }

  /// Each move lessens the sum of the squares of the counts, so it comes to an end.
  void TakeFromThoseAbove(size_t keep) {
    for (bool moved = true; moved;) {
      moved = false;
      for (auto& [name, topic] : topics_) {
        for (Owner& owner : topic.owners) {
          if (loads_.Of(*owner) <= keep) continue;
          const size_t least = loads_.LeastLoaded(*topic.pools);
          if (loads_.Of(least) + 1 >= loads_.Of(*owner)) continue;
          loads_.Set(*owner, loads_.Of(*owner) - 1);
          loads_.Set(least, loads_.Of(least) + 1);
          owner = least;
          moved = true;
        }
      }
    }
  }

  Assignments Result() const {
    Assignments assignments;
    std::vector<std::vector<TopicPartition>*> by_member;
    for (const AssignedMember& member : members_)
      by_member.push_back(&assignments[member.member_id]);
    for (const auto& [name, topic] : topics_) {
      int32_t partition = 0;
      for (const Owner& owner : topic.owners) {
        by_member[*owner]->push_back({std::string(name), partition++});
      }
    }
    return assignments;
  }

 private:
  using Owner = std::optional<size_t>;
  struct Topic {
    const std::vector<size_t>* pools = nullptr;
    std::vector<Owner> owners;  // by partition
  };

  const std::vector<AssignedMember>& members_;
  const Takers takers_;
  Loads loads_;
  std::map<std::string_view, Topic> topics_;
  size_t total_ = 0;  // of all their partitions
};

}  // namespace

Assignments Assign(const std::vector<AssignedMember>& members,
                   const std::map<std::string, int32_t>& partitions) {
  Balance balance(members, partitions);
  balance.KeepWhatIsRead();
  balance.GiveOutTheRest();
  balance.Even();
  return balance.Result();
}

Assignments AssignRanges(const std::vector<AssignedMember>& members,
                         const std::map<std::string, int32_t>& partitions) {
  Assignments assignments;
  for (const AssignedMember& member : members) assignments[member.member_id];
  const Takers takers(members);
  std::map<std::vector<size_t>, std::vector<size_t>> members_of_pools;
  for (const auto& [topic, count] : partitions) {
    const auto pools = takers.by_topic().find(topic);
    if (pools == takers.by_topic().end()) continue;
    const auto [known, is_first] = members_of_pools.try_emplace(pools->second);
    std::vector<size_t>& wanting = known->second;
    if (is_first) {
      for (const size_t pool : pools->second) {
        wanting.insert(wanting.end(), takers.pools()[pool].begin(), takers.pools()[pool].end());
      }
      std::ranges::sort(wanting);
      wanting.erase(std::ranges::unique(wanting).begin(), wanting.end());
    }
    auto left = static_cast<int32_t>(wanting.size());
    for (int32_t next = 0, i = 0; next < count; ++i, --left) {
      auto& assigned = assignments[members[wanting[static_cast<size_t>(i)]].member_id];
      for (const int32_t end = next + (count - next + left - 1) / left; next < end; ++next) {
        assigned.push_back({topic, next});
      }
    }
  }
  return assignments;
}

}  // namespace jangada::server::groups
