// Which commits a restore keeps, and how far the watermark goes.
#include "server/backup/commits/commit_ledger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/backup/commits/noted_dates.h"
#include "server/backup/commits/watermark_keeper.h"

namespace jangada::server::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class Commits : public ::testing::Test {
 protected:
  // Logs. A commit is known by its index, which is also its date.
  static constexpr uint64_t kCoordinator = 1;
  static constexpr uint64_t kOtherCoordinator = 2;
  static constexpr uint64_t kOffsets = 3;
  static constexpr uint64_t kInput = 4;
  static constexpr uint64_t kDebits = 5;
  static constexpr uint64_t kCredits = 6;

  struct Committed {
    uint64_t index = 0;
    uint32_t id = static_cast<uint32_t>(index);
    uint64_t coordinator = kCoordinator;
    std::map<uint64_t, int64_t> writes = {};  // one record at that offset, then the marker
    std::map<uint64_t, int64_t> reads = {};   // up to that offset
    std::string group = "group-" + std::to_string(index);
  };

  void Commit(const Committed& transaction) {
    CommitsMessage::Commit* decision = Add(transaction.coordinator, transaction);
    decision->set_id_checksum(transaction.id);
    for (const auto& [partition, offset] : transaction.writes) {
      decision->add_participants(partition);
      CommitsMessage::Commit* part = Add(partition, transaction);
      part->set_first_offset(offset);
      part->set_marker_offset(offset + 1);
    }
    if (transaction.reads.empty()) return;
    decision->add_participants(kOffsets);
    CommitsMessage::Commit* part = Add(kOffsets, transaction);
    for (const auto& [input, offset] : transaction.reads) {
      CommitsMessage::OffsetChange* change = part->add_offsets();
      change->set_group(transaction.group);
      change->set_topic_id(std::to_string(input));
      change->set_input(input);
      change->set_offset(offset);
    }
  }

  CommitsMessage All() const {
    CommitsMessage all;
    for (const auto& [group, log] : logs_) *all.add_logs() = log;
    return all;
  }

  std::vector<uint64_t> Dropped(const CommitWatermark& watermark = {}) const {
    CommitLedger ledger;
    ledger.Add(All(), watermark);
    std::vector<uint64_t> dropped;
    const CommitFates fates = ledger.Judge([this](GroupId group) {
      const auto end = ends_.find(group.value());
      return end == ends_.end() ? std::nullopt : std::optional(end->second);
    });
    for (const auto& [stamp, fate] : fates) {
      if (fate.is_dropped) dropped.push_back(stamp.index);
    }
    return dropped;
  }

  std::map<uint64_t, CommitsMessage::Log> logs_;
  std::map<uint64_t, LogEnd> ends_ = {{kOffsets, LogEnd::OfOffsets()},
                                      {kInput, {100, 100}},
                                      {kDebits, {100, 100}},
                                      {kCredits, {100, 100}}};

 private:
  CommitsMessage::Commit* Add(uint64_t group, const Committed& transaction) {
    CommitsMessage::Log& log = logs_[group];
    log.set_group(group);
    CommitsMessage::Commit* commit = log.add_commits();
    WriteStamp({transaction.coordinator, 1, transaction.index}, commit->mutable_stamp());
    commit->set_serial(static_cast<uint64_t>(log.commits_size()));
    commit->set_date_ms(static_cast<int64_t>(transaction.index));
    commit->set_first_offset(-1);
    return commit;
  }
};

TEST_F(Commits, OneIsDroppedIfAnyOfItsLogsLacksIt) {
  Commit({.index = 1, .writes = {{kDebits, 0}, {kCredits, 0}}, .reads = {{kInput, 5}}});
  EXPECT_THAT(Dropped(), IsEmpty());
  for (const uint64_t group : {kCoordinator, kOffsets, kDebits, kCredits}) {
    auto log = logs_.extract(group);
    EXPECT_THAT(Dropped(), ElementsAre(1)) << group;
    logs_.insert(std::move(log));
  }
}

