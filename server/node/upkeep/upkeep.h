// Upkeep: the work that keeps a node's store sound and free of deleted records, composed. On the
// controller's executor.
#pragma once

#include "server/config/config.h"
#include "server/node/upkeep/copy_checker.h"
#include "server/node/upkeep/damaged_store_remover.h"
#include "server/node/upkeep/eraser.h"
#include "server/node/upkeep/scrubber.h"

namespace jangada::server {

struct Upkeep {
  struct Memory {
    SavedNote scrub;
    SavedNote erased;
  };
  struct Context {  // the references outlive the upkeep
    const Config& config;
    Executor& executor;
    storage::LogStore& store;
    Transport& transport;
    const MetadataCache& metadata;
    WithReplica with_replica;
    Memory memory;
    ScrubFile scrub_file = {};
  };

  explicit Upkeep(const Context& context);

  void Start();
  void Stop();

  Scrubber scrubber;
  Eraser eraser;
  CopyChecker checker;
  DamagedStoreRemover remover;
};

}  // namespace jangada::server
