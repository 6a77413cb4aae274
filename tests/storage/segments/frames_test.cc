// The segment log without a database: how a replay judges what it finds, and how large a sync is.
#include <gtest/gtest.h>

#include "storage/rocks/db/rows.h"
#include "storage/segments/frame_replay.h"
#include "storage/segments/frame_writer.h"
#include "storage/segments/sync_budget.h"
#include "tests/storage/segments/mem_segment_files.h"

namespace jangada::storage {
namespace {

using Fate = MemSegmentFiles::Fate;
constexpr size_t kPayloadBytes = 300;

/// Three frames fill a segment. All have one size, so those of a recycled file lie exactly where
/// the next ones are looked for.
struct Log {
  explicit Log(int frames, uint64_t seed = 1) : files(seed) {
    for (int i = 0; i < frames; ++i) Write();
  }
  static std::string RowsOf(uint64_t frame) { return "rows " + std::to_string(1000 + frame); }

  void Write(Fate fate = Fate::kSynced, std::string payload = std::string(kPayloadBytes, 'p')) {
    files.hooks().on_write = [fate] { return fate; };
    payloads.push_back(writer.Add(Bytes(std::move(payload))));
    EXPECT_EQ(writer.WriteAndSync(RowsOf(payloads.size())).ok(), fate != Fate::kFailed);
    files.hooks() = {};
  }
  /// The last frame that is applied, and whether a loss is reported.
  std::string Replay(uint64_t synced = 0) {
    uint64_t next = from.frame + 1;
    const auto replayed = ReplayFrames(files, from, synced, [&](auto rows, const LogPosition&) {
      EXPECT_EQ(rows, RowsOf(next++));
      return Status();
    });
    if (!replayed.ok()) return replayed.error().message;
    EXPECT_EQ(replayed->end.frame, next - 1);
    return std::to_string(next - 1) + (replayed->lost_frames ? " lost" : "");
  }

  MemSegmentFiles files;
  LogPosition from = StartNewSegment(files, {}).value();
  FrameWriter writer{files, {.segment_bytes = 1000, .block_bytes = 1}, from};
  std::vector<Extent> payloads;
};

std::string Hex(std::string_view bytes) {
  std::string hex;
  for (const char byte : bytes) {
    for (const int shift : {4, 0}) hex += "0123456789abcdef"[byte >> shift & 15];
  }
  return hex;
}

TEST(Frames, TheFormatIsAsDocumented) {
  EXPECT_EQ(Hex(EncodeFrameHeader({1, 2, 3, 4, 0, 5, 6, 7, 8})),
            "4a46524d000000000000000100000000000000020000000000000003000000040000000000000005000000"
            "0600000007000000087488afb7");
  const Extent extent{6, 7, 8, 9};
  EXPECT_EQ(
      Hex(EncodeEntryReference(GroupId(1), {2, 3, raft::EntryType::kRecords, 4, 5}, {&extent, 1})),
      "42cc008a8200000000000000030000000000000004000000050000000000000006000000070000000800000009");
}

TEST(Frames, EveryChangedByteOfAHeaderOrTrailerBeforeTheLastFrameIsDamage) {
  Log log(7);
  ASSERT_EQ(log.Replay(), "7");
  for (size_t frame = 0; frame < 6; ++frame) {
    const Extent& payload = log.payloads[frame];
    const uint64_t end = payload.end() + kTrailerBytesPerExtent + Log::RowsOf(0).size();
    for (uint64_t at = payload.offset - kFrameHeaderSize; at < end; ++at) {
      log.files.FlipBit(payload.segment, at);
      const bool in_payload = at >= payload.offset && at < payload.end();  // for its reader to find
      ASSERT_EQ(log.Replay(), in_payload ? "7" : std::to_string(frame) + " lost") << at;
      log.files.FlipBit(payload.segment, at);
    }
  }
}

TEST(Frames, ABadLastFrameIsTornUnlessTheMarkNamesIt) {
  Log log(5);
  log.files.FlipBit(2, log.payloads.back().offset);
  EXPECT_EQ(log.Replay(4), "4");
  EXPECT_EQ(log.Replay(5), "5");
  log.files.FlipBit(2, log.payloads.back().end());
  EXPECT_EQ(log.Replay(4), "4");
  EXPECT_EQ(log.Replay(5), "4 lost");
}

TEST(Frames, APowerLossKeepsTheLastFrameWholeOrDropsIt) {
  int kept = 0;
  for (uint64_t seed = 0; seed < 300; ++seed) {
    const int synced = static_cast<int>(seed % 5);
    Log log(synced, seed);
    log.Write(Fate::kCached);
    const std::string written = log.files.bytes(log.payloads.back().segment);
    log.files.LosePower();
    const bool is_whole = log.files.bytes(log.payloads.back().segment) == written;
    kept += is_whole;
    ASSERT_EQ(log.Replay(), std::to_string(synced + is_whole));
  }
  EXPECT_GT(kept, 10);
  EXPECT_LT(kept, 150);
}

TEST(Frames, AFrameThatIsReplayedFromThePageCacheSurvivesTheNextPowerLoss) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Log log(1, seed);
    log.Write(Fate::kFailed);
    ASSERT_EQ(log.Replay(), "2");
    log.files.LosePower();
    ASSERT_EQ(log.Replay(), "2");
  }
}

