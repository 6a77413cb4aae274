// The store alone, crashed again and again while it appends, truncates, trims, erases, is read,
// rewrites, reclaims, moves, zeroes, is upgraded and recovers. Each life is a child process that
// first checks every byte against what the lives before it were told.
//
//   store_crash_loop_test [--kills N] [--power-losses N] [--seed N]
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <array>
#include <map>
#include <span>
#include <thread>

#include "storage/disk/crash_points.h"
#include "tests/own_file_system.h"
#include "tests/storage/rocks/crash_workload.h"
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kGroups = 5;
constexpr int kLivesOfAStore = 25;
constexpr unsigned kLifeSeconds = 120;
/// Of a store that is new or has format 1.
constexpr std::array kBeginningPoints = {kCrashAfterOpen, kCrashAfterNewSegment, kCrashBeforeBegin,
                                         kCrashAfterBegin};
constexpr std::array kRunningPoints = {
    kCrashBeforeSync, kCrashAfterFrameWrite, kCrashAfterFrameSync, kCrashAfterSync,
    kCrashAfterMark,  kCrashAfterNewSegment, kCrashBeforeFlush,    kCrashBeforeSweep,
    kCrashAfterPunch, kCrashAfterRetire,     kCrashInReplace,      kCrashAfterMove,
    kCrashAfterZero,  kCrashInRewrite,       kCrashAfterRewrite};
constexpr std::array kOpeningPoints = {kCrashAfterOpen, kCrashInReplay, kCrashAfterNewSegment,
                                       kCrashInResume, kCrashAfterResume};

std::map<std::string, int> flags = {{"--kills", 15}, {"--power-losses", 8}, {"--seed", 1}};

/// In memory that parent and children share.
struct Ledger {
  std::array<std::atomic<int32_t>, kGroups> acknowledged{};  // steps
  std::atomic<int> writes = 0;                               // in this life
};

struct Life {
  std::string_view point;  // where it kills itself
  int countdown = 1;
  int max_writes = INT32_MAX;  // then the parent ends it, wherever it is
  bool is_last = false;        // it checks the store, and that all space returns
};

// ---- the child ----

Life life;
std::atomic<int> countdown;

void CrashHere(std::string_view point) {
  if (point == life.point && --countdown <= 0) ::raise(SIGKILL);
}

class Child {
 public:
  Child(const fs::path& folder, Ledger& ledger)
      : ledger_(ledger), options_(OptionsIn(folder)), running_(options_) {
    for (size_t i = 0; i < kGroups; ++i) workloads_.emplace_back(GroupId(i + 1));
  }

  [[noreturn]] void Run() {
    CHECK(!running_.store().may_have_lost_groups());
    for (size_t i = 0; i < kGroups; ++i) Check(i);
    if (life.is_last) EraseAllAndExit();
    for (size_t i = 0; i < kGroups; ++i) shard_.Post([this, i] { Write(i); });
    shard_.Post([this] { EraseDeleted(); });
    for (;;) ::pause();
  }

 private:
  static RocksOptions OptionsIn(const fs::path& folder) {
    RocksOptions options = SmallOptions(folder);
    options.min_free_bytes = 1 << 20;
    options.segments = {.segment_bytes = 64 << 10,
                        .page_cache_bytes = 1,
                        .min_sync_bytes = 32 << 10,
                        .punch_after_us = 20'000,
                        .reclaim_every_us = 3000};
    return options;
  }

  void Check(size_t i) {
    CrashWorkload& workload = workloads_[i];
    const Result<GroupState> state = running_.call().Reload(workload.group());
    const int32_t voted = state.ok() ? state->hard_state.vote.value().value() : 0;
    while (workload.step() < voted) workload.Next();
    const Caller::Entries held = running_.call().Read(workload.group(), workload.range());
    CrashWorkload next = workload;
    const bool was_rewritten = !next.Next().replacements.empty() && held.value() == next.entries();
    // A rewrite that changes nothing leaves no trace, so only the ledger can tell of it.
    const bool is_told =
        next.entries() != workload.entries() || next.step() == ledger_.acknowledged[i];
    if (was_rewritten && is_told) workload = next;
    const int32_t step = workload.step();
    CHECK_GE(step, ledger_.acknowledged[i].load());
    CHECK_LE(step, ledger_.acknowledged[i] + 1);
    ledger_.acknowledged[i] = step;  // what a start has shown must stay, too
    if (step == 0) return;
    CHECK(!state->damaged);
    CHECK_EQ(state->first_index, workload.range().first);
    CHECK_EQ(state->last.index, workload.range().last);
    if (workload.range().empty()) return;
    CHECK(held.value() == workload.entries());
    CHECK(running_.store().damage().empty());
  }

