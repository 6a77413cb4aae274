// Placeholders form a valid log with the hole's indices, terms and offsets.
#include "server/replication/placeholders.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "raft/membership.h"
#include "storage/markers.h"

namespace jangada::server {
namespace {

/// Such as "5@1 noop 10+0".
std::vector<std::string> Described(const std::vector<raft::Entry>& entries) {
  const std::vector<std::string> names = {"noop", "members", "records", "command", "gap"};
  std::vector<std::string> lines;
  lines.reserve(entries.size());
  for (const raft::Entry& entry : entries) {
    const std::string name =
        storage::AbortOf(entry) ? "abort" : names.at(static_cast<size_t>(entry.type));
    lines.push_back(std::to_string(entry.first_index()) + "@" + std::to_string(entry.term) + " " +
                    name + " " + std::to_string(entry.base_offset) + "+" +
                    std::to_string(entry.record_count));
  }
  return lines;
}

storage::GroupState LogWithTwoTerms(raft::Index second_from, raft::Index membership_at) {
  storage::GroupState log;
  log.terms = {{1, 1}, {second_from, 2}};
  log.memberships = {{membership_at, {.voters = {NodeId(3)}, .outgoing = {}, .learners = {}}}};
  return log;
}

TEST(Placeholders, ALostCommandBecomesANoOp) {
  EXPECT_EQ(Described(PlaceholdersFor({{5, 5}, 10, 10}, LogWithTwoTerms(9, 2), {}, 0)),
            (std::vector<std::string>{"5@1 noop 10+0"}));
}

TEST(Placeholders, MembershipsAndAbortMarkersAreRebuilt) {
  const storage::GroupState log = LogWithTwoTerms(8, 9);
  const std::vector<storage::AbortedTransaction> aborted = {{4, 3, 14, 15}, {5, 12, 20, 21}};
  const std::vector<raft::Entry> entries = PlaceholdersFor({{5, 10}, 10, 20}, log, aborted, 0);
  EXPECT_EQ(Described(entries),
            (std::vector<std::string>{"5@1 noop 10+0", "6@1 noop 10+0", "7@1 records 10+4",
                                      "8@2 abort 14+1", "9@2 members 15+0", "10@2 records 15+5"}));
  EXPECT_EQ(storage::AbortOf(entries[3]), aborted.front());
  EXPECT_EQ(raft::DecodeMembership(entries[4].payload.view()), log.memberships.front().membership);
}

TEST(Placeholders, AMarkerComesBeforeOffsetsThatTheNextGapHolds) {
  const std::vector<storage::AbortedTransaction> aborted = {{4, 3, 7, 8}};
  EXPECT_EQ(Described(PlaceholdersFor({{6, 6}, 7, 10}, LogWithTwoTerms(9, 2), aborted, 0)),
            (std::vector<std::string>{"6@1 abort 7+1"}));
}

TEST(Placeholders, ALongHoleTakesAGapForEachTerm) {
  constexpr int64_t kEnd = int64_t{3} << 30;
  const auto entries =
      PlaceholdersFor({{5, 900'003}, 0, kEnd}, LogWithTwoTerms(500'000, 100), {}, 900'000);
  EXPECT_EQ(Described(entries),
            (std::vector<std::string>{"5@1 gap 0+0", "100@1 members 0+0", "101@1 gap 0+0",
                                      "500000@2 gap 0+0", "900001@2 noop 0+0",
                                      "900002@2 records 0+2147483647",
                                      "900003@2 records 2147483647+1073741825"}));
}

}  // namespace
}  // namespace jangada::server
