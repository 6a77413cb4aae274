// What a mirror makes of the queues of sources that the tests on real nodes do not have: Kafka, and
// older versions of Jangada.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/mirror/queue_losses.h"
#include "client/mirror/source/queue_settings.h"

namespace jangada::client::mirror {
namespace {

using server::kafka::ConfigSource;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kDatesKey = "share.deliver.at.enable";

/// Of a queue in one partition that ends at offset 10.
std::vector<std::string> LossesAt(const GroupPosition& position, const QueueSettings& settings) {
  const TopicPartition where{"jobs", 0};
  SourceGroup queue{
      .name = "q", .is_queue = true, .positions = {{where, position}}, .settings = settings};
  SkipFinishedJobs(queue, {{where, 10}});
  return LossesOfQueue(queue, {{where, 10}});
}

TEST(QueueLosses, WithoutACountOfUnfinishedJobsAllAfterTheStartMayBeRepeated) {
  EXPECT_THAT(LossesAt({.offset = 4}, {}), ElementsAre(HasSubstr("up to 6 finished jobs")));
  EXPECT_THAT(LossesAt({.offset = 10}, {}), IsEmpty());
  EXPECT_THAT(LossesAt({.offset = 4, .unfinished = 0}, {}), IsEmpty());
  EXPECT_THAT(LossesAt({.offset = 4, .unfinished = 6}, {}), IsEmpty());
}

TEST(QueueLosses, AJangadaThatDoesNotCountDeadJobsMayHaveSome) {
  const QueueSettings of_jangada{{kDatesKey, "true"}};
  EXPECT_THAT(LossesAt({.offset = 10}, of_jangada), ElementsAre(HasSubstr("any dead jobs")));
  EXPECT_THAT(LossesAt({.offset = 10, .dead = 0}, of_jangada), IsEmpty());
}

TEST(QueueSettingsToCopy, KafkasDefaultsAreCopiedWhereOursDiffer) {
  const QueueSettings settings = QueueSettingsToCopy(
      {{.name = "share.record.lock.duration.ms",
        .value = "60000",
        .source = ConfigSource::kDefault},
       {.name = "share.delivery.count.limit", .value = "5", .source = ConfigSource::kDefault},
       {.name = "consumer.session.timeout.ms", .value = "50000", .source = ConfigSource::kGroup}});
  EXPECT_EQ(settings, (QueueSettings{{"share.record.lock.duration.ms", "60000"},
                                     {"share.delivery.count.limit", std::nullopt}}));
  EXPECT_FALSE(AreOfJangada(settings));
}

TEST(QueueSettingsToCopy, TheDefaultOfAnOlderJangadaDoesNotTurnDatesOff) {
  EXPECT_EQ(QueueSettingsToCopy(
                {{.name = kDatesKey, .value = "false", .source = ConfigSource::kDefault}}),
            (QueueSettings{{kDatesKey, std::nullopt}}));
}

}  // namespace
}  // namespace jangada::client::mirror
