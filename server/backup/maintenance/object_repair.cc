#include "server/backup/maintenance/object_repair.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/backup/maintenance/verifier.h"
#include "server/partition/bucket/bucket_leader.h"

namespace jangada::server::backup {
namespace {

/// By then a repair has mostly ended, and no restore needs a damaged tail any more.
constexpr int64_t kFirstPauseRounds = 12;
constexpr int64_t kLongestPauseRounds = 720;

v1::bucket::RepairRequest RequestOf(const v1::Verification& check) {
  v1::bucket::RepairRequest request;
  for (const v1::Verification::Fault& fault : check.faults()) {
    if (fault.key().find("/tails/") != std::string::npos) request.set_tails(true);
    if (fault.key().find("/images/") != std::string::npos) request.set_images(true);
    if (fault.topic().empty() || !bucket::ParseChunkKey(fault.key())) continue;
    v1::bucket::RepairRequest::Chunk* chunk = request.add_chunks();
    chunk->set_key(fault.key());
    chunk->set_base_offset(fault.base_offset());
  }
  return request;
}

}  // namespace

ObjectRepair::ObjectRepair(const Context& context)
    : context_(context),
      backoff_(kFirstPauseRounds * context.bucket.config().interval_ms * 1000,
               kLongestPauseRounds * context.bucket.config().interval_ms * 1000) {}

void ObjectRepair::OnChecked(const v1::Verification& check) {
  const std::set<std::string> before = std::exchange(suspects_, {});
  for (const v1::Verification::Fault& fault : check.faults()) suspects_.insert(fault.key());
  finding_.clear();
  if (check.faults().empty()) {
    if (!before.empty()) bucket::EndDamageTrouble();
    return;
  }
  finding_ = check.faults(0).key() + " " + check.faults(0).what();
  if (check.fault_count() > 1)
    finding_ += ", and " + std::to_string(check.fault_count() - 1) + " more";
  bucket::NoteTrouble({ErrorCode::kDataCorrupt, finding_});
  if (!std::ranges::includes(before, suspects_)) backoff_.Reset();
  check_at_us_ = context_.executor.NowUs() + backoff_.NextUs();
  if (context_.bucket.ownership() != bucket::Ownership::kOwner) return;
  // A node that misses it is asked again after the next check.
  context_.call_nodes({kRepairMethod, Bytes(RequestOf(check).SerializeAsString())},
                      [](const std::vector<NodeAnswer>&) {});
}

void ObjectRepair::Poll() {
  if (finding_.empty()) return;
  bucket::NoteTrouble({ErrorCode::kDataCorrupt, finding_});
  if (checking_.is_set() || context_.executor.NowUs() < check_at_us_) return;
  const auto check = std::make_shared<v1::Verification>();
  CheckNewestMoment(context_, {.suspects = suspects_}, check,
                    [this, check, hold = checking_.Set()](const Status& checked) {
                      if (checked.ok()) return OnChecked(*check);
                      check_at_us_ = context_.executor.NowUs() + backoff_.NextUs();
                    });
}

void RepairChunks(const Context& context, const v1::bucket::RepairRequest& request) {
  std::map<Uuid, std::shared_ptr<const TopicInfo>> topics;
  const ClusterMetadataPtr metadata = context.metadata.Get();
  for (const auto& topic : metadata->StoredTopics()) topics[topic->id] = topic;
  for (const v1::bucket::RepairRequest::Chunk& chunk : request.chunks()) {
    const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(chunk.key());
    const auto topic = name ? topics.find(name->topic) : topics.end();
    if (!name || topic == topics.end() ||
        name->partition >= std::ssize(topic->second->partitions)) {
      continue;
    }
    const GroupId group = topic->second->partitions[static_cast<size_t>(name->partition)].group;
    ShardReplicas& host = context.replicas.HostOf(group);
    host.shard().Post([&host, group, offset = chunk.base_offset(), id = name->id] {
      Partition* partition = host.FindPartition(group);
      BucketLeader* leader = partition == nullptr ? nullptr : partition->bucket_leader();
      if (leader != nullptr) leader->uploader.OnChunkLost(offset, id.index_version());
    });
  }
}

}  // namespace jangada::server::backup
