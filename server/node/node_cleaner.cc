#include "server/node/node_cleaner.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

namespace jangada::server {
namespace {

/// Beside a busy thread of the node, the cleaner gets a tenth of a processor.
constexpr int kNicerBy = 10;

storage::CleanerOptions OptionsOf(const Config::Compaction& config, int64_t memory_bytes) {
  int64_t bytes = config.memory_bytes;
  if (bytes == Config::Compaction().memory_bytes) bytes = std::min(bytes, memory_bytes / 32);
  return {.memory_bytes = static_cast<size_t>(bytes),
          .max_bytes_per_second = config.max_bytes_per_second};
}

}  // namespace

NodeCleaner::NodeCleaner(const Config::Compaction& config, int64_t memory_bytes,
                         storage::LogStore& store, const std::string& folder)
    : scratch_(folder), cleaner_(OptionsOf(config, memory_bytes), thread_, store, scratch_) {
  thread_.Post([] {
    // On Linux each thread has its own niceness. Where it cannot be set, the pace still holds.
    const auto self = static_cast<id_t>(::gettid());
    (void)::setpriority(PRIO_PROCESS, self, ::getpriority(PRIO_PROCESS, self) + kNicerBy);
  });
}

}  // namespace jangada::server
