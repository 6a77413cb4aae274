// Descriptors: how the process's limit of open files is divided, so that clients cannot take what
// the store and the other nodes need; and what to do where none is left all the same. Any thread.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/troubles.h"

namespace jangada::descriptors {

struct Shares {
  size_t tables = 0;    // that RocksDB keeps open
  size_t segments = 0;  // that the store keeps open
  // Connections that have not shown who they are yet.
  size_t pending_grpc = 0;
  size_t pending_peers = 0;
  size_t http = 0;
  size_t clients = 0;  // connections of both APIs: all that is left
};

Shares Divide(size_t limit);
/// The limit at this moment: an administrator may change it while the process runs.
size_t Limit();
inline Shares Current() { return Divide(Limit()); }

inline constexpr troubles::Trouble kNoneLeft = {
    .kind = "out_of_descriptors",
    .severity = troubles::Severity::kCritical,
    .what = "run out of open files",
    .impact = "connections and writes wait",
    .next = "raise its limit (ulimit -n, LimitNOFILE), or the system's (fs.file-max)"};

/// Whether this errno says so.
bool AreUsedUp(int error);

/// Repeats `attempt` while it returns false with such an errno, for `patience_us` at most: a file
/// that cannot be opened now is no failed disk. Blocks.
void Await(const std::function<bool()>& attempt, int64_t patience_us = 600'000'000);

/// As open(2), with Await.
int Open(const char* path, int flags, mode_t mode = 0);

}  // namespace jangada::descriptors
