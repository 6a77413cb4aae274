#include "tests/sim/bucket/bucket_plan.h"

#include <algorithm>
#include <vector>

#include "tests/sim/bucket/chain.h"
#include "tests/sim/bucket/sim_bucket.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

void ChooseSizes(Random& random, Swarm* swarm) {
  server::Config::ObjectStorage& config = swarm->config.object_storage;
  server::bucket::Tuning& tuning = swarm->bucket.tuning;
  const int64_t batch_bytes = 200 + (swarm->max_records * swarm->max_value_bytes / 2);
  config.interval_ms = LogUniform(random, 200, 800);
  config.chunk_bytes = batch_bytes * LogUniform(random, 4, 128);
  config.chunk_age_ms = LogUniform(random, 400, 4'000);
  config.delete_delay_ms = LogUniform(random, 2'000, 8'000);
  // Deleted records then leave the bucket all the time.
  if (random.Chance(1, 4)) config.erase_within_hours = 0;
  if (random.Chance(1, 8)) config.max_bytes_per_second = batch_bytes * 5'000;
  const int64_t block_bytes = batch_bytes * LogUniform(random, 1, 8);
  // A reader that does not wait needs its block to stay until it asks again.
  config.cache_bytes = (32 << 10) + (block_bytes * LogUniform(random, 32, 256));
  tuning.block_bytes = static_cast<size_t>(block_bytes);
  tuning.page_extents = static_cast<size_t>(LogUniform(random, 2, 8));
  tuning.tail_bytes = static_cast<size_t>(batch_bytes * LogUniform(random, 16, 1'024));
  tuning.upload_bytes = static_cast<size_t>(config.chunk_bytes * LogUniform(random, 1, 16));
  tuning.positions_margin_ms = 2 * swarm->config.raft.election_timeout_ms;
  tuning.owner_silence_ms = 1'000;
  if (random.Chance(1, 2)) tuning.lagging_ms = LogUniform(random, 2'000, 8'000);
  if (random.Chance(1, 8)) tuning.longest_pending_ms = LogUniform(random, 3'000, 10'000);
  swarm->bucket.max_latency_us = LogUniform(random, 500, 10 * kMs);
}

void ChooseChain(Random& random, Swarm* swarm) {
  swarm->bucket.chain = Chain::Topics(std::min(swarm->nodes, 3));
  swarm->bucket.chain_think_us = LogUniform(random, 60 * kMs, 300 * kMs);
  swarm->config.transactions.partitions = static_cast<int64_t>(random.Between(1, 3));
  if (swarm->groups == 0) swarm->config.groups.partitions = random.Chance(1, 2) ? 1 : 2;
  // A run has only so many events.
  swarm->think_us = std::max(swarm->think_us, 150 * kMs);
  if (swarm->compaction.IsOn()) return;
  swarm->base.compaction_check_us = LogUniform(random, 100 * kMs, kSecond);
  swarm->base.min_dirty_bytes = 100;
}

void ChooseTiering(Random& random, Swarm* swarm) {
  for (auto* topics :
       {&swarm->topics, &swarm->transactions.topics, &swarm->queues.topics, &swarm->bucket.chain}) {
    for (TopicPlan& topic : *topics) {
      if (random.Chance(1, 4) || topic.configs.contains("cleanup.policy")) continue;
      const uint64_t limit = random.Below(3);
      if (limit != 0) {
        topic.configs["local.retention.ms"] = std::to_string(LogUniform(random, 100, 3'000));
      }
      if (limit != 1) {
        topic.configs["local.retention.bytes"] = std::to_string(LogUniform(random, 1, 4'000));
      }
      swarm->bucket.tiered.push_back(topic);
    }
  }
}

/// Under many faults too little is uploaded: most worlds have fewer.
void AddBucketFaults(Random& random, Swarm* swarm) {
  using Kind = FaultKind;
  std::vector<Fault>& faults = swarm->faults;
  const bool has_few = swarm->theme == Theme::kScenes || swarm->compaction.IsOn();
  if (!has_few && random.Chance(2, 3)) {
    std::erase_if(faults, [&](const Fault&) { return random.Chance(2, 3); });
  }
  for (const Kind kind : {Kind::kBucketAway, Kind::kBucketSlow, Kind::kBucketFlaky,
                          Kind::kChurnTopics, Kind::kTrim, Kind::kTransfer}) {
    if (random.Chance(1, 3)) continue;
    const auto every_us = static_cast<uint64_t>(LogUniform(random, 6 * kSecond, 24 * kSecond));
    for (auto at_us = static_cast<int64_t>(random.Below(every_us)); at_us < swarm->safety_us;
         at_us += static_cast<int64_t>(random.Below(every_us))) {
      faults.push_back({0, at_us, kind, LogUniform(random, 250 * kMs, 6 * kSecond), random.Next()});
    }
  }
  for (size_t i = 0; i < faults.size(); ++i) faults[i].id = static_cast<int>(i) + 1;
}

}  // namespace

void ChooseBucket(Random random, bool faults, Swarm* swarm) {
  if (!random.Chance(1, 4)) return;
  BucketPlan& plan = swarm->bucket;
  plan.is_on = true;
  ChooseSizes(random, swarm);
  if (random.Chance(1, 2)) ChooseChain(random, swarm);
  ChooseTiering(random, swarm);
  // A run has only so many events.
  swarm->think_us = std::max(swarm->think_us, 50 * kMs);
  int64_t& timeout_us = swarm->transactions.call_timeout_us;
  if (timeout_us == 0) timeout_us = LogUniform(random, 500 * kMs, 3 * kSecond);
  if (!faults) return;
  plan.erases = random.Chance(1, 3);
  plan.uploads_again = random.Chance(1, 4);
  plan.is_slow_at_end = random.Chance(1, 2);
  plan.loses_objects = random.Chance(1, 3);
  using Restore = BucketPlan::Restore;
  plan.restore = OneOf<Restore>({Restore::kNone, Restore::kAfterDisaster, Restore::kAfterDisaster,
                                 Restore::kAfterShutdown, Restore::kRehearsal},
                                random);
  AddBucketFaults(random, swarm);
}

std::string DescribeBucket(const Swarm& swarm) {
  const server::Config::ObjectStorage& config = swarm.config.object_storage;
  const BucketPlan& plan = swarm.bucket;
  std::string out =
      "  bucket: a round every " + std::to_string(config.interval_ms) + " ms, chunks of " +
      std::to_string(config.chunk_bytes) + " B or " + std::to_string(config.chunk_age_ms) +
      " ms, pages of " + std::to_string(plan.tuning.page_extents) + ", deletions after " +
      std::to_string(config.delete_delay_ms) + " ms, erasure within " +
      std::to_string(config.erase_within_hours) + " h" + (plan.erases ? ", erases" : "") +
      (plan.uploads_again ? ", uploads again" : "") +
      (plan.loses_objects ? ", loses objects" : "") + "; restore: " +
      std::array{"none", "disaster", "shutdown", "rehearsal"}[static_cast<size_t>(plan.restore)] +
      "; tiered:";
  for (const TopicPlan& topic : plan.tiered) out += " " + topic.name;
  return out + "\n";
}

void StrikeBucket(const Fault& fault, NodeId victim, Random random, SimBucket* bucket) {
  if (fault.kind == FaultKind::kBucketAway) {
    bucket->SendAway(random.Chance(1, 2) ? victim.value() : SimBucket::kAllClients, fault.for_us);
  } else if (fault.kind == FaultKind::kBucketSlow) {
    bucket->SlowDown(LogUniform(random, 50 * kMs, kSecond), fault.for_us);
  } else {
    bucket->FailSome(random.Between(10, 90), fault.for_us);
  }
}

}  // namespace jangada::sim
