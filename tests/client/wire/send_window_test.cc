#include "client/wire/send_window.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

class SendWindowTest : public ::testing::Test {
 protected:
  /// How many requests of 64 KiB may leave now, of 100.
  int Fill() {
    int count = 0;
    for (; count < 100 && window_.OpensAtUs() <= now_us_; ++count)
      window_.OnSent(++sent_, 64 << 10, now_us_);
    return count;
  }

  SendWindow window_;
  int64_t now_us_ = 1;
  int64_t sent_ = 0;
};

TEST_F(SendWindowTest, IsSmallUntilAnAnswerComesAndWhileTheNodePauses) {
  EXPECT_EQ(Fill(), 4);
  window_.OnAnswer(1, 0, now_us_);
  EXPECT_EQ(Fill(), 100);
  window_.OnAnswer(sent_ - 3, 60'000'000, now_us_);
  EXPECT_EQ(Fill(), 1);
  now_us_ += 60'000'000;
  EXPECT_EQ(Fill(), 0);
}

TEST_F(SendWindowTest, APartitionThatIsNotAnsweredHoldsOthersUpOnlyForAMoment) {
  EXPECT_EQ(Fill(), 4);
  now_us_ += SendWindow::kPatienceUs;
  EXPECT_EQ(Fill(), 4);
  window_.OnAnswer(sent_, 0, now_us_);
  EXPECT_EQ(Fill(), 100);
}

}  // namespace
}  // namespace jangada::client