TEST_F(Commits, OneIsDroppedIfItsMarkerIsNotedAndNotUploaded) {
  Commit({.index = 1, .writes = {{kDebits, 0}, {kCredits, 99}}});
  EXPECT_THAT(Dropped(), ElementsAre(1));
  ends_[kCredits] = {101, 101};
  EXPECT_THAT(Dropped(), IsEmpty());
}

TEST_F(Commits, APurgedParticipantDropsNone) {
  Commit({.index = 1, .writes = {{kDebits, 0}, {kCredits, 0}}});
  logs_.erase(kCredits);
  ends_.erase(kCredits);
  EXPECT_THAT(Dropped(), IsEmpty());
}

TEST_F(Commits, LaterOnesOfAnIdGoWithADroppedOneAndOthersStay) {
  Commit({.index = 1, .id = 7, .writes = {{kDebits, 0}}});
  Commit({.index = 2, .id = 7, .writes = {{kCredits, 200}}});
  Commit({.index = 3, .id = 7, .writes = {{kDebits, 2}}});
  Commit({.index = 4, .id = 8, .writes = {{kDebits, 4}}});
  EXPECT_THAT(Dropped(), ElementsAre(2, 3));
}

TEST_F(Commits, LaterOffsetsOfAGroupGoWithADroppedOneUnderAnyId) {
  Commit({.index = 1, .writes = {{kCredits, 200}}, .reads = {{kInput, 5}}, .group = "billing"});
  Commit(
      {.index = 2, .coordinator = kOtherCoordinator, .reads = {{kInput, 9}}, .group = "billing"});
  Commit({.index = 3, .reads = {{kDebits, 9}}, .group = "billing"});
  Commit({.index = 4, .reads = {{kInput, 9}}, .group = "audit"});
  EXPECT_THAT(Dropped(), ElementsAre(1, 2));
}

TEST_F(Commits, ReadersOfDroppedRecordsGoAlongAChainOfCoordinators) {
  Commit({.index = 1, .writes = {{kDebits, 10}}, .reads = {{kInput, 101}}});
  Commit({.index = 2, .coordinator = kOtherCoordinator, .reads = {{kDebits, 10}}});
  Commit({.index = 3,
          .coordinator = kOtherCoordinator,
          .writes = {{kCredits, 20}},
          .reads = {{kDebits, 11}}});
  Commit({.index = 4, .reads = {{kCredits, 21}}});
  EXPECT_THAT(Dropped(), ElementsAre(1, 4, 3));
}

TEST_F(Commits, AReaderBeyondTheStableOffsetGoes) {
  ends_[kInput].stable_offset = 50;
  Commit({.index = 1, .reads = {{kInput, 50}}});
  Commit({.index = 2, .reads = {{kInput, 51}}});
  EXPECT_THAT(Dropped(), ElementsAre(2));
}

TEST_F(Commits, AnOffsetThatItsLogHadNotReachedLongAfterwardsStandsForNoInput) {
  Commit({.index = 1, .reads = {{kInput, 1'000'000}}});
  EXPECT_THAT(Dropped(), ElementsAre(1));
  ends_[kInput].complete_ms = 60'000;
  EXPECT_THAT(Dropped(), IsEmpty());
}

