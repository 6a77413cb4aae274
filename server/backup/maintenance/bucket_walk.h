// BucketWalk: one walk over a backup's objects. It compares them with what the newest restore point
// names, and so finds those that are missing. A verification may also read them. A sweep deletes
// those that no moment from an earlier point on needs.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/backup.pb.h"
#include "server/backup/maintenance/missing_chunks.h"
#include "server/backup/maintenance/named_chunks.h"
#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

class BucketWalk {
 public:
  struct Options {
    PointPtr newest = {};
    /// Null: nothing is deleted. REQUIRES: both points are of the generation that this cluster
    /// owns, and the metadata was confirmed to be current after they were read.
    PointPtr oldest_kept = {};
    bool reads_records = false;
    /// The backup goes on beside the walk, so a chunk is missing only if it is still needed at the
    /// walk's end.
    bool follows_backup = false;
    /// These objects are read in any case: they were found damaged.
    std::set<std::string> suspects = {};
    /// The chunks of purged topics are deleted, although `newest` names them. The bucket is full,
    /// and takes no image without those topics. REQUIRES: `oldest_kept` is `newest`.
    bool deletes_purged = false;
    /// Tails and images with dates in the future are deleted: most clocks were wrong, and they
    /// would pass for the newest ones when that date comes.
    bool deletes_future = false;
    /// The caller has found it, beside those of `newest`.
    std::optional<RestorePoint::Fault> fault = {};
  };

  /// It keeps `progress` up to date, but for its dates and its error.
  static void Run(const Context& context, Options options,
                  std::shared_ptr<v1::Verification> progress, Callback<Status> done);

  BucketWalk(const Context& context, Options options, std::shared_ptr<v1::Verification> progress);

 private:
  using PartitionName = std::pair<Uuid, int32_t>;  // a topic's id, and a number
  struct Known {
    const TopicInfo* topic = nullptr;
    GroupId group;
    const PartitionPoint* newest = nullptr;
    const PartitionPoint* oldest_kept = nullptr;
    bool is_checked = false;
  };

  const Uuid& backup() const { return options_.newest->query.backup; }
  bool Reads(const std::string& key) const {
    return options_.reads_records || options_.suspects.contains(key);
  }
  /// nullptr: it is counted, but the list is full.
  v1::Verification::Fault* AddFault(const std::string& key, const std::string& what,
                                    const bucket::Extent* chunk);

  /// Judges the chunks whose keys sort behind `after`, page by page.
  void WalkChunks(std::string after, Callback<Status> done);
  /// Judges the objects of the page, from that one on.
  void JudgePage(size_t first, Callback<Status> done);
  void EnterPartition(const PartitionName& name, Callback<Status> done);
  void LeavePartition();
  void Judge(const bucket::ParsedChunkKey& name, const storage::ObjectListing::Object& object);
  bool IsOfPurgedTopic(const bucket::ParsedChunkKey& name) const;
  void ReadAndDelete(Callback<Status> done);
  void ReadChunk(const std::string& key, const bucket::Extent& chunk, Callback<Status> done);
  void CheckUnlisted(std::map<PartitionName, Known>::iterator from, Callback<Status> done);
  void ReportMissing(Callback<Status> done);
  void ReadTails(Callback<Status> done);
  void CheckTail(const Bytes& tail, const bucket::DatedKey& name, const std::string& key);
  void DeleteOld(Callback<Status> done);
  /// Deletes the keys of a folder that sort between the two; an empty one is no bound.
  void DeleteAll(const std::string& folder, const std::string& after, const std::string& before,
                 Callback<Status> done);

  const Context& context_;
  const Options options_;
  const std::shared_ptr<v1::Verification> progress_;

  std::map<PartitionName, Known> known_;
  std::set<Uuid> topics_;  // of the two points, and of the cluster
  std::vector<MissingChunks> missing_;

  // Of the page of the listing.
  storage::ObjectListing page_;

  std::vector<std::pair<std::string, bucket::Extent>> to_read_;
  std::vector<std::string> to_delete_;

  // Of the partition.
  std::optional<PartitionName> partition_;
  NamedChunks newest_;  // without those that were listed
  NamedChunks oldest_kept_;
};

}  // namespace jangada::server::backup
