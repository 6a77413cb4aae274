// When a pass of the scrubber counts as complete, also across a restart.
#include "server/node/upkeep/scrubber.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

class ScrubberTest : public ::testing::Test {
 protected:
  static constexpr int64_t kPassUs = 600 * TestCluster::kSecond;

  /// The log takes several steps, with pauses between them.
  ScrubberTest() {
    for (int i = 0; i < 8; ++i) cluster_.Produce(BatchOf({std::string(500'000, 'x')})).value();
    Restart();
  }

  void Restart() {
    if (!scrubbers_.empty()) scrubber().Stop();
    server::ScrubFile scrub_file = [this](uint64_t, Callback<Result<storage::FileScrub>> done) {
      ++file_scrubs_;
      done(storage::FileScrub{.damaged = damaged_files_});
    };
    scrubbers_.push_back(std::make_unique<server::Scrubber>(server::Scrubber::Context{
        .executor = cluster_.executor(1),
        .store = cluster_.store(1),
        .interval_ms = 24 * 3'600'000,
        .on_damage = [](GroupId) {},
        .memory = {note_, [this](std::string note) { note_ = std::move(note); }},
        .scrub_file = std::move(scrub_file)}));
    scrubber().Start();
  }
  void RestartWithinTheLog() {
    cluster_.RunFor(61 * TestCluster::kSecond);
    ASSERT_TRUE(scrubber().state().running);
    ASSERT_GT(scrubber().state().checked_bytes, 0);
    Restart();
  }
  server::Scrubber& scrubber() { return *scrubbers_.back(); }

  TestCluster cluster_{{.nodes = 1}};
  size_t damaged_files_ = 0;
  int file_scrubs_ = 0;
  std::string note_;
  std::vector<std::unique_ptr<server::Scrubber>> scrubbers_;  // answers may reach a stopped one
};

TEST_F(ScrubberTest, APassGoesOnWhereARestartHasEndedIt) {
  RestartWithinTheLog();
  cluster_.RunFor(kPassUs);
  EXPECT_EQ(file_scrubs_, 1);
  EXPECT_GT(scrubber().state().completed_at_ms, 0);
}

TEST_F(ScrubberTest, ARestartDoesNotHideADamagedFile) {
  damaged_files_ = 1;
  RestartWithinTheLog();
  cluster_.RunFor(kPassUs);
  EXPECT_EQ(scrubber().state().damaged_files, 1U);
  EXPECT_EQ(scrubber().state().completed_at_ms, 0);
}

}  // namespace
}  // namespace jangada::testing
