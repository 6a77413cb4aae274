#include "server/backup/bucket_walk.h"

#include <algorithm>

#include "base/crc32c.h"
#include "server/backup/lanes.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {
namespace {

constexpr int kMaxFaults = 1'000;
constexpr size_t kReadsAtOnce = 2;
constexpr size_t kDeletesAtOnce = 8;
/// Longer than the listings take that follow the look at the clock.
constexpr int64_t kFutureMs = 3 * ClusterClock::kFarMs;

Status CheckChunk(const Bytes& object, const bucket::Extent& chunk, const std::string& key) {
  if (std::ssize(object) != chunk.object_bytes()) return bucket::DamagedObject(key);
  const std::string_view bytes = object.view();
  TRY_ASSIGN(const bucket::Footer footer,
             bucket::DecodeFooter(bytes.substr(static_cast<size_t>(chunk.footer_at)), chunk, key));
  for (const bucket::Footer::Block& block : footer.blocks) {
    if (Crc32c(bytes.substr(static_cast<size_t>(block.position),
                            static_cast<size_t>(block.bytes))) != block.crc) {
      return bucket::DamagedObject(key);
    }
  }
  return {};
}

bool IsSoundTail(const Bytes& tail, const bucket::DatedKey& name, const std::string& key) {
  bool is_sound = true;
  const auto check = [&](const TailDirectory::PartitionNote& note, const Bytes& block) {
    is_sound = is_sound && Crc32c(block.view()) == note.piece().crc();
  };
  return VisitPieces(tail, name, key, check).ok() && is_sound;
}

}  // namespace

void BucketWalk::Run(const Context& context, Order order,
                     std::shared_ptr<v1::Verification> progress, Callback<Status> done) {
  std::make_shared<BucketWalk>(context, std::move(order), std::move(progress), std::move(done))
      ->ListChunks("");
}

BucketWalk::BucketWalk(const Context& context, Order order,
                       std::shared_ptr<v1::Verification> progress, Callback<Status> done)
    : context_(context),
      order_(std::move(order)),
      progress_(std::move(progress)),
      done_(std::move(done)) {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  for (const auto& topic : metadata->StoredTopics()) topics_.insert(topic->id);
  for (const RestorePoint* point : {order_.oldest_kept.get(), order_.newest.get()}) {
    if (point == nullptr) continue;
    for (const auto& [group, partition] : point->partitions) {
      const TopicInfo* topic = point->image.FindTopicOfGroup(group).get();
      topics_.insert(topic->id);
      Known& known = known_[{topic->id, point->image.FindGroup(group)->partition}];
      known.topic = topic;
      if (point == order_.oldest_kept.get()) known.oldest_kept = &partition;
      if (point == order_.newest.get()) known.newest = &partition;
    }
  }
  int64_t total = 0;
  for (const auto& [group, partition] : order_.newest->partitions) {
    if (partition.chunks) total += partition.chunks->index().Bytes(partition.log_start_offset);
  }
  for (const RestorePoint::Tail& tail : order_.newest->tails) total += tail.bytes;
  progress_->set_total_bytes(total);
  for (const RestorePoint::Fault& fault : order_.newest->faults) {
    AddFault(fault.key, fault.what, nullptr);
  }
  if (order_.fault) AddFault(order_.fault->key, order_.fault->what, nullptr);
}

Callback<Status> BucketWalk::OrFail(Then then) {
  return [self = shared_from_this(), then = std::move(then)](const Status& status) mutable {
    status.ok() ? then() : self->done_(status);
  };
}

void BucketWalk::AddFault(const std::string& key, const std::string& what,
                          const bucket::Extent* chunk) {
  bucket::NoteTrouble(bucket::DamagedObject(key, what));
  progress_->set_fault_count(progress_->fault_count() + 1);
  if (progress_->faults_size() == kMaxFaults) return;
  v1::Verification::Fault* fault = progress_->add_faults();
  fault->set_key(key);
  fault->set_what(what);
  const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(key);
  if (chunk == nullptr || !name) return;
  fault->set_topic(known_.at({name->topic, name->partition}).topic->name);
  fault->set_partition(name->partition);
  fault->set_base_offset(chunk->base_offset);
  fault->set_end_offset(chunk->end_offset);
}

// ---- chunks ----

void BucketWalk::ListChunks(std::string after) {
  context_.store().List({.prefix = bucket::ChunksFolder(backup()), .after = std::move(after)},
                        context_.home,
                        [self = shared_from_this()](Result<storage::ObjectListing> listing) {
                          if (!listing.ok()) return self->done_(listing.error());
                          self->page_ = *std::move(listing);
                          self->next_ = 0;
                          self->NextChunk();
                        });
}

void BucketWalk::NextChunk() {
  for (; next_ < page_.objects.size(); ++next_) {
    const storage::ObjectListing::Object& object = page_.objects[next_];
    const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(object.key);
    if (!name) continue;  // not ours
    const PartitionName partition{name->topic, name->partition};
    if (partition_ != partition) return EnterPartition(partition, [this] { NextChunk(); });
    Judge(*name, object);
  }
  ReadAndDelete([this] {
    if (page_.has_more) return ListChunks(page_.objects.back().key);
    CheckUnlisted(known_.begin());
  });
}

