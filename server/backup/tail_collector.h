// TailCollector: one shard's part of a round. It drives the uploads of the partitions that the
// shard leads, and gathers what they and its coordinators have for the next tail. On that shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <vector>

#include "server/backup/commits/commit_notes.h"
#include "server/backup/offset_notes.h"
#include "server/broker/shard_replicas.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

struct TailRequest {
  BackupState backup;
  int64_t date_ms = 0;
  size_t max_bytes = 0;      // of records, about
  size_t report_bytes = 0;   // of the commits in a report, about
  size_t reads_at_once = 1;  // each may pass max_bytes by a batch
  bool repeats_all = false;  // the tail is to need no earlier one
};

struct ShardTail {
  TailDirectory notes = {};
  std::vector<Bytes> pieces = {};
  ShardCommits commits = {};
  std::vector<Claim> claims = {};
  size_t partition_claims = 0;  // the first of them; coordinators follow
  int64_t needs_from_ms = std::numeric_limits<int64_t>::max();
  bool has_erased = true;
  size_t record_bytes = 0;
  bool has_more = false;  // records did not fit
};

class TailCollector {
 public:
  TailCollector(ShardReplicas& host, const bucket::Bucket& bucket, const MetadataCache& metadata)
      : host_(host), bucket_(bucket), metadata_(metadata) {}

  /// One at a time.
  void Collect(const TailRequest& request, Callback<ShardTail> done);

 private:
  struct Led {
    GroupId group;
    raft::Term term = 0;
  };

  /// nullptr: it is no longer led in that term.
  BucketLeader* LeaderOf(const Led& led) const;
  void ReadRecords(const Led& led, Callback<Status> done);
  void AddPartitions(ShardTail* tail) const;
  void AddCoordinators(ShardTail* tail);
  void AddDecisions(ShardTail* tail) const;

  ShardReplicas& host_;
  const bucket::Bucket& bucket_;
  const MetadataCache& metadata_;
  std::map<GroupId, OffsetNotes> offsets_;
  CommitNotes commits_;
  GroupId first_reader_;  // the first that a full tail left out

  // Of the tail under way.
  TailRequest request_;
  std::vector<Led> led_;
  size_t bytes_ = 0;
  bool has_more_ = false;
};

}  // namespace jangada::server::backup
