#include "server/backup/maintenance/bucket_walk.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/for_each.h"
#include "base/steps.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {
namespace {

constexpr int kMaxFaults = 1'000;
constexpr size_t kReadsAtOnce = 2;
constexpr size_t kDeletesAtOnce = 8;
/// Longer than the listings take that follow the reading of the clock.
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

/// `damaged` gets the notes whose records are.
bool IsSoundTail(const Bytes& tail, const bucket::DatedKey& name, const std::string& key,
                 std::vector<TailDirectory::PartitionNote>* damaged) {
  const auto check = [damaged](const TailDirectory::PartitionNote& note, const Bytes& block) {
    if (Crc32c(block.view()) != note.piece().crc()) damaged->push_back(note);
  };
  if (!VisitPieces(tail, name, key, check).ok() || !damaged->empty()) return false;
  const Result<TailDirectory> directory =
      DecodeDirectory(tail.view().substr(0, static_cast<size_t>(name.head_bytes)), key);
  const BlockPlace commits = PlaceOf(directory.value(), nullptr, name, key);
  return commits.range.first <= std::ssize(tail) &&
         DecodeCommits(tail.view().substr(static_cast<size_t>(commits.range.first)), commits).ok();
}

}  // namespace

void BucketWalk::Run(const Context& context, Options options,
                     std::shared_ptr<v1::Verification> progress, Callback<Status> done) {
  const auto walk = std::make_shared<BucketWalk>(context, std::move(options), std::move(progress));
  Steps()
      .Then([walk](const Next& next) { walk->WalkChunks("", next); })
      .Then([walk](const Next& next) { walk->CheckUnlisted(walk->known_.begin(), next); })
      .Then([walk](const Next& next) { walk->ReportMissing(next); })
      .Then([walk](const Next& next) { walk->ReadTails(next); })
      .Then([walk](const Next& next) { walk->DeleteOld(next); })
      .Run(std::move(done));
}

BucketWalk::BucketWalk(const Context& context, Options options,
                       std::shared_ptr<v1::Verification> progress)
    : context_(context), options_(std::move(options)), progress_(std::move(progress)) {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  for (const auto& topic : metadata->StoredTopics()) topics_.insert(topic->id);
  for (const RestorePoint* point : {options_.oldest_kept.get(), options_.newest.get()}) {
    if (point == nullptr) continue;
    for (const auto& [group, partition] : point->partitions) {
      const TopicInfo* topic = point->image.FindTopicOfGroup(group).get();
      if (options_.deletes_purged && !topics_.contains(topic->id)) continue;
      topics_.insert(topic->id);
      Known& known = known_[{topic->id, point->image.FindGroup(group)->partition}];
      known.topic = topic;
      known.group = group;
      if (point == options_.oldest_kept.get()) known.oldest_kept = &partition;
      if (point == options_.newest.get()) known.newest = &partition;
    }
  }
  int64_t total = 0;
  for (const auto& [group, partition] : options_.newest->partitions) {
    if (partition.chunks) total += partition.chunks->index().Bytes(partition.log_start_offset);
  }
  for (const RestorePoint::Tail& tail : options_.newest->tails) total += tail.bytes;
  progress_->set_total_bytes(total);
  for (const RestorePoint::Fault& fault : options_.newest->faults) {
    AddFault(fault.key, fault.what, nullptr);
  }
  for (const RestorePoint::Fault& fault : options_.newest->damaged_copies) {
    // A sweep has the image written again, so only a verification reports it.
    if (!options_.deletes_future) AddFault(fault.key, fault.what, nullptr);
  }
  if (options_.fault) AddFault(options_.fault->key, options_.fault->what, nullptr);
}

v1::Verification::Fault* BucketWalk::AddFault(const std::string& key, const std::string& what,
                                              const bucket::Extent* chunk) {
  bucket::NoteTrouble(bucket::DamagedObject(key, what));
  progress_->set_fault_count(progress_->fault_count() + 1);
  if (progress_->faults_size() == kMaxFaults) return nullptr;
  v1::Verification::Fault* fault = progress_->add_faults();
  fault->set_key(key);
  fault->set_what(what);
  const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(key);
  if (chunk == nullptr || !name) return fault;
  fault->set_topic(known_.at({name->topic, name->partition}).topic->name);
  fault->set_partition(name->partition);
  fault->set_base_offset(chunk->base_offset);
  fault->set_end_offset(chunk->end_offset);
  return fault;
}