  /// A read of the oldest entries races with each write.
  void Write(size_t i) {
    const GroupId group = workloads_[i].group();
    running_.store().Read(group, workloads_[i].range(), 1, shard_, [group](Caller::Entries read) {
      if (!read.ok()) {
        CHECK_MSG(read.error().code != ErrorCode::kDataCorrupt, read.error().message);
        return;
      }
      for (const raft::Entry& entry : *read) {
        CHECK(CrashWorkload::IsSound(group, entry));
      }
    });
    running_.store().Persist(workloads_[i].Next(), shard_, [this, i](const Status& status) {
      if (!status.ok()) ::_exit(1);
      ledger_.acknowledged[i] = workloads_[i].step();
      ++ledger_.writes;
      Write(i);
    });
  }

  void EraseDeleted() {
    shard_.After(100'000, [this] {
      running_.store().EraseDeleted(shard_, [this](const Status&) { EraseDeleted(); });
    });
  }

  [[noreturn]] void EraseAllAndExit() {
    for (const CrashWorkload& workload : workloads_) {
      running_.call().Persist({.group = workload.group(), .erase = true}).value();
    }
    const auto is_segment = [](const auto& file) { return file.path().extension() == ".seg"; };
    while (std::count_if(fs::directory_iterator(options_.path + "/db/segments"), {}, is_segment) >
           1) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    ::_exit(0);
  }

  Ledger& ledger_;
  const RocksOptions options_;
  RunningStore running_;
  std::vector<CrashWorkload> workloads_;
  ThreadExecutor shard_{"workload"};
};

// ---- the parent: it has no threads and never opens a store, so it may fork ----

class CrashLoop : public ::testing::Test {
 protected:
  ~CrashLoop() override { ::munmap(ledger_, sizeof(Ledger)); }

  /// `disk` loses its power when the life ends; null: none does.
  void Live(const fs::path& folder, const Life& plan, OwnFileSystem* disk = nullptr) {
    ledger_->writes = 0;
    const pid_t pid = ::fork();
    ASSERT_GE(pid, 0);
    if (pid == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::alarm(kLifeSeconds);
      life = plan;
      countdown = plan.countdown;
      crash_hook = CrashHere;
      Child(folder, *ledger_).Run();
    }
    int status = 0;
    bool ended = false;
    while (!ended && ledger_->writes < plan.max_writes) {
      std::this_thread::sleep_for(std::chrono::microseconds(random_.Between(500, 3000)));
      ended = ::waitpid(pid, &status, WNOHANG) == pid;
    }
    if (!ended) ::kill(pid, SIGKILL);
    if (disk != nullptr) disk->Shutdown();
    if (!ended) ::waitpid(pid, &status, 0);
    ASSERT_EQ(status, plan.is_last ? 0 : SIGKILL) << "in a life that was to end at " << plan.point;
    ASSERT_TRUE(disk == nullptr || (disk->Unmount() && disk->Mount()));
    writes_ += ledger_->writes;
    if (!plan.is_last) ++ends_[ended ? plan.point : "anywhere"];
  }

  /// In place of a new store. On `disk` it is durable, as the original was.
  void BeginWithKeptStore(const fs::path& folder, uint32_t format, OwnFileSystem* disk = nullptr) {
    UnpackKeptStore("format" + std::to_string(format) + "-workload", folder / "store");
    for (std::atomic<int32_t>& step : ledger_->acknowledged) step = kKeptSteps;
    if (disk == nullptr) return;
    CHECK(disk->Unmount() && disk->Mount());
  }

  void Finish(const fs::path& folder) {
    ASSERT_NO_FATAL_FAILURE(Live(folder, {.is_last = true}));
    fs::remove_all(folder / "store");
    std::construct_at(ledger_);
  }