void BucketWalk::EnterPartition(const PartitionName& name, Then then) {
  LeavePartition();
  partition_ = name;
  const auto found = known_.find(name);
  const Known known = found == known_.end() ? Known() : found->second;
  if (found != known_.end()) found->second.is_checked = true;
  const auto find = [this, known, name](size_t i, Callback<Status> done) {
    const PartitionPoint* partition = i == 0 ? known.newest : known.oldest_kept;
    if (partition == nullptr) return done({});
    FindNamedChunks(context_, bucket::PartitionFolder(backup(), name.first, name.second),
                    order_.newest->query.generation, *partition,
                    [this, i, done = std::move(done)](Result<NamedChunks> named) mutable {
                      if (!named.ok()) return done(named.error());
                      (i == 0 ? newest_ : oldest_kept_) = *std::move(named);
                      done({});
                    });
  };
  RunInLanes(context_.home, 2, 1, find, OrFail(std::move(then)));
}

void BucketWalk::LeavePartition() {
  if (!partition_) return;
  const std::string folder =
      bucket::PartitionFolder(backup(), partition_->first, partition_->second);
  for (const auto& [id, chunk] : newest_.chunks) {
    AddFault(bucket::ChunkKey(folder, id), "is missing", &chunk);
  }
  if (!newest_.damage.empty() && newest_.chunks.empty()) {
    AddFault(folder, "has an index that cannot be read: " + newest_.damage, nullptr);
  }
  partition_.reset();
  newest_ = oldest_kept_ = {};
}

/// A chunk from before that moment is of a topic that existed by then.
bool BucketWalk::IsOfPurgedTopic(const bucket::ParsedChunkKey& name) const {
  const RestorePoint& oldest = *order_.oldest_kept;
  // A restore of an earlier moment may have left out a partition that was added later.
  if (name.id.generation < oldest.query.generation &&
      !known_.contains({name.topic, name.partition})) {
    return true;
  }
  return !topics_.contains(name.topic) && name.id.generation <= oldest.query.generation &&
         name.id.date_ms < oldest.query.until_ms;
}

void BucketWalk::Judge(const bucket::ParsedChunkKey& name,
                       const storage::ObjectListing::Object& object) {
  const auto named = newest_.chunks.extract(name.id);
  if (named.empty()) {
    // A recovery may take a log back, so the newest point is asked too.
    const bool is_dead =
        order_.oldest_kept != nullptr &&
        ((oldest_kept_.IsDead(name.id) && newest_.IsDead(name.id)) || IsOfPurgedTopic(name));
    if (is_dead) return to_delete_.push_back(object.key);
    return progress_->set_unneeded_objects(progress_->unneeded_objects() + 1);
  }
  const bucket::Extent& chunk = named.mapped();
  if (object.size != chunk.object_bytes()) {
    AddFault(object.key, "has the wrong size", &chunk);
  } else if (order_.reads_records) {
    return void(to_read_.emplace_back(object.key, chunk));
  }
  progress_->set_objects(progress_->objects() + 1);
  progress_->set_bytes(progress_->bytes() + object.size);
}

void BucketWalk::ReadAndDelete(Then then) {
  const auto read = [this](size_t i, Callback<Status> done) {
    ReadChunk(to_read_[i].first, to_read_[i].second, std::move(done));
  };
  const auto erase = [this](size_t i, Callback<Status> done) {
    if (context_.bucket.ownership() != bucket::Ownership::kOwner) {
      return done(Error{ErrorCode::kFailedPrecondition, "the cluster no longer owns the backup"});
    }
    progress_->set_deleted_objects(progress_->deleted_objects() + 1);
    context_.store().Delete(to_delete_[i], context_.home, std::move(done));
  };
  Then then_delete = [this, erase, then = std::move(then)]() mutable {
    RunInLanes(context_.home, to_delete_.size(), kDeletesAtOnce, erase,
               OrFail([this, then = std::move(then)]() mutable {
                 to_read_.clear();
                 to_delete_.clear();
                 then();
               }));
  };
  RunInLanes(context_.home, to_read_.size(), kReadsAtOnce, read, OrFail(std::move(then_delete)));
}

void BucketWalk::ReadChunk(const std::string& key, const bucket::Extent& chunk,
                           Callback<Status> done) {
  auto on_read = [this, key, chunk, done = std::move(done)](const Result<Bytes>& object) mutable {
    if (!object.ok() && object.error().code != ErrorCode::kNotFound) return done(object.error());
    progress_->set_objects(progress_->objects() + 1);
    progress_->set_bytes(progress_->bytes() + chunk.object_bytes());
    if (!object.ok()) return done({});  // it was listed, so a sweep has taken it since
    RunAside(
        context_.workers, CallerKeyOf("verify"), context_.home,
        [bytes = *object, chunk, key] { return CheckChunk(bytes, chunk, key); },
        [this, key, chunk, done = std::move(done)](const Status& sound) mutable {
          if (!sound.ok()) AddFault(key, "is damaged", &chunk);
          done({});
        });
  };
  context_.store().Get({.key = key}, context_.home, std::move(on_read));
}

