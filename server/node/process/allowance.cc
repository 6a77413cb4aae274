#include "server/node/process/allowance.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>
#include <vector>

namespace jangada::server {
namespace {

namespace fs = std::filesystem;

constexpr size_t kLeastPart = 8;
/// Version 1 says "no limit" with a number near 2^63.
constexpr int64_t kUnlimited = int64_t{1} << 60;

/// nullopt: there is no such file, or it says "max" or -1.
std::optional<int64_t> NumberIn(const fs::path& file, int place = 0) {
  std::ifstream in(file);
  int64_t number = -1;
  for (int i = 0; i <= place; ++i) in >> number;
  return in && number >= 0 && number < kUnlimited ? std::optional(number) : std::nullopt;
}

/// Of a file with lines "key number".
std::optional<int64_t> ValueIn(const fs::path& file, const std::string& key) {
  std::ifstream in(file);
  std::string word;
  for (int64_t number = 0; in >> word >> number;) {
    if (word == key) return number;
  }
  return std::nullopt;
}

template <class T>
std::optional<T> FirstOf(const std::optional<T>& first, const std::optional<T>& second) {
  return first ? first : second;
}

/// Version 1 has a dozen hierarchies; version 2 has one, which names no controller.
bool SetsLimits(const std::string& controllers) {
  const std::string listed = "," + controllers + ",";
  const auto has = [&listed](const char* name) { return listed.find(name) != std::string::npos; };
  return controllers.empty() || has(",cpu,") || has(",memory,") || has(",pids,");
}

/// The folders of this process's groups and of those above them, the innermost first. A container
/// sees its own group at the top.
std::vector<fs::path> FoldersOfGroups(const std::string& root) {
  std::vector<fs::path> folders;
  std::ifstream in(root + "/proc/self/cgroup");
  for (std::string line; std::getline(in, line);) {  // "4:cpu,cpuacct:/a/b", in v2 "0::/a/b"
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    if (!SetsLimits(controllers)) continue;
    const fs::path top = root + "/sys/fs/cgroup/" + controllers;
    for (fs::path group = fs::path(line.substr(second + 1)).relative_path(); !group.empty();
         group = group.parent_path()) {
      folders.push_back(top / group);
    }
    folders.push_back(top);
  }
  return folders;
}

void AddLimits(const fs::path& at, ControlGroup& group) {
  const auto quota = FirstOf(NumberIn(at / "cpu.max"), NumberIn(at / "cpu.cfs_quota_us"));
  const auto period = FirstOf(NumberIn(at / "cpu.max", 1), NumberIn(at / "cpu.cfs_period_us"));
  if (quota && period && *period > 0) {
    const double processors = static_cast<double>(*quota) / static_cast<double>(*period);
    group.processors = std::min(processors, group.processors.value_or(processors));
  }
  for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    const std::optional<int64_t> bytes = NumberIn(at / file);
    if (!bytes || *bytes >= group.memory_bytes.value_or(kUnlimited)) continue;
    group.memory_bytes = bytes;
    group.used_bytes =
        FirstOf(ValueIn(at / "memory.stat", "anon"), ValueIn(at / "memory.stat", "total_rss"));
  }
  if (const std::optional<int64_t> tasks = NumberIn(at / "pids.max")) {
    const int64_t free = *tasks - NumberIn(at / "pids.current").value_or(0);
    group.free_tasks = std::min(free, group.free_tasks.value_or(free));
  }
  group.killed_for_memory += FirstOf(ValueIn(at / "memory.events", "oom_kill"),
                                     ValueIn(at / "memory.oom_control", "oom_kill"))
                                 .value_or(0);
}

}  // namespace

size_t Allowance::Scale(size_t full) const {
  const double part = std::min(1.0, static_cast<double>(memory_bytes) / kAmpleBytes);
  return std::max(full / kLeastPart, static_cast<size_t>(part * static_cast<double>(full)));
}

ControlGroup ReadControlGroup(const std::string& root) {
  ControlGroup group;
  for (const fs::path& folder : FoldersOfGroups(root)) AddLimits(folder, group);
  return group;
}

Allowance ReadAllowance() {
  Allowance allowance{.processors = std::max(1U, std::thread::hardware_concurrency()),
                      .memory_bytes = sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE)};
  if (cpu_set_t set; sched_getaffinity(0, sizeof set, &set) == 0) {
    allowance.processors = static_cast<size_t>(CPU_COUNT(&set));
  }
  const ControlGroup group = ReadControlGroup();
  if (group.processors) {
    allowance.processors = std::clamp(static_cast<size_t>(std::ceil(*group.processors)), size_t{1},
                                      allowance.processors);
  }
  allowance.memory_bytes =
      std::min(allowance.memory_bytes, group.memory_bytes.value_or(kUnlimited));
  if (rlimit data{};
      getrlimit(RLIMIT_DATA, &data) == 0 && std::cmp_less(data.rlim_cur, allowance.memory_bytes)) {
    allowance.memory_bytes = static_cast<int64_t>(data.rlim_cur);
  }
  return allowance;
}

}  // namespace jangada::server
