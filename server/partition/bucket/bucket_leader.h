// BucketLeader: the parts with which a partition's leader uses the bucket. It exists while the
// replica is the ready leader on a node with a bucket. On the partition's shard.
#pragma once

#include "server/partition/bucket/local_trimmer.h"
#include "server/partition/bucket/tail_source.h"
#include "server/partition/bucket/uploader.h"

namespace jangada::server {

struct BucketLeader {
  explicit BucketLeader(const PartitionCore& core)
      : term(core.replica().status().term),
        uploader(core),
        tails(core, uploader),
        trimmer(core, uploader) {}

  const raft::Term term;
  Uploader uploader;
  TailSource tails;
  LocalTrimmer trimmer;
};

}  // namespace jangada::server