TEST(Frames, WhatARecycledFileHeldMeansNothing) {
  Log log(6);
  log.from = log.writer.position();
  ASSERT_TRUE(log.files.Retire(1, /*keep_as_spare=*/true).ok());
  log.Write();
  ASSERT_TRUE(DecodeFrameHeader(log.files.bytes(3).substr(log.writer.position().offset)));
  EXPECT_EQ(log.Replay(), "7");
}

TEST(Frames, APayloadPassesForAHeaderOnlyWithTheSaltAndItsOwnPlace) {
  for (const std::string_view wrong : {"salt", "segment", "offset", "nothing"}) {
    Log log(1);
    const uint64_t begin = log.writer.position().offset;
    const uint64_t offset = begin + kFrameHeaderSize + (wrong == "offset");
    log.Write(Fate::kCached, EncodeFrameHeader({.salt = log.from.salt + (wrong == "salt"),
                                                .number = 9,
                                                .segment = wrong == "segment" ? 2U : 1U,
                                                .offset = static_cast<uint32_t>(offset)}));
    log.files.FlipBit(1, begin);
    EXPECT_EQ(log.Replay(), wrong == "nothing" ? "1 lost" : "1") << wrong;
  }
}

TEST(Frames, AMissingSegmentIsDamage) {
  Log log(8);
  ASSERT_TRUE(log.files.Retire(2, false).ok());
  EXPECT_EQ(log.Replay(), "3 lost");
  ASSERT_TRUE(log.files.Retire(3, false).ok());
  EXPECT_EQ(log.Replay(8), "3 lost");
  ASSERT_TRUE(log.files.Retire(1, false).ok());
  EXPECT_EQ(log.Replay(), "0 lost");
}

TEST(Frames, AReadThatFailsIsNeitherDamageNorATornWrite) {
  Log log(5);
  for (int failing = 0;; ++failing) {
    int reads = 0;
    log.files.hooks().read_fails = [&] { return reads++ == failing; };
    const std::string outcome = log.Replay();
    ASSERT_EQ(outcome, reads > failing ? "injected" : "5");
    if (reads <= failing) break;
  }
}

TEST(Frames, AnUnknownFlagIsRefused) {
  Log log(2);
  FrameHeader header = *DecodeFrameHeader(log.files.bytes(1));
  header.flags = 1;
  log.files.Overwrite(1, 0, EncodeFrameHeader(header));
  EXPECT_TRUE(log.Replay().ends_with("run the version that wrote it"));
}

/// Where the budget settles on a disk that writes 200 MB/s and takes `flush_us` for any sync.
size_t SettledBudget(int64_t flush_us) {
  SyncBudget budget(256 << 10);
  budget.OnSmallAppend(0);
  for (int round = 0; round < 200; ++round) {
    budget.OnSync(1000, round == 198 ? 1'000'000 : flush_us);  // one stall
    budget.OnSync(budget.bytes(0), flush_us + static_cast<int64_t>(budget.bytes(0)) / 200);
  }
  EXPECT_EQ(budget.bytes(SyncBudget::kExpectUs), SyncBudget::kMaxBytes);
  return budget.bytes(0);
}

TEST(SyncBudget, IsSmallWhereSyncsAreQuickAndLargeWhereEachIsSlow) {
  EXPECT_EQ(SettledBudget(200), 256U << 10);
  EXPECT_GT(SettledBudget(5000), 2U << 20);
}

TEST(SyncBudget, SmallWritesGoAloneOnlyWhereThatIsMuchQuicker) {
  for (const auto& [flush_us, pays] : {std::pair{200, true}, {2'000, false}}) {
    SyncBudget budget(256 << 10);
    EXPECT_TRUE(budget.SmallSyncsPay());
    for (int round = 0; round < 20; ++round) {
      budget.OnSync(1000, flush_us);
      budget.OnSync(200'000, flush_us + 1'000);
    }
    EXPECT_EQ(budget.SmallSyncsPay(), pays) << flush_us;
  }
}

TEST(SyncBudget, AFullSyncFollowsTheSpeedOfTheDisk) {
  SyncBudget budget(256 << 10);
  const auto settle = [&budget](size_t bytes_per_us) {
    for (int round = 0; round < 50; ++round) {
      const size_t bytes = budget.batch_bytes();
      budget.OnSync(bytes, static_cast<int64_t>(bytes / bytes_per_us));
    }
    return budget.batch_bytes();
  };
  EXPECT_EQ(settle(2'000), SyncBudget::kMaxBatchBytes);
  EXPECT_EQ(budget.bytes(0), SyncBudget::kMaxBatchBytes);
  EXPECT_NEAR(static_cast<double>(settle(400)), 4e6, 6e5);
  EXPECT_EQ(settle(100), SyncBudget::kMinBatchBytes);
}

TEST(SyncBudget, SoonCarriesAllThatItMayOnceEverySyncIsSlow) {
  SyncBudget budget(256 << 10);
  budget.OnSync(1000, 200);
  for (int round = 0; round < 35; ++round) {
    budget.OnSync(1000, 150'000);
    budget.OnSync(budget.batch_bytes(), 160'000);
  }
  EXPECT_EQ(budget.batch_bytes(), SyncBudget::kMaxBatchBytes);
  EXPECT_FALSE(budget.SmallSyncsPay());
}

}  // namespace
}  // namespace jangada::storage