TEST_F(Commits, ClocksThatAreBehindDoNotMakeAnInputSeemMadeUp) {
  Commit({.index = 1, .writes = {{kDebits, 0}}, .reads = {{kInput, 101}}});
  logs_[kOffsets].mutable_commits(0)->set_noted_ms(65'000);
  ends_[kInput].complete_ms = 60'000;
  EXPECT_THAT(Dropped(), ElementsAre(1));
  ends_[kInput].complete_ms = 100'000;
  EXPECT_THAT(Dropped(), IsEmpty());
}

TEST(NotedDatesTest, ACommitKeepsTheDateOfTheFirstTailThatHadIt) {
  NotedDates dates;
  dates.Note(1, 2, 1'000);
  dates.Note(1, 2, 2'000);
  dates.Note(2, 4, 3'000);
  EXPECT_EQ(dates.DateOf(2), 1'000);
  EXPECT_EQ(dates.DateOf(3), 3'000);
  EXPECT_EQ(dates.DateOf(4), 3'000);
}

TEST(NotedDatesTest, DatesOfCommitsThatAreNoLongerPendingAreForgotten) {
  NotedDates dates;
  for (uint64_t serial = 1; serial < 100; ++serial) dates.Note(serial, serial + 1, 1'000);
  EXPECT_EQ(dates.size(), 2U);
}

TEST_F(Commits, NoneBelowTheWatermarkIsJudgedAgain) {
  Commit({.index = 1, .id = 7, .writes = {{kDebits, 0}, {kCredits, 0}}});
  Commit({.index = 2, .id = 7, .writes = {{kDebits, 2}}});
  logs_.erase(kCredits);  // it has already forgotten the first
  CommitWatermark watermark;
  watermark.through.Raise({kCoordinator, 1, 1});
  EXPECT_THAT(Dropped(watermark), IsEmpty());
}

class WatermarkOfCommits : public Commits {
 protected:
  /// The index up to which the first coordinator's commits are passed. It has applied 100 entries.
  uint64_t Passed(uint64_t next_group) const {
    ClusterMetadata image;
    auto topic = std::make_shared<TopicInfo>();
    v1::bucket::CommitReport report;
    for (const uint64_t group : {kDebits, kCredits}) {
      if (group < next_group) topic->partitions.emplace_back().group = GroupId(group);
      if (!ends_.contains(group)) continue;
      v1::bucket::CommitReport::Partition* partition = report.add_partitions();
      partition->set_group(group);
      partition->set_end_offset(ends_.at(group).end_offset);
    }
    image.PutTopic(topic);
    image.next_group = next_group;
    *report.mutable_pending() = All();
    WriteStamp({kCoordinator, 1, 100}, report.add_coordinators()->mutable_through());
    return WatermarkOf({report}, image, 1).watermark().through(0).index();
  }
};

TEST_F(WatermarkOfCommits, StopsBeforeTheFirstThatIsNotWhole) {
  Commit({.index = 10, .writes = {{kDebits, 0}}});
  Commit({.index = 20, .writes = {{kCredits, 0}}});
  Commit({.index = 30, .writes = {{kDebits, 2}}});
  EXPECT_EQ(Passed(kCredits + 1), 100U);
  ends_.erase(kCredits);  // its leader does not answer
  EXPECT_EQ(Passed(kCredits + 1), 19U);
}

TEST_F(WatermarkOfCommits, VouchesForNoDateBesideAnIncompleteCommitFromAFastClock) {
  Commit({.index = 10, .writes = {{kCredits, 0}}});
  auto coordinators = std::make_shared<TopicInfo>();
  coordinators->name = kTransactionsTopic;
  coordinators->partitions.emplace_back().group = GroupId(kCoordinator);
  ClusterMetadata image;
  image.PutTopic(coordinators);
  image.next_group = kCredits;
  v1::bucket::CommitReport report;
  WriteStamp({kCoordinator, 1, 100}, report.add_coordinators()->mutable_through());
  report.mutable_coordinators(0)->set_through_ms(100);
  *report.mutable_pending() = All();
  EXPECT_EQ(WatermarkOf({report}, image, 1).whole_before_ms(), 10);

  logs_[kCoordinator].mutable_commits(0)->set_date_ms(3'600'000);
  *report.mutable_pending() = All();
  EXPECT_EQ(WatermarkOf({report}, image, 1).whole_before_ms(), 0);
}

TEST_F(WatermarkOfCommits, WaitsForTheImageOfANewTopic) {
  Commit({.index = 10, .writes = {{kDebits, 0}, {kCredits, 0}}});
  EXPECT_EQ(Passed(/*next_group=*/kCredits), 9U);
}

}  // namespace
}  // namespace jangada::server::backup
