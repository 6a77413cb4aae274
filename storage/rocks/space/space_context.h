// SpaceContext: what all parts that give space back work on. Everything outlives them, and the
// executor has stopped before one of them is destroyed.
#pragma once

#include "base/executor.h"
#include "storage/disk/disk_space.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/group_log.h"
#include "storage/rocks/log_syncer.h"

namespace jangada::storage {

struct SpaceContext {
  const RocksDb& db;
  DiskSpace& space;
  const ViewTable& views;
  LogSyncer& writer;
  Executor& executor;
};

}  // namespace jangada::storage