/// The listing had no object of these partitions.
void BucketWalk::CheckUnlisted(std::map<PartitionName, Known>::iterator next) {
  LeavePartition();
  next = std::find_if(next, known_.end(), [](const auto& entry) {
    const PartitionPoint* newest = entry.second.newest;
    return !entry.second.is_checked && newest != nullptr && newest->chunks &&
           !newest->chunks->index().extents.empty();
  });
  if (next == known_.end()) return ReadTails();
  EnterPartition(next->first, [this, next] { CheckUnlisted(next); });
}

// ---- tails and images ----

void BucketWalk::ReadTails() {
  const RestorePoint& point = *order_.newest;
  const std::string folder = bucket::TailsFolder(backup(), point.query.generation);
  for (const auto& [group, partition] : point.partitions) {
    if (partition.lack != PartitionPoint::Lack::kLostTail || !point.faults.empty()) continue;
    AddFault(folder, "lacks a tail that a partition needs", nullptr);
    break;
  }
  const auto read = [this, folder](size_t i, Callback<Status> done) {
    const RestorePoint::Tail& tail = order_.newest->tails[i];
    progress_->set_objects(progress_->objects() + 1);
    progress_->set_bytes(progress_->bytes() + tail.bytes);
    if (!order_.reads_records) return done({});
    const std::string key = tail.name.In(folder);
    context_.store().Get(
        {.key = key}, context_.home,
        [this, key, name = tail.name, done = std::move(done)](const Result<Bytes>& bytes) mutable {
          if (!bytes.ok() && bytes.error().code != ErrorCode::kNotFound) return done(bytes.error());
          if (bytes.ok() && !IsSoundTail(*bytes, name, key)) AddFault(key, "is damaged", nullptr);
          done({});
        });
  };
  RunInLanes(context_.home, point.tails.size(), kReadsAtOnce, read,
             OrFail([this] { DeleteOld(); }));
}

void BucketWalk::DeleteOld() {
  struct Range {
    std::string folder;
    std::string after = {};
    std::string before = {};
  };
  const uint32_t generation = order_.newest->query.generation;
  const std::string tails = bucket::TailsFolder(backup(), generation);
  const std::string images = bucket::ImagesFolder(backup(), generation);
  std::vector<Range> ranges;
  if (order_.deletes_future && order_.newest->reaches_floor &&
      context_.date.IsAgreed(context_.home)) {
    const int64_t future_ms = context_.NowMs() + kFutureMs;
    ranges.push_back({images, "", bucket::KeyBefore(images, future_ms)});
    ranges.push_back({tails, "", bucket::KeyBefore(tails, future_ms)});
  }
  if (const RestorePoint* oldest = order_.oldest_kept.get()) {
    // Images go first: a generation without one is not offered for a restore.
    for (uint32_t earlier = 0; earlier < generation; ++earlier) {
      ranges.push_back({bucket::ImagesFolder(backup(), earlier)});
      ranges.push_back({bucket::TailsFolder(backup(), earlier)});
    }
    const int64_t floor_ms = std::min(oldest->floor_ms, order_.newest->floor_ms);
    ranges.push_back({images, bucket::KeyBefore(images, oldest->image_ms - 1)});
    // Such a partition first becomes complete up to an old date, and takes the positions back to
    // it.
    const bool awaits_upload = oldest != order_.newest.get() &&
                               std::ranges::any_of(oldest->partitions, [](const auto& one) {
                                 return one.second.lack == PartitionPoint::Lack::kUploading;
                               });
    if (!awaits_upload) ranges.push_back({tails, bucket::KeyBefore(tails, floor_ms - 1)});
  }
  RunInLanes(
      context_.home, ranges.size(), 1,
      [this, ranges](size_t i, Callback<Status> done) {
        DeleteAll(ranges[i].folder, ranges[i].after, ranges[i].before, std::move(done));
      },
      OrFail([this] { done_({}); }));
}

void BucketWalk::DeleteAll(const std::string& folder, const std::string& after,
                           const std::string& before, Callback<Status> done) {
  auto on_listed = [this, folder, before,
                    done = std::move(done)](Result<storage::ObjectListing> listing) mutable {
    if (!listing.ok()) return done(listing.error());
    page_ = *std::move(listing);
    for (const storage::ObjectListing::Object& object : page_.objects) {
      if (before.empty() || object.key < before) to_delete_.push_back(object.key);
    }
    page_.has_more = page_.has_more && to_delete_.size() == page_.objects.size();
    ReadAndDelete([this, folder, before, done = std::move(done)]() mutable {
      page_.has_more ? DeleteAll(folder, page_.objects.back().key, before, std::move(done))
                     : done({});
    });
  };
  context_.store().List({.prefix = folder, .after = after}, context_.home, std::move(on_listed));
}

}  // namespace jangada::server::backup