// ---- chunks ----

void BucketWalk::WalkChunks(std::string after, Callback<Status> done) {
  Steps()
      .Then([this, after = std::move(after)](const Next& next) {
        context_.store().List({.prefix = bucket::ChunksFolder(backup()), .after = after},
                              context_.executor, next.Into(page_));
      })
      .Then([this](const Next& next) { JudgePage(0, next); })
      .Then([this](const Next& next) { ReadAndDelete(next); })
      .Run([this, done = std::move(done)](const Status& status) mutable {
        if (!status.ok() || !page_.has_more) return done(status);
        WalkChunks(page_.objects.back().key, std::move(done));
      });
}

void BucketWalk::JudgePage(size_t first, Callback<Status> done) {
  for (size_t i = first; i < page_.objects.size(); ++i) {
    const std::optional<bucket::ParsedChunkKey> name = bucket::ParseChunkKey(page_.objects[i].key);
    if (!name) continue;  // not ours
    const PartitionName partition{name->topic, name->partition};
    if (partition_ != partition) {
      return EnterPartition(partition,
                            [this, i, done = std::move(done)](const Status& entered) mutable {
                              entered.ok() ? JudgePage(i, std::move(done)) : done(entered);
                            });
    }
    Judge(*name, page_.objects[i]);
  }
  done({});
}

void BucketWalk::EnterPartition(const PartitionName& name, Callback<Status> done) {
  LeavePartition();
  partition_ = name;
  const auto found = known_.find(name);
  const Known known = found == known_.end() ? Known() : found->second;
  if (found != known_.end()) found->second.is_checked = true;
  const auto find = [this, known, name](size_t i, Callback<Status> found_chunks) {
    const PartitionPoint* partition = i == 0 ? known.newest : known.oldest_kept;
    if (partition == nullptr) return found_chunks({});
    FindNamedChunks(
        context_, bucket::PartitionFolder(backup(), name.first, name.second),
        options_.newest->query.generation, *partition,
        [this, i, found_chunks = std::move(found_chunks)](Result<NamedChunks> named) mutable {
          if (!named.ok()) return found_chunks(named.error());
          (i == 0 ? newest_ : oldest_kept_) = *std::move(named);
          found_chunks({});
        });
  };
  ForEach(context_.executor, 2, 1, find, std::move(done));
}

void BucketWalk::LeavePartition() {
  if (!partition_) return;
  const std::string folder =
      bucket::PartitionFolder(backup(), partition_->first, partition_->second);
  if (!newest_.chunks.empty()) {
    missing_.push_back({known_.at(*partition_).group, folder, std::move(newest_.chunks)});
  } else if (!newest_.damage.empty()) {
    AddFault(folder, "has an index that cannot be read: " + newest_.damage, nullptr);
  }
  partition_.reset();
  newest_ = oldest_kept_ = {};
}

/// A chunk from before that moment is of a topic that existed by then.
bool BucketWalk::IsOfPurgedTopic(const bucket::ParsedChunkKey& name) const {
  const RestorePoint& oldest = *options_.oldest_kept;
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
        options_.oldest_kept != nullptr &&
        ((oldest_kept_.IsDead(name.id) && newest_.IsDead(name.id)) || IsOfPurgedTopic(name));
    if (is_dead) return to_delete_.push_back(object.key);
    return progress_->set_unneeded_objects(progress_->unneeded_objects() + 1);
  }
  const bucket::Extent& chunk = named.mapped();
  if (object.size != chunk.object_bytes()) {
    AddFault(object.key, "has the wrong size", &chunk);
  } else if (Reads(object.key)) {
    return void(to_read_.emplace_back(object.key, chunk));
  }
  progress_->set_objects(progress_->objects() + 1);
  progress_->set_bytes(progress_->bytes() + object.size);
}

