// What a topic may set.
#include "server/cluster/topic_config.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace jangada::server {
namespace {

TEST(TopicConfigTest, NothingSetGivesKafkasDefaults) {
  const TopicConfig config = ParseTopicConfig({}).value();
  EXPECT_EQ(config.retention_ms, 7ll * 24 * 3600 * 1000);
  EXPECT_EQ(config.retention_bytes, -1);
  EXPECT_EQ(config.max_message_bytes, 1048588);
  EXPECT_EQ(config.timestamp_type, TimestampType::kCreateTime);
}

TEST(TopicConfigTest, TheTablesDefaultsAreTheStructs) {
  std::map<std::string, std::string> defaults;
  for (const TopicConfigRow& row : DescribeTopicConfig({})) defaults[row.name] = row.default_value;
  EXPECT_EQ(ParseTopicConfig(defaults).value(), TopicConfig());
}

TEST(TopicConfigTest, EveryKeyTakesEffect) {
  const TopicConfig config = ParseTopicConfig({{"retention.ms", "-1"},
                                               {"retention.bytes", "1000"},
                                               {"max.message.bytes", "2000"},
                                               {"message.timestamp.type", "LogAppendTime"},
                                               {"min.insync.replicas", "2"},
                                               {"producer.id.expiration.ms", "5"},
                                               {"cleanup.policy", "delete"},
                                               {"compression.type", "producer"}})
                                 .value();
  EXPECT_EQ(config, (TopicConfig{.retention_ms = -1,
                                 .retention_bytes = 1000,
                                 .max_message_bytes = 2000,
                                 .timestamp_type = TimestampType::kLogAppendTime,
                                 .min_insync_replicas = 2,
                                 .producer_id_expiration_ms = 5}));
}

TEST(TopicConfigTest, ATopicToBeCompactedKeepsEverythingUntilThereIsCompaction) {
  const auto parse = [](const std::string& policy) {
    return ParseTopicConfig({{"cleanup.policy", policy}, {"retention.ms", "1000"}}).value();
  };
  EXPECT_EQ(parse("compact").retention_ms, -1);
  EXPECT_EQ(parse("compact,delete").retention_ms, 1000);
}

TEST(TopicConfigTest, ValuesAreReadAsKafkaReadsThem) {
  const TopicConfig config =
      ParseTopicConfig({{"retention.ms", " 1000 "}, {"cleanup.policy", "compact, delete"}}).value();
  EXPECT_EQ(config.retention_ms, 1000);
  EXPECT_TRUE(ValidateTopicConfig("preallocate", "True").ok());
  EXPECT_FALSE(ValidateTopicConfig("cleanup.policy", "compact,").ok());
  EXPECT_FALSE(ValidateTopicConfig("cleanup.policy", "delete,compact,delete").ok());
}

TEST(TopicConfigTest, LimitsOfTimestampsAreKafkas) {
  const auto row = [](const std::string& key) {
    for (const TopicConfigRow& each : DescribeTopicConfig({})) {
      if (each.name == key) return each.value;
    }
    return std::string("missing");
  };
  EXPECT_EQ(row("message.timestamp.after.max.ms"), "3600000");
  EXPECT_EQ(row("message.timestamp.before.max.ms"), "9223372036854775807");
  const TopicConfig config = ParseTopicConfig({{"message.timestamp.after.max.ms", "5"},
                                               {"message.timestamp.before.max.ms", "6"},
                                               {"message.timestamp.difference.max.ms", "7"}})
                                 .value();
  EXPECT_EQ(config.timestamp_after_max_ms, 5);
  EXPECT_EQ(config.timestamp_before_max_ms, 6);
  EXPECT_FALSE(ParseTopicConfig({{"message.timestamp.after.max.ms", "-1"}}).ok());
}

TEST(TopicConfigTest, TheSettingsOfCompactionTakeEffect) {
  const TopicConfig config = ParseTopicConfig({{"delete.retention.ms", "1"},
                                               {"min.compaction.lag.ms", "2"},
                                               {"max.compaction.lag.ms", "3"},
                                               {"segment.ms", "4"},
                                               {"min.cleanable.dirty.ratio", " 1.0E-2"}})
                                 .value();
  EXPECT_EQ(config, (TopicConfig{.delete_retention_ms = 1,
                                 .min_compaction_lag_ms = 2,
                                 .max_compaction_lag_ms = 3,
                                 .min_cleanable_dirty_ratio = 0.01,
                                 .segment_ms = 4}));
}

TEST(TopicConfigTest, AnInvalidStoredValueMeansTheDefaultAndSparesTheOthers) {
  const std::map<std::string, std::string> stored = {{"min.cleanable.dirty.ratio", "half"},
                                                     {"retention.ms", "-1"}};
  EXPECT_EQ(ParseTopicConfig(ValidOverrides(stored)).value(), TopicConfig{.retention_ms = -1});
  for (const TopicConfigRow& row : DescribeTopicConfig(stored)) {
    EXPECT_EQ(row.is_default, row.name != "retention.ms") << row.name;
  }
}

TEST(TopicConfigTest, TheLeastLagIsNotAboveTheGreatest) {
  const std::string least = "min.compaction.lag.ms";
  const std::string greatest = "max.compaction.lag.ms";
  EXPECT_TRUE(CheckSettingsAgree({{least, "5"}}, {{greatest, "5"}}).ok());
  EXPECT_FALSE(CheckSettingsAgree({{least, "5"}}, {{greatest, "4"}}).ok());
  EXPECT_TRUE(CheckSettingsAgree({{least, "5"}}, {{greatest, "4"}, {least, std::nullopt}}).ok());
  EXPECT_TRUE(CheckSettingsAgree({{least, "5"}, {greatest, "4"}}, {{"retention.ms", "1"}}).ok());
}

TEST(TopicConfigTest, UnknownKeyIsRefusedByNameWithTheListOfKeys) {
  const Error error = ParseTopicConfig({{"retention.msec", "1"}}).error();
  EXPECT_EQ(error.code, ErrorCode::kInvalidArgument);
  EXPECT_NE(error.message.find("'retention.msec'"), std::string::npos) << error;
  EXPECT_NE(error.message.find("max.message.bytes"), std::string::npos) << error;
}

TEST(TopicConfigTest, BadValueIsRefusedWithWhatWouldBeRight) {
  for (const auto& [key, value] :
       std::vector<std::pair<std::string, std::string>>{{"retention.ms", "-2"},
                                                        {"retention.ms", ""},
                                                        {"retention.ms", "7d"},
                                                        {"retention.ms", "99999999999999999999"},
                                                        {"retention.bytes", "1.5"},
                                                        {"max.message.bytes", "-1"},
                                                        {"max.message.bytes", "2147483648"},
                                                        {"message.timestamp.type", "createtime"},
                                                        {"cleanup.policy", "compaction"},
                                                        {"segment.bytes", "-1"},
                                                        {"segment.ms", "0"},
                                                        {"max.compaction.lag.ms", "0"},
                                                        {"min.cleanable.dirty.ratio", "1.5"},
                                                        {"min.cleanable.dirty.ratio", "nan"},
                                                        {"min.cleanable.dirty.ratio", "50%"},
                                                        {"preallocate", "yes"},
                                                        {"compression.type", "brotli"},
                                                        {"remote.storage.enable", "yes"},
                                                        {"local.retention.ms", "-3"},
                                                        {"min.insync.replicas", "0"},
                                                        {"producer.id.expiration.ms", "0"}}) {
    const Status status = ValidateTopicConfig(key, value);
    ASSERT_FALSE(status.ok()) << key << "=" << value;
    EXPECT_NE(status.error().message.find("'" + value + "' but must be"), std::string::npos)
        << status.error();
  }
}

TEST(TopicConfigTest, WhatKafka4TakesIsTaken) {
  const std::map<std::string, std::string> all = {{"max.message.bytes", "30000000"},
                                                  {"retention.bytes", "-5"},
                                                  {"cleanup.policy", ""},
                                                  {"remote.log.copy.disable", "false"}};
  const TopicConfig config = ParseTopicConfig(all).value();
  EXPECT_EQ(config.max_message_bytes, 16 << 20);
  EXPECT_EQ(config.retention_ms, -1);
  EXPECT_EQ(ParseTopicConfig({{"retention.bytes", "-5"}})->retention_bytes, -1);
}

TEST(TopicConfigTest, DescriptionIsSortedAndTellsWhatWasSet) {
  const auto rows = DescribeTopicConfig({{"retention.ms", "1000"}});
  EXPECT_TRUE(std::is_sorted(rows.begin(), rows.end(),
                             [](const auto& a, const auto& b) { return a.name < b.name; }));
  for (const TopicConfigRow& row : rows) {
    EXPECT_EQ(row.is_default, row.name != "retention.ms") << row.name;
    EXPECT_FALSE(row.documentation.empty()) << row.name;
    EXPECT_EQ(row.value, row.is_default ? row.default_value : "1000");
  }
}

TEST(TopicConfigTest, ValuesAreDescribedAsTheyAreUnderstood) {
  std::map<std::string, std::string> described;
  for (const TopicConfigRow& row : DescribeTopicConfig(
           {{"retention.ms", "\t3600000\r\n"}, {"unclean.leader.election.enable", "FALSE"}})) {
    described[row.name] = row.value;
  }
  EXPECT_EQ(described["retention.ms"], "3600000");
  EXPECT_EQ(described["unclean.leader.election.enable"], "false");
}

TEST(TopicConfig, NoMoreThanAMajorityCanBeAskedToBeInSync) {
  EXPECT_TRUE(CheckMinInsyncReplicas(1, 1).ok());
  EXPECT_TRUE(CheckMinInsyncReplicas(2, 3).ok());
  EXPECT_TRUE(CheckMinInsyncReplicas(3, 5).ok());
  EXPECT_TRUE(CheckMinInsyncReplicas(3, 4).ok());
  EXPECT_FALSE(CheckMinInsyncReplicas(2, 1).ok());
  const Status refused = CheckMinInsyncReplicas(3, 3);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kInvalidArgument);
  EXPECT_NE(refused.error().message.find("set at most 2"), std::string::npos) << refused.error();
}

TEST(TopicConfig, TieringExcludesCompaction) {
  const std::map<std::string, std::string> tiered = {{"remote.storage.enable", "true"},
                                                     {"local.retention.ms", "5"},
                                                     {"local.retention.bytes", "-2"}};
  const TopicConfig config = ParseTopicConfig(tiered).value();
  EXPECT_TRUE(config.tiers);
  EXPECT_EQ(config.local_retention_ms, 5);
  EXPECT_EQ(config.local_retention_bytes, -1);
  EXPECT_FALSE(CheckSettingsAgree(tiered, {{"cleanup.policy", "compact"}}).ok());
  EXPECT_FALSE(
      CheckSettingsAgree({{"cleanup.policy", "compact"}}, {{"remote.storage.enable", "true"}})
          .ok());
}

TEST(TopicConfig, ALocalRetentionThatWasStoredAsAnyTextMeansTheDefault) {
  const auto stored = ValidOverrides({{"local.retention.ms", "soon"}});
  EXPECT_EQ(ParseTopicConfig(stored).value().local_retention_ms, -1);
}

}  // namespace
}  // namespace jangada::server
