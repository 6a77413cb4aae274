// What every ObjectStore promises. object_store_contract.h says how to run it.
#include "tests/storage/objects/object_store_contract.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "base/random.h"

namespace jangada::storage {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;

TEST_P(ObjectStoreContract, AnObjectIsItsPartsInOrder) {
  const std::string binary("\0\xff\r\n", 4);
  ASSERT_EQ(Told(bucket_->Put({"a/b", {Bytes("one"), Bytes(), Bytes(binary), Bytes()}})), "ok");
  EXPECT_EQ(bucket_->Read({"a/b"}), "one" + binary);
}

TEST_P(ObjectStoreContract, AnObjectMayBeEmptyOrLookLikeAnError) {
  const std::string error = "<Error><Code>NoSuchKey</Code></Error>";
  ASSERT_EQ(Told(bucket_->Put(PutObject{"empty", {}})), "ok");
  ASSERT_EQ(Told(bucket_->Put("error", error)), "ok");
  EXPECT_EQ(bucket_->Read({"empty"}), "");
  EXPECT_EQ(bucket_->Read({"empty", ByteRange{0, 1}}), "DATA_CORRUPT");
  EXPECT_EQ(bucket_->Read({"error"}), error);
}

TEST_P(ObjectStoreContract, ALargeObjectOfUnevenPartsComesBackWholeAndInRanges) {
  Random random(1);
  std::string block(100'003, '\0');
  for (char& c : block) c = static_cast<char>(random.Next());
  PutObject put{"large", {}};
  std::string whole;
  while (whole.size() < (9 << 20)) {
    put.parts.emplace_back(block.substr(random.Below(block.size())));
    whole += put.parts.back().view();
  }
  ASSERT_EQ(Told(bucket_->Put(put)), "ok");
  EXPECT_TRUE(bucket_->Read({"large"}) == whole);
  EXPECT_TRUE(bucket_->Read({"large", ByteRange{4'000'001, 4 << 20}}) ==
              whole.substr(4'000'001, 4 << 20));
}

TEST_P(ObjectStoreContract, ARangeIsServedWholeOrIsDamage) {
  ASSERT_EQ(Told(bucket_->Put("k", "0123456789")), "ok");
  EXPECT_EQ(bucket_->Read({"k", ByteRange{0, 1}}), "0");
  EXPECT_EQ(bucket_->Read({"k", ByteRange{7, 3}}), "789");
  EXPECT_EQ(bucket_->Read({"k", ByteRange{0, 10}}), "0123456789");
  for (const ByteRange range : {ByteRange{7, 4}, ByteRange{10, 1}, ByteRange{99, 1}}) {
    EXPECT_EQ(bucket_->Read({"k", range}), "DATA_CORRUPT") << range.first;
  }
}

TEST_P(ObjectStoreContract, AMissingKeyIsNotFoundAndMayBeDeleted) {
  ASSERT_EQ(Told(bucket_->Put("folder/k", "v")), "ok");
  EXPECT_EQ(Told(bucket_->Delete("folder/k")), "ok");
  EXPECT_EQ(Told(bucket_->Delete("folder/k")), "ok");
  EXPECT_EQ(bucket_->Read({"folder/k"}), "NOT_FOUND");
  EXPECT_EQ(bucket_->Read({"never", ByteRange{0, 1}}), "NOT_FOUND");
  EXPECT_THAT(bucket_->Keys({}), IsEmpty());
}

TEST_P(ObjectStoreContract, IfAbsentLeavesATakenKeyAlone) {
  ASSERT_EQ(Told(bucket_->Put({"k", {Bytes("first")}, true})), "ok");
  EXPECT_THAT(Told(bucket_->Put({"k", {Bytes("second")}, true})), StartsWith("ALREADY_EXISTS"));
  EXPECT_EQ(bucket_->Read({"k"}), "first");
  ASSERT_EQ(Told(bucket_->Delete("k")), "ok");
  EXPECT_EQ(Told(bucket_->Put({"k", {Bytes("third")}, true})), "ok");
}

TEST_P(ObjectStoreContract, OneOfManyWritersTakesAKey) {
  std::vector<std::string> winners;
  int ended = 0;
  for (int i = 0; i < 12; ++i) {
    bucket_->store().Put({"owner", {Bytes(std::to_string(i))}, true}, bucket_->executor(),
                         [&, i](const Status& status) {
                           ++ended;
                           if (status.ok()) return winners.push_back(std::to_string(i));
                           EXPECT_THAT(Told(status), StartsWith("ALREADY_EXISTS"));
                         });
  }
  bucket_->RunUntil([&] { return ended == 12; });
  EXPECT_THAT(winners, ElementsAre(bucket_->Read({"owner"})));
}

TEST_P(ObjectStoreContract, KeysMayHoldAnyTextAndAreListedByTheirBytes) {
  std::vector<std::string> keys = {"a b", "a+b", "a%2Fb", "a&b=c", "a?b#c",  "<k>'\"", "ação",
                                   "Z",   "~",   "_",     "日本",  "a,;:@$", "a(*)!"};
  for (const std::string& key : keys) ASSERT_EQ(Told(bucket_->Put(key, key)), "ok") << key;
  for (const std::string& key : keys) EXPECT_EQ(bucket_->Read({key}), key);
  std::ranges::sort(keys);
  EXPECT_EQ(bucket_->Keys({}), keys);
  EXPECT_EQ(bucket_->Keys({.prefix = "", .limit = 1}), keys);
  EXPECT_THAT(bucket_->Keys({.prefix = "a+"}), ElementsAre("a+b"));
}

TEST_P(ObjectStoreContract, AListingHasSizesAndKeepsToItsPrefixAndBeginning) {
  for (const char* key : {"a/1", "b/1", "b/2", "b/22", "b/3/x", "c/1"}) {
    ASSERT_EQ(Told(bucket_->Put(key, key)), "ok");
  }
  const ObjectListing page = bucket_->List({.prefix = "b/2", .limit = 5}).value();
  ASSERT_EQ(page.objects.size(), 2U);
  EXPECT_EQ(page.objects[0].size, 3);
  EXPECT_EQ(page.objects[1].size, 4);
  EXPECT_FALSE(page.has_more);
  EXPECT_THAT(bucket_->Keys({"b/", "b/2"}), ElementsAre("b/22", "b/3/x"));
  EXPECT_THAT(bucket_->Keys({"b/", "b/21"}), ElementsAre("b/22", "b/3/x"));
  EXPECT_THAT(bucket_->Keys({"b/", "a/0"}), ElementsAre("b/1", "b/2", "b/22", "b/3/x"));
  EXPECT_THAT(bucket_->Keys({"b/", "c"}), IsEmpty());
  EXPECT_THAT(bucket_->Keys({"nothing/"}), IsEmpty());
}

TEST_P(ObjectStoreContract, PagesOfAnySizeNameEachKeyAndFolderOnce) {
  const std::vector<std::string> keys = {"t/1/a",   "t/1/b",   "t/10/a",  "t/2",
                                         "t/3/x/a", "t/3/x/b", "t/3/y/a", "t/4"};
  for (const std::string& key : keys) ASSERT_EQ(Told(bucket_->Put(key, "v")), "ok");
  for (const int32_t limit : {1, 2, 3, 1'000}) {
    EXPECT_EQ(bucket_->Keys({.prefix = "t/", .limit = limit}), keys) << limit;
    EXPECT_THAT(bucket_->Keys({.prefix = "t/", .folders = true, .limit = limit}),
                ElementsAre("t/1/", "t/10/", "t/2", "t/3/", "t/4"))
        << limit;
  }
  const ObjectListing top = bucket_->List({.prefix = "", .folders = true}).value();
  ASSERT_EQ(top.objects.size(), 1U);
  EXPECT_EQ(top.objects[0].key, "t/");
  EXPECT_EQ(top.objects[0].size, 0);
}

TEST_P(ObjectStoreContract, MoreCallsThanMayBeUnderWayAllEnd) {
  constexpr int kCalls = 80;
  int stored = 0;
  for (int i = 0; i < kCalls; ++i) {
    bucket_->store().Put({"many/" + std::to_string(i), {Bytes("v")}}, bucket_->executor(),
                         [&stored](const Status& status) {
                           EXPECT_EQ(Told(status), "ok");
                           ++stored;
                         });
  }
  bucket_->RunUntil([&] { return stored == kCalls; });
  EXPECT_EQ(std::ssize(bucket_->Keys({.prefix = "many/", .limit = 33})), kCalls);
}

TEST_P(ObjectStoreContract, AProbePassesAndLeavesNothing) {
  EXPECT_EQ(Told(bucket_->Probe("probes/1")), "ok");
  EXPECT_THAT(bucket_->Keys({}), IsEmpty());
  ASSERT_EQ(Told(bucket_->Put("probes/1", "left by a node that was killed")), "ok");
  EXPECT_EQ(Told(bucket_->Probe("probes/1")), "ok");
  EXPECT_THAT(bucket_->Keys({}), IsEmpty());
}

TEST_P(ObjectStoreContract, CountersCountRequestsAndBytes) {
  ASSERT_EQ(Told(bucket_->Put("k", "12345")), "ok");
  EXPECT_EQ(bucket_->Read({"k", ByteRange{1, 2}}), "23");
  EXPECT_EQ(bucket_->Read({"missing"}), "NOT_FOUND");
  EXPECT_THAT(bucket_->Keys({}), ElementsAre("k"));
  EXPECT_EQ(Told(bucket_->Delete("k")), "ok");
  const ObjectStoreCounters counters = bucket_->store().counters();
  EXPECT_THAT((std::vector{counters.puts, counters.gets, counters.lists, counters.deletes,
                           counters.failures, counters.uploaded_bytes, counters.downloaded_bytes}),
              ElementsAre(1, 2, 1, 1, 0, 5, 2));
}

}  // namespace
}  // namespace jangada::storage