void BucketWalk::ReadAndDelete(Callback<Status> done) {
  const auto read = [this](size_t i, Callback<Status> was_read) {
    ReadChunk(to_read_[i].first, to_read_[i].second, std::move(was_read));
  };
  const auto erase = [this](size_t i, Callback<Status> erased) {
    if (context_.bucket.ownership() != bucket::Ownership::kOwner) {
      return erased(Error{ErrorCode::kFailedPrecondition, "the cluster no longer owns the backup"});
    }
    progress_->set_deleted_objects(progress_->deleted_objects() + 1);
    context_.store().Delete(to_delete_[i], context_.executor, std::move(erased));
  };
  Steps()
      .Then([this, read](const Next& next) {
        ForEach(context_.executor, to_read_.size(), kReadsAtOnce, read, next);
      })
      .Then([this, erase](const Next& next) {
        ForEach(context_.executor, to_delete_.size(), kDeletesAtOnce, erase, next);
      })
      .Then([this](const Next& next) {
        to_read_.clear();
        to_delete_.clear();
        next();
      })
      .Run(std::move(done));
}

void BucketWalk::ReadChunk(const std::string& key, const bucket::Extent& chunk,
                           Callback<Status> done) {
  auto on_read = [this, key, chunk, done = std::move(done)](const Result<Bytes>& object) mutable {
    if (!object.ok() && object.error().code != ErrorCode::kNotFound) return done(object.error());
    progress_->set_objects(progress_->objects() + 1);
    progress_->set_bytes(progress_->bytes() + chunk.object_bytes());
    if (!object.ok()) return done({});  // it was listed, so a sweep has taken it since
    RunAside(
        context_.workers, CallerKeyOf("verify"), context_.executor,
        [bytes = *object, chunk, key] { return CheckChunk(bytes, chunk, key); },
        [this, key, chunk, done = std::move(done)](const Status& sound) mutable {
          if (!sound.ok()) AddFault(key, "is damaged", &chunk);
          done({});
        });
  };
  context_.store().Get({.key = key}, context_.executor, std::move(on_read));
}

/// The listing had no object of these partitions.
void BucketWalk::CheckUnlisted(std::map<PartitionName, Known>::iterator from,
                               Callback<Status> done) {
  LeavePartition();
  const auto unlisted = std::find_if(from, known_.end(), [](const auto& entry) {
    const PartitionPoint* newest = entry.second.newest;
    return !entry.second.is_checked && newest != nullptr && newest->chunks &&
           !newest->chunks->index().extents.empty();
  });
  if (unlisted == known_.end()) return done({});
  EnterPartition(unlisted->first,
                 [this, unlisted, done = std::move(done)](const Status& entered) mutable {
                   entered.ok() ? CheckUnlisted(unlisted, std::move(done)) : done(entered);
                 });
}

void BucketWalk::ReportMissing(Callback<Status> done) {
  Steps()
      .Then([this](const Next& next) {
        if (!options_.follows_backup) return next();
        DropObsoleteChunks(context_, options_.newest, missing_, next);
      })
      .Then([this](const Next& next) {
        for (const MissingChunks& partition : missing_) {
          for (const auto& [id, chunk] : partition.chunks) {
            AddFault(bucket::ChunkKey(partition.folder, id), "is missing", &chunk);
          }
        }
        next();
      })
      .Run(std::move(done));
}

// ---- tails and images ----

void BucketWalk::ReadTails(Callback<Status> done) {
  const RestorePoint& point = *options_.newest;
  const std::string folder = bucket::TailsFolder(backup(), point.query.generation);
  for (const auto& [group, partition] : point.partitions) {
    if (partition.lack != PartitionPoint::Lack::kLostTail || !point.faults.empty()) continue;
    AddFault(folder, "lacks a tail that a partition needs", nullptr);
    break;
  }
  const auto read = [this, folder](size_t i, Callback<Status> was_read) {
    const RestorePoint::Tail& tail = options_.newest->tails[i];
    progress_->set_objects(progress_->objects() + 1);
    progress_->set_bytes(progress_->bytes() + tail.bytes);
    const std::string key = tail.name.In(folder);
    if (!Reads(key)) return was_read({});
    auto on_read = [this, key, name = tail.name,
                    was_read = std::move(was_read)](const Result<Bytes>& bytes) mutable {
      if (!bytes.ok() && bytes.error().code != ErrorCode::kNotFound) return was_read(bytes.error());
      if (bytes.ok()) CheckTail(*bytes, name, key);
      was_read({});
    };
    context_.store().Get({.key = key}, context_.executor, std::move(on_read));
  };
  ForEach(context_.executor, point.tails.size(), kReadsAtOnce, read, std::move(done));
}

