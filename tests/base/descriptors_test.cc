// The division of the open files, the wait for one, and the note that is made of it.
#include "base/descriptors.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "base/troubles.h"

namespace jangada {
namespace {

troubles::Report Reported(const std::string& kind) {
  const std::vector<troubles::Report> all = troubles::Recent();
  const auto found = std::ranges::find(all, kind, &troubles::Report::kind);
  return found == all.end() ? troubles::Report() : *found;
}

TEST(Descriptors, AllSharesTogetherStayBelowTheLimit) {
  for (size_t limit = 256; limit < 2'000'000; limit += limit / 7) {
    const descriptors::Shares of = descriptors::Divide(limit);
    EXPECT_LE(of.tables + of.segments + of.pending_grpc + 2 * of.pending_peers + of.http +
                  of.clients + 64,
              limit);
    EXPECT_GE(of.clients, limit / 4) << limit;
  }
  EXPECT_GT(descriptors::Divide(10).clients, 0U);
}

TEST(Descriptors, AnOpenWaitsForADescriptorAndSaysSo) {
  const uint64_t before = troubles::Counts()["out_of_descriptors"];
  int attempts = 0;
  descriptors::Await([&attempts] {
    errno = EMFILE;
    return ++attempts == 3;
  });
  EXPECT_EQ(attempts, 3);
  EXPECT_EQ(troubles::Counts()["out_of_descriptors"], before + 2);
  EXPECT_EQ(Reported("out_of_descriptors").severity, troubles::Severity::kCritical);
}

TEST(Descriptors, TheWaitHasAnEndAndOtherErrorsHaveNone) {
  int attempts = 0;
  const auto fail = [&attempts] {
    ++attempts;
    errno = ENFILE;
    return false;
  };
  descriptors::Await(fail, /*patience_us=*/20'000);
  EXPECT_EQ(attempts, 3);
  EXPECT_EQ(descriptors::Open("/there/is/none", O_RDONLY), -1);
  EXPECT_EQ(errno, ENOENT);
}

TEST(Troubles, AreReportedWithTheirLastDetailUntilTheyAreOld) {
  constexpr troubles::Trouble kTrouble = {.kind = "test", .what = "failed", .impact = "it hurts"};
  troubles::Note(kTrouble, "first");
  troubles::Note(kTrouble, "second");
  EXPECT_EQ(Reported("test").impact, "it hurts (second)");
  EXPECT_TRUE(troubles::Recent(/*within_us=*/0).empty());
}

TEST(Troubles, ALoggedErrorIsReportedWithoutItsValues) {
  log::Error("cannot erase topic={} error={}", "secret", 5);
  EXPECT_EQ(Reported("errors_logged").impact, "cannot erase");
}

}  // namespace
}  // namespace jangada
