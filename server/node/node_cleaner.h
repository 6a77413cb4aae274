// NodeCleaner: the node's cleaner with the thread and the scratch files that it works with.
#pragma once

#include <cstdint>
#include <string>

#include "base/thread_executor.h"
#include "server/config/config.h"
#include "storage/cleaner/cleaner.h"
#include "storage/cleaner/folder_scratch.h"

namespace jangada::server {

class NodeCleaner {
 public:
  /// `memory_bytes`: what the whole process may use. The store may post to the cleaner's thread
  /// until it is destroyed, so it goes first, after Stop.
  NodeCleaner(const Config::Compaction& config, int64_t memory_bytes, storage::LogStore& store,
              const std::string& folder);
  ~NodeCleaner() { Stop(); }
  NodeCleaner(const NodeCleaner&) = delete;
  NodeCleaner& operator=(const NodeCleaner&) = delete;

  storage::Cleaner& cleaner() { return cleaner_; }
  void Stop() { thread_.Stop(); }

 private:
  ThreadExecutor thread_{"cleaner"};
  storage::FolderScratch scratch_;
  storage::Cleaner cleaner_;
};

}  // namespace jangada::server
