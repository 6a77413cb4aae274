// What the store costs beside a plain file that gets the same bytes with an fdatasync as often. The
// two take turns in slices, so that other users of the disk hit both alike. The store's processor
// time is that of all its threads, reclaiming included; removing the plain file is not counted.
#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <future>
#include <map>
#include <thread>

#include "base/random.h"
#include "base/thread_executor.h"
#include "storage/rocks/rocks_log_store.h"
#include "tests/storage/manual_executor.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr char kUsage[] = R"(usage: store_bench [--json] [--dir D] [--only PART]
         [--seconds S] [--gb N] [--groups N] [--value-kib N] [--values-per-sync N]
Each part ends after S seconds (5) or N GB (2), and removes what it wrote:
  steady  all groups keep the same amount, so segments are recycled
  mixed   every sixth group keeps everything, so holes are punched
  reads   one group is read back: from the page cache, then cold
  small   appends of 1 KiB, alone and beside two writers of 1 MiB entries
)";
constexpr int64_t kMiB = 1 << 20;
constexpr int64_t kSliceBytes = 32 * kMiB;
constexpr int64_t kRetainedBytes = 192 * kMiB;  // by all groups together

struct Settings {
  double seconds = 5;
  double gb = 2;
  int64_t groups = 12;
  int64_t value_bytes = 64 << 10;
  int64_t values_per_sync = 8;
  std::string dir = "/tmp";
  std::string only;
  bool json = false;
};

using Figures = std::map<std::string, double>;
using Report = std::vector<std::pair<std::string, Figures>>;

double Seconds(clockid_t clock = CLOCK_MONOTONIC) {
  timespec now;
  CHECK_EQ(::clock_gettime(clock, &now), 0);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

double Megabytes(int64_t bytes) { return static_cast<double>(bytes) / 1e6; }

int64_t BytesReadFromDisk() {
  rusage usage;
  CHECK_EQ(::getrusage(RUSAGE_SELF, &usage), 0);
  return usage.ru_inblock * 512;
}

int64_t AllocatedUnder(const fs::path& folder) {
  int64_t bytes = 0;
  for (const auto& file : fs::recursive_directory_iterator(folder)) {
    struct stat about;
    if (::stat(file.path().c_str(), &about) == 0) bytes += about.st_blocks * 512;
  }
  return bytes;
}

void EvictFromPageCache(const fs::path& folder) {
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    const int file = ::open(entry.path().c_str(), O_RDONLY);
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
}

Bytes MakeValue(int64_t bytes) {
  Random random(1);
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.Next());
  return Bytes(std::move(noise));
}

/// The writes of one group, which trims in steps of a quarter of what it keeps.
struct Producer {
  GroupId group;
  Bytes value;
  uint64_t kept = UINT32_MAX;  // entries
  raft::Index last = 0;
  raft::Index trimmed = 0;

  GroupWrite Next() {
    GroupWrite write;
    write.group = group;
    const auto offset = static_cast<int64_t>(last++);
    write.entries.push_back({last, 1, raft::EntryType::kRecords, offset, 1, value});
    if (last - trimmed <= kept + kept / 4) return write;
    write.checkpoint.emplace();
    write.checkpoint->meta.last = {last, 1};
    write.checkpoint->meta.membership.membership.voters = {NodeId(1)};
    write.checkpoint->next_offset = offset + 1;
    trimmed = last - kept;
    write.trim_below = trimmed + 1;
    return write;
  }
};

std::unique_ptr<RocksLogStore> OpenStore(const Settings& settings, Executor& writer) {
  RocksOptions options;
  options.path = settings.dir + "/store";
  options.segments.punch_after_us = 2'000'000;  // retention is a matter of seconds here, too
  return RocksLogStore::Open(options, writer).value();
}

/// A store and a plain file. The bench's own thread is the writer: it decides what shares a sync.
class Rivals {
 public:
  /// Every `keeper`th group keeps everything; 0: none does.
  Rivals(const Settings& settings, int64_t keeper) : settings_(settings) {
    CHECK_GE(plain_, 0);
    for (int64_t i = 0; i < settings.groups; ++i) {
      producers_.push_back({GroupId(i + 1), value_});
      if (keeper != 0 && i % keeper == 0) continue;
      producers_.back().kept = kRetainedBytes / settings.groups / settings.value_bytes + 1;
    }
  }
  ~Rivals() { ::close(plain_); }