void BucketWalk::CheckTail(const Bytes& tail, const bucket::DatedKey& name,
                           const std::string& key) {
  std::vector<TailDirectory::PartitionNote> damaged;
  if (IsSoundTail(tail, name, key, &damaged)) return;
  if (damaged.empty()) AddFault(key, "is damaged", nullptr);
  const ClusterMetadata& image = options_.newest->image;
  for (const TailDirectory::PartitionNote& note : damaged) {
    v1::Verification::Fault* fault = AddFault(key, "is damaged", nullptr);
    const auto topic = image.FindTopicOfGroup(GroupId(note.group()));
    if (fault == nullptr || topic == nullptr) continue;
    fault->set_topic(topic->name);
    fault->set_partition(image.FindGroup(GroupId(note.group()))->partition);
    fault->set_base_offset(note.piece().base_offset());
    fault->set_end_offset(note.piece().end_offset());
  }
}

void BucketWalk::DeleteOld(Callback<Status> done) {
  struct Range {
    std::string folder;
    std::string after = {};
    std::string before = {};
  };
  const uint32_t generation = options_.newest->query.generation;
  const std::string tails = bucket::TailsFolder(backup(), generation);
  const std::string images = bucket::ImagesFolder(backup(), generation);
  std::vector<Range> ranges;
  if (options_.deletes_future && options_.newest->reaches_floor &&
      context_.date.IsAgreed(context_.executor)) {
    const int64_t future_ms = context_.NowMs() + kFutureMs;
    ranges.push_back({images, "", bucket::KeyBefore(images, future_ms)});
    ranges.push_back({tails, "", bucket::KeyBefore(tails, future_ms)});
  }
  if (const RestorePoint* oldest = options_.oldest_kept.get()) {
    // Images go first: a generation without one is not offered for a restore.
    for (uint32_t earlier = 0; earlier < generation; ++earlier) {
      ranges.push_back({bucket::ImagesFolder(backup(), earlier)});
      ranges.push_back({bucket::TailsFolder(backup(), earlier)});
    }
    const int64_t floor_ms = std::min(oldest->floor_ms, options_.newest->floor_ms);
    ranges.push_back({images, bucket::KeyBefore(images, oldest->image_ms - 1)});
    // Such a partition first becomes complete up to an old date, and takes the positions back to
    // it.
    const bool awaits_upload = oldest != options_.newest.get() &&
                               std::ranges::any_of(oldest->partitions, [](const auto& one) {
                                 return one.second.lack == PartitionPoint::Lack::kUploading;
                               });
    if (!awaits_upload) ranges.push_back({tails, bucket::KeyBefore(tails, floor_ms - 1)});
  }
  const auto delete_range = [this, ranges](size_t i, Callback<Status> deleted) {
    DeleteAll(ranges[i].folder, ranges[i].after, ranges[i].before, std::move(deleted));
  };
  ForEach(context_.executor, ranges.size(), 1, delete_range, std::move(done));
}

void BucketWalk::DeleteAll(const std::string& folder, const std::string& after,
                           const std::string& before, Callback<Status> done) {
  Steps()
      .Then([this, folder, after](const Next& next) {
        context_.store().List({.prefix = folder, .after = after}, context_.executor,
                              next.Into(page_));
      })
      .Then([this, before](const Next& next) {
        for (const storage::ObjectListing::Object& object : page_.objects) {
          if (before.empty() || object.key < before) to_delete_.push_back(object.key);
        }
        page_.has_more = page_.has_more && to_delete_.size() == page_.objects.size();
        ReadAndDelete(next);
      })
      .Run([this, folder, before, done = std::move(done)](const Status& status) mutable {
        if (!status.ok() || !page_.has_more) return done(status);
        DeleteAll(folder, page_.objects.back().key, before, std::move(done));
      });
}

}  // namespace jangada::server::backup
