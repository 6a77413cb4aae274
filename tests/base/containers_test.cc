// PersistentMap and CompactQueue against the standard containers, and what their operations cost.
#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "base/compact_queue.h"
#include "base/persistent_map.h"
#include "base/random.h"

namespace jangada {
namespace {

using Map = PersistentMap<uint64_t, uint64_t>;
using Model = std::map<uint64_t, uint64_t>;
constexpr uint64_t kKeys = 1'500;  // a value modulo this is its key

bool Equals(const Map& map, const Model& model) {
  const auto same = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second == b.second;
  };
  return map.size() == model.size() && std::ranges::equal(map, model, same);
}

TEST(PersistentMapTest, BehavesLikeAMapAndLeavesItsCopiesAlone) {
  Random random(1);
  Map map;
  Model model;
  for (int round = 0; round < 600; ++round) {
    const Map older = map;
    Model replayed = model;
    const bool grows = round / 150 % 2 == 0;
    for (uint64_t left = random.Below(40); left > 0; --left) {
      const uint64_t key = random.Below(kKeys);
      const auto next = model.lower_bound(key);
      ASSERT_EQ(map.contains(key), model.contains(key));
      ASSERT_EQ(map.lower_bound(key) == map.end(), next == model.end());
      if (random.Chance(grows ? 9 : 1, 10)) {
        map[key] = model[key] = key + kKeys * random.Below(3);
      } else if (next != model.end()) {
        ASSERT_EQ(map.lower_bound(key)->second, next->second);
        map.erase(next->first);
        model.erase(next);
      }
    }
    ASSERT_TRUE(Equals(map, model));
    ASSERT_TRUE(Equals(older, replayed));
    map.VisitChangesSince(older, [&](const uint64_t* before, const uint64_t* now) {
      EXPECT_FALSE(before && now && *before == *now);
      EXPECT_TRUE(!before || replayed.erase(*before % kKeys) == 1);
      EXPECT_TRUE(!now || replayed.emplace(*now % kKeys, *now).second);
    });
    ASSERT_TRUE(replayed == model);
  }
}

/// Counts its copies and comparisons.
struct Counted {
  static inline size_t work = 0;
  Counted() = default;
  Counted(const Counted&) { ++work; }
  Counted& operator=(const Counted&) {
    ++work;
    return *this;
  }
  bool operator==(const Counted&) const { return ++work > 0; }
};

TEST(PersistentMapTest, ANewVersionAndItsChangesCostOneChunk) {
  PersistentMap<int, Counted> older;
  for (int key = 0; key < 50'000; ++key) older[2 * key];
  Counted::work = 0;
  auto map = older;
  EXPECT_TRUE(map.IsSameVersion(older));
  map[777];
  EXPECT_FALSE(map.IsSameVersion(older));
  int changes = 0;
  map.VisitChangesSince(older, [&](const Counted*, const Counted*) { ++changes; });
  EXPECT_EQ(changes, 1);
  EXPECT_LE(Counted::work, 3 * Map::kMaxChunk);
}

TEST(CompactQueueTest, BehavesLikeADeque) {
  Random random(1);
  CompactQueue<int> queue;
  std::deque<int> model;
  for (int i = 0; i < 20'000; ++i) {
    const uint64_t what = random.Below(model.empty() ? 3 : 6);
    const auto step = [&](auto& one) {
      if (what < 2) one.push_back(i);
      if (what == 2) one.push_front(i);
      if (what == 3) one.pop_back();
      if (what > 3) one.pop_front();
    };
    step(queue);
    step(model);
    ASSERT_TRUE(std::ranges::equal(queue, model));
  }
}

TEST(CompactQueueTest, ReleasesWhatIsPoppedAndItsMemoryWhenEmpty) {
  CompactQueue<std::shared_ptr<int>> queue;
  EXPECT_EQ(queue.capacity(), 0u);
  const auto item = std::make_shared<int>();
  for (int i = 0; i < 10'000; ++i) {
    queue.push_back(item);
    if (i >= 100) queue.pop_front();
    ASSERT_EQ(item.use_count() - 1, std::ssize(queue));
  }
  EXPECT_LE(queue.capacity(), 400u);
  queue.clear();
  EXPECT_EQ(queue.capacity(), 0u);
}

}  // namespace
}  // namespace jangada