  void Write(const std::string& prefix, Report* report) {
    for (int64_t bytes = 0; bytes < 4 * kRetainedBytes;) bytes += WriteStore();  // until steady
    const double cpu_began = Seconds(CLOCK_PROCESS_CPUTIME_ID);
    double store_s = 0, plain_s = 0, plain_cpu_s = 0, mb = 0;
    int64_t peak = 0;
    while (store_s + plain_s < settings_.seconds && mb < 1000 * settings_.gb) {
      const double began = Seconds();
      mb += Megabytes(WriteStore());
      const double between = Seconds();
      plain_cpu_s -= Seconds(CLOCK_THREAD_CPUTIME_ID);
      WritePlain();
      plain_cpu_s += Seconds(CLOCK_THREAD_CPUTIME_ID);
      store_s += between - began;
      plain_s += Seconds() - between;
      peak = std::max(peak, Allocated());
    }
    const int64_t settled = SettledBytes();
    const double store_cpu_s = Seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu_began - plain_cpu_s;
    int64_t live = 0;
    for (const Producer& producer : producers_) live += *store_->LogBytes(producer.group);
    report->push_back({prefix + "plain",
                       {{"mb_per_s", mb / plain_s}, {"cpu_s_per_gb", 1000 * plain_cpu_s / mb}}});
    report->push_back({prefix + "store",
                       {{"mb_per_s", mb / store_s},
                        {"cpu_s_per_gb", 1000 * store_cpu_s / mb},
                        {"throughput_ratio", plain_s / store_s},
                        {"cpu_ratio", store_cpu_s / plain_cpu_s}}});
    report->push_back({prefix + "space",
                       {{"live_mb", Megabytes(live)},
                        {"peak_mb", Megabytes(peak)},
                        {"settled_mb", Megabytes(settled)}}});
  }

  void Read(Report* report) {
    const double deadline = Seconds() + settings_.seconds;
    for (int64_t bytes = 0; Seconds() < deadline && Megabytes(bytes) < 1000 * settings_.gb;) {
      bytes += WriteStore();
    }
    for (int64_t bytes = 0; bytes < kRetainedBytes; bytes += kSliceBytes) WritePlain();
    const int64_t read_before = BytesReadFromDisk();
    const double warm = ReadStore(producers_.front());
    report->push_back(
        {"warm_read",
         {{"mb_per_s", warm}, {"from_disk_mb", Megabytes(BytesReadFromDisk() - read_before)}}});
    constexpr size_t kRounds = 4;
    double cold = 0, plain = 0;
    for (size_t round = 0; round < kRounds; ++round) {
      EvictFromPageCache(settings_.dir);
      cold += ReadStore(producers_[round % producers_.size()]) / kRounds;
      plain += ReadPlain() / kRounds;
    }
    report->push_back(
        {"cold_read", {{"mb_per_s", cold}, {"plain_mb_per_s", plain}, {"ratio", cold / plain}}});
  }

 private:
  int64_t SyncsInSlice() const {
    return std::max<int64_t>(1, kSliceBytes / settings_.value_bytes / settings_.values_per_sync);
  }

  int64_t WriteStore() {
    for (int64_t sync = 0; sync < SyncsInSlice(); ++sync) {
      for (int64_t i = 0; i < settings_.values_per_sync; ++i) {
        store_->Persist(producers_[turn_++ % producers_.size()].Next(), here_,
                        [](const Status& status) { status.value(); });
      }
      while (here_.RunOnce() > 0) continue;
    }
    return SyncsInSlice() * settings_.values_per_sync * settings_.value_bytes;
  }

  void WritePlain() {
    for (int64_t sync = 0; sync < SyncsInSlice(); ++sync) {
      for (int64_t i = 0; i < settings_.values_per_sync; ++i) {
        CHECK_EQ(::write(plain_, value_.data(), value_.size()), settings_.value_bytes);
      }
      CHECK_EQ(::fdatasync(plain_), 0);
    }
  }

  /// MB/s of a shard that reads 1 MiB at a time, each after the one before has come.
  double ReadStore(const Producer& producer) {
    std::promise<void> caught_up;
    std::function<void()> read_next;
    int64_t offset = 0;
    ThreadExecutor shard("shard");
    read_next = [&] {
      if (offset == static_cast<int64_t>(producer.last)) return caught_up.set_value();
      store_->ReadOffset(producer.group, offset, producer.last, kMiB, shard,
                         [&](Result<std::vector<raft::Entry>> read) {
                           offset += std::ssize(std::exchange(read.value(), {}));
                           read_next();
                         });
    };
    const double began = Seconds();
    read_next();
    caught_up.get_future().wait();
    return Megabytes(offset * settings_.value_bytes) / (Seconds() - began);
  }

  double ReadPlain() const {
    std::string buffer(kMiB, '\0');
    const double began = Seconds();
    int64_t bytes = 0;
    for (ssize_t read; (read = ::pread(plain_, buffer.data(), kMiB, bytes)) > 0;) bytes += read;
    return Megabytes(bytes) / (Seconds() - began);
  }

  int64_t Allocated() const { return AllocatedUnder(settings_.dir + "/store/db"); }

  /// Waits until the folder has not changed for a while: reclaiming is part of the price.
  int64_t SettledBytes() const {
    int64_t bytes = Allocated();
    for (int quiet = 0; quiet < 16;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
      const int64_t before = std::exchange(bytes, Allocated());
      quiet = before == bytes ? quiet + 1 : 0;
    }
    return bytes;
  }

