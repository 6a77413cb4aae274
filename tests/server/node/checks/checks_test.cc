// What a node finds out about its limits, its last runs, its files and its options.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "server/node/checks/footing.h"
#include "server/node/checks/option_report.h"
#include "server/node/checks/run_history.h"
#include "server/node/process/allowance.h"

namespace jangada::server {
namespace {

namespace fs = std::filesystem;

class FilesTest : public ::testing::Test {
 protected:
  FilesTest() { EXPECT_NE(mkdtemp(root_.data()), nullptr); }
  ~FilesTest() override { fs::remove_all(root_); }

  void Write(const std::string& path, const std::string& text) const {
    fs::create_directories(fs::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }

  std::string root_ = ::testing::TempDir() + "checks_XXXXXX";
};

TEST_F(FilesTest, TheTightestOfTheGroupsAboveCounts) {
  Write("/proc/self/cgroup", "0::/system.slice/log.service\n");
  Write("/sys/fs/cgroup/system.slice/cpu.max", "150000 100000\n");
  Write("/sys/fs/cgroup/system.slice/memory.max", "4000\n");
  Write("/sys/fs/cgroup/system.slice/log.service/cpu.max", "max 100000\n");
  Write("/sys/fs/cgroup/system.slice/log.service/memory.max", "1000\n");
  Write("/sys/fs/cgroup/system.slice/log.service/memory.high", "max\n");
  Write("/sys/fs/cgroup/system.slice/log.service/memory.stat", "anon 950\nfile 40\n");
  const ControlGroup group = ReadControlGroup(root_);
  EXPECT_EQ(group.processors, 1.5);
  EXPECT_EQ(group.memory_bytes, 1000);
  EXPECT_EQ(footing::CheckResources(group).at(0).what, "been short of memory");
}

TEST_F(FilesTest, AContainerSeesItsGroupOfVersionOneAtTheTop) {
  Write("/proc/self/cgroup", "4:memory:/docker/1f\n2:cpu,cpuacct:/docker/1f\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n");
  const ControlGroup group = ReadControlGroup(root_);
  EXPECT_EQ(group.processors, std::nullopt);
  EXPECT_EQ(group.memory_bytes, 1 << 30);
  EXPECT_EQ(Allowance{.memory_bytes = 2LL << 30}.Scale(800), 200U);
  EXPECT_EQ(Allowance{.memory_bytes = 1 << 20}.Scale(800), 100U);
}

TEST_F(FilesTest, AFolderThatWasReplacedOrLostFilesIsAFault) {
  const std::string data = root_ + "/data";
  Write("/data/meta", "");
  Write("/data/lock", "");
  const footing::FolderId opened = footing::IdOf(data);
  EXPECT_TRUE(footing::CheckDataFolder(data, opened, {}).empty());
  fs::remove(data + "/meta");
  EXPECT_EQ(footing::CheckDataFolder(data, opened, {"7.seg"}).at(0).impact,
            "7.seg and 1 more are missing");
  fs::rename(data, root_ + "/moved");
  Write("/data/meta", "");
  EXPECT_EQ(footing::CheckDataFolder(data, opened, {}).at(0).what, "lost its data directory");
}

TEST(NextStart, IsJudgedBeforeItComes) {
  const LoadedConfig running = ParseConfig("", "file", {});
  EXPECT_TRUE(footing::CheckNextStart(running.config, running).empty());
  const auto after = [&running](const std::string& yaml) {
    return footing::CheckNextStart(running.config, ParseConfig(yaml, "file", {})).at(0);
  };
  EXPECT_EQ(after("shards: many").kind, "next_start_fails");
  EXPECT_EQ(after("shards: 3").impact, "its next start changes shards");
  EXPECT_EQ(after("status: {external_listeners: [kafak]}").kind, "next_start_fails");
}

TEST(SharedOptions, DoNotDependOnTheOrderOfAListOrOnAddresses) {
  const auto of = [](const std::vector<std::string>& settings) {
    return SharedOptionsOf(ParseConfig("", "", settings).config);
  };
  EXPECT_EQ(of({"security.super_users=User:a;User:b"}),
            of({"security.super_users=User:b;User:a", "kafka.listen=127.0.0.1:1"}));
  EXPECT_NE(of({"security.super_users=User:a"}), of({}));
}

TEST(RunHistoryTest, TellsHowTheLastRunEnded) {
  const RunHistory first("", {.began_ms = 1, .boot_id = "a"});
  EXPECT_EQ(first.last_end(), "");
  const auto next = [](const std::string& saved, const char* boot, int64_t killed) {
    return RunHistory(saved, {.began_ms = 2, .boot_id = boot, .killed_for_memory = killed})
        .last_end();
  };
  EXPECT_EQ(next(first.EncodeStopped(), "b", 0), "had been stopped");
  EXPECT_EQ(next(first.EncodeFailed("a sync failed"), "a", 0), "had ended itself (a sync failed)");
  EXPECT_EQ(next(first.Encode(), "a", 0), "had been killed, or had crashed");
  EXPECT_EQ(next(first.Encode(), "a", 1), "had been killed for lack of memory");
  EXPECT_EQ(next(first.Encode(), "b", 0), "had ended with its machine");
  EXPECT_EQ(next(first.Encode().substr(1), "a", 0), "");
}

TEST(RunHistoryTest, ThreeEndsInARowAreAFaultUntilARunHasLasted) {
  std::string saved = RunHistory("", {.began_ms = 0}).Encode();
  constexpr int64_t kYearMs = int64_t{365} * 86'400'000;
  for (int64_t ends = 1; ends < 20; ++ends) {
    const RunHistory history(saved, {.began_ms = kYearMs + ends * 100'000});
    EXPECT_EQ(history.KeepsEnding(199'000).has_value(), ends >= 3) << ends;
    EXPECT_FALSE(history.KeepsEnding(201'000));
    EXPECT_FALSE(RunHistory(history.EncodeStopped(), {.began_ms = kYearMs}).KeepsEnding(0));
    saved = history.Encode();
  }
  EXPECT_LT(saved.size(), 600U);
}

}  // namespace
}  // namespace jangada::server
