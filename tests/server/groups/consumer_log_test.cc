// How the changes of a group that the server assigns reach the log.
#include <gmock/gmock.h>

#include "tests/server/groups/consumer_bench.h"

namespace jangada::server::groups::testing {
namespace {

TEST(ChangeJournal, WhatWasNotWrittenIsWrittenAgainWithWhatCameSince) {
  ChangeJournal journal;
  std::vector<GroupError> fates;
  const auto wait_for = [&](const char* id) {
    journal.WhenWritten(id, [&fates](GroupError fate) { fates.push_back(fate); });
  };
  journal.Note("a");
  EXPECT_EQ(journal.Take(), std::set<std::string>{"a"});
  journal.Note("b");
  EXPECT_EQ(journal.Take(), std::nullopt);
  for (const char* id : {"a", "b", "unchanged"}) wait_for(id);
  journal.OnWritten(kTimeout, 0);
  EXPECT_THAT(fates, ::testing::ElementsAre(kNone, kNotAvailable, kNotAvailable));
  wait_for("a");
  EXPECT_EQ(journal.Take(), std::nullopt);
  journal.OnTime(journal.next_due_us().value_or(0));
  EXPECT_EQ(journal.Take(), (std::set<std::string>{"a", "b"}));
  EXPECT_THAT(fates, SizeIs(3));
  journal.OnWritten(kNone, 0);
  EXPECT_THAT(fates, SizeIs(4));
  EXPECT_TRUE(journal.IsClean());
}

TEST(ConsumerGroupRecords, TheCommandsEncodingDoesNotChange) {
  ChangeConsumerGroup change{.group = "g", .at_ms = 1, .head = {.epoch = 2, .assignor = "range"}};
  change.members["a"] = std::nullopt;
  change.members["b"] = ConsumerRecord{.says = {.topics = {"t"}}, .assigned = {{{Uuid(), 3}, 2}}};
  using namespace std::string_literals;
  EXPECT_EQ(EncodeCommand(change).ToString(),
            "\2\x12\1g\2\0\0\4\0\5range\0\0\0\0\4\1a\0\1b\2\0\0\0\0\0\0\0\2\1t\0\0\0\0\0\0\2"s +
                std::string(16, '\0') + "\6\4\0\0"s);
}

}  // namespace
}  // namespace jangada::server::groups::testing
