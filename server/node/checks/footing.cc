#include "server/node/checks/footing.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/descriptors.h"
#include "server/monitoring/process_stats.h"

namespace jangada::server::footing {
namespace {

namespace fs = std::filesystem;
using troubles::Severity;

/// Of a limit, the part from which on it is near.
constexpr double kNearlyAll = 0.9;
constexpr double kFewestAvailable = 0.02;  // of the machine's memory
constexpr int64_t kFewestTasks = 8;
constexpr fsfilcnt_t kFewestInodes = 1024;
/// No file of the store is larger.
constexpr rlim_t kLargestFileBytes = rlim_t{256} << 20;

std::string MiB(int64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; }

bool IsMissing(const std::string& path) {
  return access(path.c_str(), F_OK) != 0 && errno == ENOENT;
}

/// Empty: nothing keeps the node from writing there.
std::string WhyNotWritable(const std::string& path) {
  if (access(path.c_str(), W_OK) != 0) return std::generic_category().message(errno);
  struct statvfs disk{};
  const bool is_full = statvfs(path.c_str(), &disk) == 0 && disk.f_blocks > 0 && disk.f_bavail == 0;
  return is_full ? "its disk is full" : "";
}

bool IsMachineShortOfMemory() {
  std::ifstream in("/proc/meminfo");
  double total = 0;
  for (std::string key, unit; in >> key;) {
    double size = 0;
    in >> size;
    std::getline(in, unit);
    if (key == "MemTotal:") total = size;
    if (key == "MemAvailable:") return size < kFewestAvailable * total;
  }
  return false;
}

troubles::Report Short(const char* of, std::string impact, const char* next) {
  return {.kind = "resources_low",
          .what = std::string("been short of ") + of,
          .impact = std::move(impact),
          .next = next};
}

}  // namespace

FolderId IdOf(const std::string& path) {
  struct stat folder{};
  return stat(path.c_str(), &folder) == 0 ? FolderId(folder.st_dev, folder.st_ino) : FolderId();
}

Faults CheckDataFolder(const std::string& path, FolderId opened, std::vector<std::string> missing) {
  if (IdOf(path) != opened) {
    return {
        {.kind = "data_folder_lost",
         .severity = Severity::kCritical,
         .what = "lost its data directory",
         .impact =
             path + " was removed, moved or mounted over; the node ends at its next write or file",
         .next = "put the directory back; else stop the node and treat it as a lost disk"}};
  }
  for (const char* file : {"/meta", "/lock"}) {
    if (IsMissing(path + file)) missing.push_back(path + file);
  }
  Faults faults;
  if (!missing.empty()) {
    const std::string more = " and " + std::to_string(missing.size() - 1) + " more";
    faults.push_back(
        {.kind = "data_folder_lost",
         .what = "lost files of its data directory",
         .impact = missing.front() + (missing.size() > 1 ? more + " are" : " is") + " missing",
         .next = "put them back, and find what removes them; stop no other node meanwhile"});
  }
  if (struct statvfs disk{}; statvfs((path + "/log").c_str(), &disk) == 0 && disk.f_files > 0 &&
                             disk.f_favail < std::min(kFewestInodes, disk.f_files / 10)) {
    faults.push_back(Short("inodes", "its disk counts as full once it cannot create files",
                           "remove small files from that file system (df -i)"));
  }
  for (const char* folder : {"", "/log", "/log/db"}) {
    if (access((path + folder).c_str(), W_OK) == 0 || errno == ENOENT) continue;
    faults.push_back(
        {.kind = "data_folder_lost",
         .severity = Severity::kCritical,
         .what = "been unable to write its data directory",
         .impact = path + folder + ": " + std::generic_category().message(errno),
         .next = "correct its rights, or read in the kernel's log why it is read-only"});
    break;
  }
  return faults;
}

Faults CheckLogs(const Config& config) {
  Faults faults;
  const auto check = [&faults](const std::string& file, const char* what, bool makes_it_anew) {
    if (file.empty()) return;
    std::error_code ignored;
    const bool is_due = makes_it_anew && IsMissing(file);
    const std::string why =
        WhyNotWritable(is_due ? fs::absolute(file, ignored).parent_path().string() : file);
    if (why.empty()) return;
    faults.push_back({.kind = "log_unwritable",
                      .what = what,
                      .impact = file + ": " + why,
                      .next = makes_it_anew ? "correct that; lines are lost meanwhile"
                                            : "correct that, and send the node SIGHUP"});
  };
  check(config.log.file, "been unable to write its log file", /*makes_it_anew=*/false);
  check(config.security.audit_file, "been unable to write its audit log", /*makes_it_anew=*/true);
  return faults;
}

Faults CheckNextStart(const Config& running, const LoadedConfig& next) {
  if (!next.ok()) {
    return {{.kind = "next_start_fails",
             .what = "had a configuration with which it would not start again",
             .impact = next.problems.front(),
             .next = "correct it before the node restarts"}};
  }
  const std::vector<ConfigOption> before = DescribeConfig(running);
  const std::vector<ConfigOption> after = DescribeConfig(next.config);
  std::string changed;
  for (size_t i = 0; i < before.size(); ++i) {
    // Where nodes come by themselves, the list grows with them, and no member needs the new one.
    if (running.cluster.admit_new_nodes && before[i].key == "cluster.seed_nodes") continue;
    if (before[i].value != after[i].value) changed += (changed.empty() ? "" : ", ") + before[i].key;
  }
  if (changed.empty()) return {};
  const bool is_another_node =
      running.data_dir != next.config.data_dir || running.node.id != next.config.node.id;
  return {{.kind = "restart_pending",
           .severity = is_another_node ? Severity::kWarning : Severity::kNotice,
           .what = "had a changed configuration file",
           .impact = "its next start changes " + changed,
           .next = "restart it while you watch, or undo the change"}};
}

Faults CheckResources(const ControlGroup& group) {
  Faults faults;
  const auto is_near = [](int64_t used, int64_t limit) {
    return static_cast<double>(used) > kNearlyAll * static_cast<double>(limit);
  };
  const ProcessStats process = ReadProcessStats();
  // Counting them takes one, and /proc.
  const bool has_none_left = process.open_fds == 0 && access("/proc/self/fd", F_OK) == 0;
  if (process.max_fds > 0 && (has_none_left || is_near(process.open_fds, process.max_fds))) {
    faults.push_back(Short("open files", "its limit is " + std::to_string(process.max_fds),
                           descriptors::kNoneLeft.next));
  }
  if (group.memory_bytes && is_near(group.used_bytes.value_or(0), *group.memory_bytes)) {
    faults.push_back(Short("memory",
                           "at its limit of " + MiB(*group.memory_bytes) + " it is killed",
                           "raise the limit of its container or unit"));
  } else if (IsMachineShortOfMemory()) {
    faults.push_back(Short("memory", "its machine has little left", "look what takes it"));
  }
  if (group.free_tasks.value_or(kFewestTasks) < kFewestTasks) {
    faults.push_back(
        Short("threads", "it ends where it cannot start one", "raise TasksMax or pids.max"));
  }
  if (rlimit size{}; getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur < kLargestFileBytes) {
    faults.push_back(Short(
        "room in a file",
        "it ends at its limit on the size of files, " + MiB(static_cast<int64_t>(size.rlim_cur)),
        "lift that limit (ulimit -f, LimitFSIZE)"));
  }
  return faults;
}

}  // namespace jangada::server::footing
