// What every LogStore promises about gaps and thinned entries.
#include <algorithm>
#include <span>
#include <vector>

#include "base/random.h"
#include "storage/record_batch/marker.h"
#include "storage/sparse_index.h"
#include "tests/storage/log_store_contract.h"

namespace jangada::storage {
namespace {

using Entries = std::vector<raft::Entry>;

constexpr raft::Index kEnd = raft::Index{1} << 60;
constexpr raft::Index kBillions = 5'000'000'000;

/// In these logs entry `index` has offset index - 1.
raft::Entry Gap(raft::Index first, raft::Index last, raft::Term term = 1) {
  return MakeGap({first, last}, term, static_cast<int64_t>(last));
}
Entries Plain(raft::Index first, raft::Index last, size_t bytes = 100, raft::Term term = 1) {
  return MakeEntries(first, last, term, static_cast<int64_t>(first) - 1, 1, bytes);
}
raft::Entry One(raft::Index index, size_t bytes = 100, raft::Term term = 1) {
  return Plain(index, index, bytes, term).front();
}

template <class T>
class GapContract : public LogStoreContract<T> {
 protected:
  Entries All(raft::Index first = 1) { return this->call().Read(kGroup, {first, kEnd}).value(); }
  void Append(Entries entries) { this->call().Append(kGroup, std::move(entries)).value(); }
  void Replace(Entries entries) { this->call().Replace(kGroup, std::move(entries)).value(); }
  void TrimBelow(raft::Index index, raft::Index checkpoint) {
    this->call()
        .Persist({.group = kGroup,
                  .checkpoint = CheckpointAt({checkpoint, 1}, static_cast<int64_t>(checkpoint)),
                  .trim_below = index})
        .value();
  }
};
TYPED_TEST_SUITE(GapContract, StoreKinds);

TYPED_TEST(GapContract, AppendedGapsAreReadFromAnyIndexAndOffset) {
  const Entries log = {Gap(1, 9), One(10), Gap(11, kBillions, 2), One(kBillions + 1, 100, 2),
                       Gap(kBillions + 2, kBillions + 9, 3)};
  this->Append(log);
  for (int life = 0; life < 2; ++life, this->Restart()) {
    EXPECT_EQ(this->All(), log);
    EXPECT_EQ(*this->call().Read(kGroup, {500, 501}), Entries{Gap(500, kBillions, 2)});
    EXPECT_EQ(*this->call().ReadOffset(kGroup, 0, kEnd), (Entries{log[1], log[3]}));
    EXPECT_EQ(*this->call().ReadOffset(kGroup, 10, kEnd), Entries{log[3]});
    EXPECT_EQ(*this->call().ReadOffset(kGroup, 777, kBillions - 1), Entries());
    EXPECT_EQ(*this->call().ReadOffset(kGroup, kBillions + 3, kEnd), Entries());
    EXPECT_EQ(this->call().FindTimestamp(kGroup, 20'000, kEnd)->offset, int64_t{kBillions});
    EXPECT_EQ(this->call().Verify(kGroup)->damaged, 0U);
    EXPECT_EQ(this->call().ReadSparse(kGroup)->front().base_offset, 0);
    EXPECT_EQ(this->store().LogBytes(kGroup), BytesOf(log));
    const GroupState state = this->call().Reload(kGroup).value();
    EXPECT_EQ(state.last, (raft::Position{kBillions + 9, 3}));
    EXPECT_EQ(state.end_offset, int64_t{kBillions + 9});
    EXPECT_EQ(state.terms, (std::vector<raft::TermRun>{{1, 1}, {11, 2}, {kBillions + 2, 3}}));
  }
}

TYPED_TEST(GapContract, AGapBecomesOneWithThoseThatItOverlapsAndIsNeverReplacedByLess) {
  this->Append(Plain(1, 30));
  this->Replace({Gap(2, 5), Gap(8, 12), Gap(15, 20)});
  this->Replace({Gap(5, 8), One(10), Gap(13, 13), Gap(17, 18), Gap(20, 22), Gap(22, 29)});
  const Entries expected = {One(1), Gap(2, 12), Gap(13, 13), One(14), Gap(15, 29), One(30)};
  EXPECT_EQ(this->All(), expected);
  this->Replace({Gap(14, 14, 2), One(29), Gap(30, 31)});  // none of them is held
  this->Restart();
  EXPECT_EQ(this->All(), expected);
  EXPECT_EQ(this->store().LogBytes(kGroup), BytesOf(expected));
}

TYPED_TEST(GapContract, ATrimCutsTheFrontOfAGapAndKeepsItsOffsets) {
  this->Append({One(1), One(2), Gap(3, 90), One(91), One(92)});
  this->TrimBelow(50, 91);
  this->Replace({Gap(2, 91)});
  for (int life = 0; life < 2; ++life, this->Restart()) {
    EXPECT_EQ(this->call().Reload(kGroup)->first_index, 50U);
    EXPECT_EQ(this->call().Read(kGroup, {49, 92}).error().code, ErrorCode::kNotFound);
    EXPECT_EQ(this->All(50), (Entries{Gap(50, 91), One(92)}));
    EXPECT_EQ(this->call().ReadOffset(kGroup, 1, kEnd).error().code, ErrorCode::kOffsetOutOfRange);
    EXPECT_EQ(*this->call().ReadOffset(kGroup, 2, kEnd), Entries{One(92)});
  }
}

TYPED_TEST(GapContract, ATailBehindAGapIsTruncatedByEntriesOrByAGap) {
  this->Append(Plain(1, 40, 8000));
  this->Replace({Gap(2, 30)});
  this->Append({One(31, 100, 2), One(32, 100, 2)});
  this->Append({Gap(32, 70, 3), One(71, 100, 3)});
  const Entries expected = {One(1, 8000), Gap(2, 30), One(31, 100, 2), Gap(32, 70, 3),
                            One(71, 100, 3)};
  for (int life = 0; life < 2; ++life, this->Restart()) {
    EXPECT_EQ(this->All(), expected);
    EXPECT_EQ(this->store().LogBytes(kGroup), BytesOf(expected));
    EXPECT_EQ(*this->call().ReadOffset(kGroup, 31, kEnd), Entries{expected.back()});
  }
}

TYPED_TEST(GapContract, AbortedTransactionsGoWithTheirMarkers) {
  Entries log = Plain(1, 400);
  for (int64_t offset = 1; offset < 400; offset += 2) {
    log[offset].payload = EncodeMarker(
        {.producer_id = offset, .first_offset = offset - 1, .stable_offset = offset + 1});
  }
  this->Append(log);
  this->Replace({Gap(3, 4), Gap(5, 5), Gap(7, 398)});
  this->Restart();
  std::vector<int64_t> markers;
  for (const auto aborted = this->call().ReadAborted(kGroup, 0, 400); const auto& one : *aborted) {
    markers.push_back(one.marker_offset);
  }
  EXPECT_EQ(markers, (std::vector<int64_t>{1, 5, 399}));
}

TYPED_TEST(GapContract, TheCleanersMarkStaysUntilItIsReplaced) {
  const CleanedMark mark{7, 3, 1000, 20, 5};
  this->call().Persist({.group = kGroup, .entries = Plain(1, 9), .cleaned = mark}).value();
  this->call().Persist({.group = kGroup, .install = {{CheckpointAt({20, 1}, 20)}}}).value();
  this->Restart();
  EXPECT_EQ(this->LoadOne().cleaned, mark);
  this->call().Persist({.group = kGroup, .cleaned = CleanedMark()}).value();
  EXPECT_EQ(this->call().Reload(kGroup)->cleaned, CleanedMark());
}

/// Random appends, rewrites, trims and truncations, on the real store and on the one in memory.
class BothStores : public ::testing::TestWithParam<uint64_t> {
 protected:
  Caller real() { return Caller(real_.store(), shard_); }
  Caller model() { return Caller(model_.store(), shard_); }
  size_t Size() { return size_t{20} << random_.Below(random_.Chance(1, 4) ? 11 : 3); }

  GroupWrite Appending() {
    GroupWrite write{kGroup};
    if (last_ > committed_ && random_.Chance(1, 3)) {
      last_ = random_.Between(committed_, last_ - 1);
      ++term_;
    }
    for (uint64_t left = random_.Between(1, random_.Chance(1, 8) ? 900 : 40); left > 0; --left) {
      const raft::Index first = last_ + 1;
      const bool is_gap = random_.Chance(1, 50);
      last_ += is_gap ? random_.Between(1, 2000) : 1;
      if (is_gap) committed_ = last_;
      write.entries.push_back(is_gap ? Gap(first, last_, term_) : One(last_, Size(), term_));
    }
    return write;
  }

  GroupWrite Rewriting(const Entries& log) {
    GroupWrite write{kGroup};
    const uint64_t longest = uint64_t{1} << random_.Below(11);
    size_t at = random_.Below(log.size());
    for (int left = 20; left > 0 && at < log.size(); --left, at += random_.Below(longest + 2)) {
      const raft::Entry& first = log[at];
      const size_t end = std::min(log.size(), at + random_.Between(1, longest));
      while (at + 1 < end && log[at + 1].term == first.term) ++at;
      const raft::Entry& last = log[at];
      if (!write.replacements.empty() && write.replacements.back().index == last.index) continue;
      write.replacements.push_back(
          random_.Chance(1, 2)
              ? One(last.index, Size(), last.term)
              : Gap(random_.Between(first.first_index(), first.index), last.index, last.term));
      committed_ = std::max(committed_, last.index);
    }
    return write;
  }

  GroupWrite Trimming(const Entries& log) {
    const raft::Entry& covered = log[random_.Below(log.size()) / 3];
    first_ = random_.Between(covered.first_index(), covered.index);
    committed_ = std::max(committed_, covered.index);
    return {.group = kGroup,
            .checkpoint = CheckpointAt(covered.position(), static_cast<int64_t>(covered.index)),
            .trim_below = first_};
  }

  void ExpectSparseRowsFit(const Entries& log) {
    const std::vector<SparseRow> rows = real().ReadSparse(kGroup).value();
    const int64_t trimmed_bytes = real_.store().LogBytes(kGroup).value_or(-1) - BytesOf(log);
    ASSERT_GE(trimmed_bytes, 0);
    ASSERT_LE(trimmed_bytes, first_ == 1 ? 0 : 3 * kSparseBytes);
    // A stretch that was trimmed whole may still count in the total, and is no row.
    int64_t bytes = -1;
    auto entry = log.begin();
    for (const SparseRow& row : std::span(rows).subspan(1)) {
      int64_t between = 0;
      for (; entry->first_index() < row.index; ++entry) between += BytesOf({*entry});
      ASSERT_EQ(entry->first_index(), row.index);
      ASSERT_EQ(row.base_offset, static_cast<int64_t>(row.index) - 1);
      ASSERT_TRUE(bytes < 0 || row.bytes_before == bytes + between);
      bytes = row.bytes_before;
    }
  }

  void ExpectSameSearches() {
    for (int i = 0; i < 5; ++i) {
      const auto offset = static_cast<int64_t>(random_.Between(first_ - 1, last_));
      ASSERT_EQ(real().ReadOffset(kGroup, offset, last_, 3000).value(),
                model().ReadOffset(kGroup, offset, last_, 3000).value());
      ASSERT_EQ(real().FindTimestamp(kGroup, 1000 * offset, last_).value().offset,
                model().FindTimestamp(kGroup, 1000 * offset, last_).value().offset);
    }
  }

  ThreadExecutor shard_{"shard"};
  RocksSubject real_;
  MemSubject model_;
  Random random_{GetParam()};
  raft::Index first_ = 1;
  raft::Index last_ = 0;
  raft::Index committed_ = 1;
  raft::Term term_ = 1;
};

TEST_P(BothStores, HoldTheSameLog) {
  Entries log;
  for (int step = 0; step < 120; ++step) {
    SCOPED_TRACE(step);
    const uint64_t dice = log.empty() ? 0 : random_.Below(20);
    const GroupWrite write = dice < 9 ? Appending() : dice < 19 ? Rewriting(log) : Trimming(log);
    real().Persist(write).value();
    model().Persist(write).value();
    if (step % 40 == 39) {
      const std::optional<int64_t> bytes = real_.store().LogBytes(kGroup);
      real_.Restart();
      ASSERT_TRUE(real_.store().LogBytes(kGroup) == bytes);
    }
    log = model().Read(kGroup, {first_, kEnd}).value();
    ASSERT_TRUE(real().Read(kGroup, {first_, kEnd}).value() == log);
    ASSERT_NO_FATAL_FAILURE(ExpectSparseRowsFit(log));
    ASSERT_NO_FATAL_FAILURE(ExpectSameSearches());
  }
  EXPECT_EQ(real().Verify(kGroup)->damaged, 0U);
  EXPECT_EQ(real_.store().damage().totals().found, 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, BothStores, ::testing::Range<uint64_t>(1, 4));

}  // namespace
}  // namespace jangada::storage
