#include "server/node/node_cleaner.h"

#include <algorithm>

#include "base/thread_priority.h"

namespace jangada::server {
namespace {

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
  thread_.Post([] { LowerPriorityOfThisThread(); });
}

}  // namespace jangada::server
