// Allowance: the processors and the memory that this process may use, which in a container or a
// unit are less than the machine has: by its affinity, its limit on data (RLIMIT_DATA), and its
// control group and those above it (v1 or v2). Reads some files; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace jangada::server {

struct Allowance {
  /// With this much memory, bounds and buffers have their full size.
  static constexpr int64_t kAmpleBytes = int64_t{8} << 30;

  size_t processors = 1;
  int64_t memory_bytes = kAmpleBytes;

  /// `full` in proportion to the memory, but an eighth of it at least.
  size_t Scale(size_t full) const;
};

/// What the control groups say. `root`: where the file system begins, for tests.
struct ControlGroup {
  std::optional<double> processors;
  std::optional<int64_t> memory_bytes;
  /// Of the group with that limit, without the cache of files.
  std::optional<int64_t> used_bytes;
  std::optional<int64_t> free_tasks;  // how many more threads may start
  int64_t killed_for_memory = 0;      // processes, since the group was made
};
ControlGroup ReadControlGroup(const std::string& root = "");

Allowance ReadAllowance();

}  // namespace jangada::server
