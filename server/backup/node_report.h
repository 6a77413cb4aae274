// A node's report on its part of the backup, and the troubles that follow from it.
#pragma once

#include <cstdint>
#include <vector>

#include "jangada/v1/backup.pb.h"
#include "server/backup/backup_coordinator.h"
#include "server/backup/backup_rounds.h"
#include "server/backup/bucket_probe.h"
#include "server/backup/restore/backup_discovery.h"
#include "server/backup/restore/restore_driver.h"

namespace jangada::server::backup {

/// What the partitions say that are led on one shard.
struct ShardReport {
  v1::NodeBackup sums = {};
  std::vector<GroupId> partitions = {};
};
/// On that shard.
ShardReport ReportOfShard(ShardReplicas& host, bool is_restoring);

struct ReportSources {
  const Context& context;
  const BackupDiscovery& discovery;
  const BackupRounds& rounds;
  const BackupCoordinator& coordinator;
  const RestoreDriver& restore;
  const BucketProbe& probe;
};
v1::NodeBackup ReportOfNode(const ReportSources& sources, const std::vector<ShardReport>& shards);

/// `last_complete_ms`: the last date up to which its part was complete, or else when it began.
void NoteTroubles(const ReportSources& sources, const v1::NodeBackup& report,
                  int64_t last_complete_ms);

}  // namespace jangada::server::backup