  Life Draw(bool is_first) {
    const auto one_of = [this](const auto& points) { return points[random_.Below(points.size())]; };
    const auto up_to = [this](uint64_t most) { return static_cast<int>(random_.Between(1, most)); };
    if (is_first) return {.point = one_of(kBeginningPoints)};
    if (random_.Chance(1, 6)) return {.point = one_of(kOpeningPoints), .max_writes = 50};
    if (random_.Chance(1, 2)) return {.max_writes = up_to(300)};
    return {.point = one_of(kRunningPoints), .countdown = up_to(12), .max_writes = 400};
  }

  void Loop(const fs::path& folder, int crashes, OwnFileSystem* disk) {
    for (int crash = 1; crash <= crashes; ++crash) {
      SCOPED_TRACE("crash " + std::to_string(crash));
      const bool is_first = crash % kLivesOfAStore == 1;
      if (is_first) BeginWithKeptStore(folder, 1, disk);
      ASSERT_NO_FATAL_FAILURE(Live(folder, Draw(is_first), disk));
      // What a kill leaves in the page cache is recovered, and then the power goes.
      if (disk != nullptr && random_.Chance(1, 4)) {
        ASSERT_NO_FATAL_FAILURE(Live(folder, {.point = kCrashAfterFrameWrite, .countdown = 3}));
      }
      if (crash % kLivesOfAStore != 0 && crash != crashes) continue;
      ASSERT_NO_FATAL_FAILURE(Finish(folder));
    }
    std::cout << crashes << " crashes, " << writes_ << " writes acknowledged, none lost; ended:";
    for (const auto& [point, count] : ends_) std::cout << " " << point << " " << count;
    std::cout << std::endl;
  }

  Ledger* const ledger_ = std::construct_at(static_cast<Ledger*>(
      ::mmap(nullptr, sizeof(Ledger), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)));
  Random random_{static_cast<uint64_t>(flags["--seed"])};
  TempFolder folder_;
  int64_t writes_ = 0;
  std::map<std::string_view, int> ends_;
};

TEST_F(CrashLoop, AKillAtEachStepOfTheFirstStartLosesNothing) {
  for (uint32_t format = 0; format <= 4; ++format) {  // 0: a new store
    SCOPED_TRACE("format " + std::to_string(format));
    using Points = std::span<const std::string_view>;
    for (const std::string_view point :
         format <= 1 ? Points(kBeginningPoints) : Points(kOpeningPoints)) {
      if (format > 0) BeginWithKeptStore(folder_.path(), format);
      ASSERT_NO_FATAL_FAILURE(Live(folder_.path(), {.point = point}));
      ASSERT_NO_FATAL_FAILURE(Live(folder_.path(), {.max_writes = 10}));
      ASSERT_NO_FATAL_FAILURE(Finish(folder_.path()));
    }
  }
}

TEST_F(CrashLoop, AKillAtEachPointOfWritingReclaimingAndOpeningLosesNothing) {
  for (const std::string_view point : kRunningPoints) {
    ASSERT_NO_FATAL_FAILURE(Live(folder_.path(), {.point = point, .countdown = 3}));
  }
  ASSERT_NO_FATAL_FAILURE(Live(folder_.path(), {.point = kCrashAfterFrameSync, .countdown = 3}));
  for (const std::string_view point : kOpeningPoints) {
    ASSERT_NO_FATAL_FAILURE(Live(folder_.path(), {.point = point}));
  }
  Finish(folder_.path());
}

TEST_F(CrashLoop, KillsLoseNothing) { Loop(folder_.path(), flags["--kills"], nullptr); }

TEST_F(CrashLoop, PowerLossesLoseNothing) {
  OwnFileSystem disk(512);
  SKIP_WITHOUT_OWN_FILE_SYSTEM(disk);
  Loop(disk.path(), flags["--power-losses"], &disk);
}

}  // namespace
}  // namespace jangada::storage

int main(int argc, char** argv) {
  ::testing::InitGoogleTest(&argc, argv);
  for (int i = 1; i < argc; i += 2) {
    const auto flag = jangada::storage::flags.find(argv[i]);
    if (flag == jangada::storage::flags.end() || i + 1 == argc || std::atoi(argv[i + 1]) < 1) {
      std::cerr << "usage: store_crash_loop_test [--kills N] [--power-losses N] [--seed N]\n";
      return 2;
    }
    flag->second = std::atoi(argv[i + 1]);
  }
  jangada::EnterOwnMountNamespace();
  return RUN_ALL_TESTS();
}