  const Settings settings_;
  const Bytes value_ = MakeValue(settings_.value_bytes);
  ManualExecutor here_;
  const std::unique_ptr<RocksLogStore> store_ = OpenStore(settings_, here_);
  const int plain_ = ::open((settings_.dir + "/plain").c_str(), O_RDWR | O_CREAT, 0644);
  std::vector<Producer> producers_;
  size_t turn_ = 0;
};

void MeasureSmallAppends(const Settings& settings, Report* report) {
  ThreadExecutor writer("writer");
  ThreadExecutor shard("shard");
  const auto store = OpenStore(settings, writer);
  const auto append = [&](Producer& producer) {
    std::promise<Status> done;
    store->Persist(producer.Next(), shard, [&](Status status) { done.set_value(status); });
    done.get_future().get().value();
  };
  std::atomic<int64_t> bulk_bytes = 0;
  Producer small{GroupId(1), MakeValue(1024)};
  const auto measure = [&](double seconds, bool appends) {
    const int64_t bulk_before = bulk_bytes;
    std::vector<double> ms;
    for (const double end = Seconds() + seconds; Seconds() < end;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      const double began = Seconds();
      if (appends) append(small);
      ms.push_back(1000 * (Seconds() - began));
    }
    std::sort(ms.begin(), ms.end());
    Figures figures{{"bulk_mb_per_s", Megabytes(bulk_bytes - bulk_before) / seconds}};
    if (appends)
      figures.insert({{"p50_ms", ms[ms.size() / 2]}, {"p99_ms", ms[ms.size() * 99 / 100]}});
    return figures;
  };
  report->push_back({"small_alone", measure(settings.seconds / 4, true)});
  std::vector<std::jthread> bulk;
  for (const uint64_t group : {2, 3}) {
    bulk.emplace_back([&, group](const std::stop_token& stop) {
      Producer producer{GroupId(group), MakeValue(kMiB), kRetainedBytes / kMiB / 2};
      for (; !stop.stop_requested(); bulk_bytes += kMiB) append(producer);
    });
  }
  report->push_back({"small_beside_bulk", measure(settings.seconds / 2, true)});
  report->push_back({"bulk_alone", measure(settings.seconds / 4, false)});
  bulk.clear();
  writer.Stop();
}

std::optional<Settings> Parse(int argc, char** argv) {
  Settings settings;
  for (int i = 1; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--json") {
      settings.json = true;
      continue;
    }
    if (++i == argc) return std::nullopt;
    const double number = std::atof(argv[i]);
    const auto count = static_cast<int64_t>(number);
    if (name == "--dir") {
      settings.dir = argv[i];
    } else if (name == "--only") {
      settings.only = argv[i];
    } else if (name == "--seconds" && number >= 0.1) {
      settings.seconds = number;
    } else if (name == "--gb" && number > 0) {
      settings.gb = number;
    } else if (name == "--groups" && count > 0) {
      settings.groups = count;
    } else if (name == "--value-kib" && count > 0) {
      settings.value_bytes = count << 10;
    } else if (name == "--values-per-sync" && count > 0) {
      settings.values_per_sync = count;
    } else {
      return std::nullopt;
    }
  }
  return fs::is_directory(settings.dir) ? std::optional(settings) : std::nullopt;
}

Report Measure(Settings settings) {
  settings.dir += "/jangada-store-bench-" + std::to_string(::getpid());
  Report report;
  for (const std::string_view part : {"steady", "mixed", "reads", "small"}) {
    if (!settings.only.empty() && settings.only != part) continue;
    if (part == "steady") Rivals(settings, 0).Write("", &report);
    if (part == "mixed") Rivals(settings, 6).Write("mixed_", &report);
    if (part == "reads") Rivals(settings, 1).Read(&report);
    if (part == "small") MeasureSmallAppends(settings, &report);
    fs::remove_all(settings.dir);
  }
  return report;
}

void PrintJson(const Report& report) {
  const char* before_name = "{";
  for (const auto& [name, figures] : report) {
    std::printf("%s\"%s\": ", std::exchange(before_name, ", "), name.c_str());
    const char* before_key = "{";
    for (const auto& [key, value] : figures) {
      std::printf("%s\"%s\": %.3f", std::exchange(before_key, ", "), key.c_str(), value);
    }
    std::printf("}");
  }
  std::printf("}\n");
}

void PrintText(const Report& report) {
  for (const auto& [name, figures] : report) {
    std::printf("%-18s", name.c_str());
    for (const auto& [key, value] : figures) std::printf("  %s %.2f", key.c_str(), value);
    std::printf("\n");
  }
}

int Main(int argc, char** argv) {
  spdlog::set_level(spdlog::level::off);  // it would go to stdout
  const std::optional<Settings> settings = Parse(argc, argv);
  const Report report = settings ? Measure(*settings) : Report();
  if (report.empty()) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  (settings->json ? PrintJson : PrintText)(report);
  return 0;
}

}  // namespace
}  // namespace jangada::storage

int main(int argc, char** argv) { return jangada::storage::Main(argc, argv); }
