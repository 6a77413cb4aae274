// The codes of transactions by request and version, and the list of aborted ones. The numbers are
// written out: clients act by them.
#include "server/kafka/handlers/transaction_codes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "server/kafka/apis.h"
#include "server/kafka/handlers/aborted_list.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::kafka {
namespace {

using enum ErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

enum Key : uint8_t {
  kProduce = 0,
  kFind = 10,
  kInit = 22,
  kAddPartitions = 24,
  kAddOffsets = 25,
  kEnd = 26,
  kMarkers = 27,
  kOffsets = 28,
  kDescribe = 65,
  kList = 66,
};

struct Row {
  Key key;
  int code;
  int16_t changes_at = kNoVersion;  // from this version on ...
  int later_code = 0;               // ... it is this one
};

void Expect(const std::vector<ErrorCode>& errors, const std::vector<Row>& rows) {
  for (const ErrorCode error : errors) {
    for (const Row& row : rows) {
      const Api& api = *FindApi(row.key);
      for (int16_t version = api.min_version; version <= api.max_version; ++version) {
        EXPECT_EQ(static_cast<int>(TransactionCodeOf(error, row.key, version)),
                  version < row.changes_at ? row.code : row.later_code)
            << ErrorCodeName(error) << " in " << api.name << " v" << version;
      }
    }
  }
}

TEST(KafkaTransactionCodes, ATimedOutProducerIsToldWhatAFencedOneIsAndNeverInvalidTxnState) {
  Expect({kTransactionAborted, kProducerFenced}, {{kProduce, 47},
                                                  {kInit, 47, 4, 90},
                                                  {kAddPartitions, 47, 2, 90},
                                                  {kAddOffsets, 47, 2, 90},
                                                  {kEnd, 47, 2, 90},
                                                  {kMarkers, 47},
                                                  {kOffsets, 47}});
}

TEST(KafkaTransactionCodes, AnUnknownFateMakesClientsRepeatTheRequest) {
  Expect({kTimeout, kShuttingDown}, {{kProduce, 7},
                                     {kFind, 15},
                                     {kInit, 15},
                                     {kAddPartitions, 15},
                                     {kAddOffsets, 15},
                                     {kEnd, 15},
                                     {kOffsets, 15},
                                     {kDescribe, 15},
                                     {kList, 14}});
}

TEST(KafkaTransactionCodes, WhatPassesIsToldByACodeThatEveryClientRetriesThere) {
  Expect({kNotLeader}, {{kProduce, 6},
                        {kFind, 15},
                        {kInit, 16},
                        {kAddPartitions, 16},
                        {kEnd, 16},
                        {kMarkers, 6},
                        {kOffsets, 16},
                        {kDescribe, 16}});
  Expect({kUnavailable}, {{kProduce, 6}, {kFind, 15}, {kInit, 15}, {kEnd, 15}, {kList, 14}});
  Expect({kThrottled}, {{kProduce, 19},
                        {kInit, 51},
                        {kAddPartitions, 51},
                        {kAddOffsets, 51},
                        {kEnd, 51},
                        {kOffsets, 14}});
  Expect({kDiskFull}, {{kProduce, 56}, {kInit, 15}, {kEnd, 15}, {kOffsets, 15}});
}

TEST(KafkaTransactionCodes, ARefusedStartIsToldByACodeThatLibrdkafkaTakesForFinal) {
  Expect({kFailedPrecondition}, {{kFind, 31}, {kInit, 31}});
  Expect({kInvalidArgument}, {{kFind, 31}, {kInit, 50}});
  Expect({kUnknownProducer}, {{kInit, 47, 4, 90}});
}

TEST(KafkaTransactionCodes, WhatATransactionMayNotDoIsNotRetried) {
  Expect({kInvalidTransactionState},
         {{kProduce, 48, 11, 120}, {kEnd, 48}, {kMarkers, 48}, {kOffsets, 48, 4, 120}});
  Expect({kUnknownProducer}, {{kProduce, 49}, {kAddPartitions, 49}, {kEnd, 49}, {kOffsets, 49}});
  Expect({kFailedPrecondition}, {{kProduce, 44}, {kAddPartitions, 44}, {kOffsets, 44}});
}

// ---- the aborted transactions of a Fetch ----

FetchedBatch RecordsOf(int64_t producer_id, int64_t offset) {
  storage::BatchBuilder builder;
  builder.SetProducer(producer_id, 0, 0);
  builder.SetTransactional();
  builder.Add({.timestamp_ms = 1000, .key = {}, .value = "v", .headers = {}});
  return {.base_offset = offset, .bytes = builder.Build().value()};
}

FetchedBatch MarkerOf(int64_t producer_id, int64_t offset, bool commit = false) {
  return {.base_offset = offset,
          .bytes = storage::EncodeMarker({.producer_id = producer_id, .commit = commit})};
}

std::vector<std::pair<int64_t, int64_t>> ListOf(const std::vector<FetchedBatch>& served,
                                                const std::vector<AbortedRecords>& aborted) {
  std::vector<std::pair<int64_t, int64_t>> list;
  for (const auto& one : AbortedListOf(served, aborted)) {
    list.emplace_back(one.producer_id, one.first_offset);
  }
  return list;
}

TEST(KafkaAbortedList, TransactionsAscendByTheirFirstServedBatch) {
  EXPECT_THAT(ListOf({RecordsOf(2, 10), RecordsOf(3, 11), MarkerOf(3, 12), RecordsOf(2, 13),
                      MarkerOf(1, 14), MarkerOf(2, 15)},
                     {{3, 11}, {1, 4}, {2, 7}}),
              ElementsAre(Pair(2, 10), Pair(3, 11), Pair(1, 14)));
}

TEST(KafkaAbortedList, ACommittedTransactionOfTheSameProducerIsLeftAlone) {
  EXPECT_THAT(ListOf({RecordsOf(1, 0), MarkerOf(1, 1), RecordsOf(1, 2), MarkerOf(1, 3, true),
                      RecordsOf(1, 4)},
                     {{1, 0}, {1, 4}}),
              ElementsAre(Pair(1, 0), Pair(1, 4)));
}

TEST(KafkaAbortedList, WhatWasCutFromTheResponseIsNotNamed) {
  EXPECT_THAT(ListOf({RecordsOf(1, 5)}, {{2, 3}, {1, 7}}), IsEmpty());
  EXPECT_THAT(ListOf({}, {{2, 3}}), IsEmpty());
}

}  // namespace
}  // namespace jangada::server::kafka
