// DataFolder: the folder of everything that one node keeps. Holds the lock that keeps a second
// process out, the file that says whose folder it is, and the log store's own folder. Formats:
// docs/internals/storage-format.md. One thread at a time, but for the calls that may run beside
// Save.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "storage/disk/open_file.h"

namespace jangada::storage {

/// What the file `meta` says. Grows only by fields; a version that this program does not know is
/// refused.
struct DataFolderMeta {
  static constexpr uint32_t kFirstFormatVersion = 1;
  /// Has `feature_level`. The first version is only read.
  static constexpr uint32_t kFeatureLevelFormatVersion = 2;
  /// Has `restore_name` and `restored_from`, and is written only in a restored folder.
  static constexpr uint32_t kFormatVersion = 3;

  NodeId node;
  Uuid disk_id;            // made with the folder
  Uuid cluster_id;         // zero: belongs to no cluster yet
  std::string seed_disks;  // the controller's own encoding of whom it was bootstrapped with; empty:
                           // not bootstrapped here
  /// A program must know this feature level to open the log; 0: not recorded.
  uint32_t feature_level = 0;
  /// The operator's name for the last restore of this folder; empty: it was never restored.
  std::string restore_name = {};
  /// The cluster id of the backup, until the controller's log has recorded the restore; else zero.
  Uuid restored_from = {};

  /// The node has bootstrapped or joined a cluster: from then on its log may hold votes and
  /// acknowledgements.
  bool HasHistory() const { return !cluster_id.IsZero() || !seed_disks.empty(); }
};

/// Whether a node may open its log store. `log_is_new`: the store holds nothing yet, not even that
/// it was once opened. kFailedPrecondition: `meta` has a history, so the log is lost, or its disk
/// was not mounted; the node must neither vote nor fill another disk in its place. Pure.
Status CheckLogIsThere(const DataFolderMeta& meta, bool log_is_new);

class DataFolder {
 public:
  /// Makes the folder if it is not there. kFailedPrecondition: another process has it, it belongs
  /// to another node id, or its format is newer; kDataCorrupt: `meta` is damaged; kIoError: it
  /// cannot be read or written.
  static Result<std::unique_ptr<DataFolder>> Open(const std::string& path, NodeId node,
                                                  const Uuid& new_disk_id);
  /// Whether a node has made its folder at `path`.
  static bool Exists(const std::string& path);
  DataFolder(const DataFolder&) = delete;
  DataFolder& operator=(const DataFolder&) = delete;

  const DataFolderMeta& meta() const { return meta_; }
  /// The log store's folder.
  std::string log_path() const { return path_ + "/log"; }

  /// `jangada node listen` creates this file, so that a node without history founds a cluster. It
  /// is removed once the node has one, so it counts for one founding, and is lost with the disk.
  static constexpr char kNewClusterFile[] = "new-cluster";
  bool IsToldToFound() const;

  /// Replaces what `meta` says, in one step, synced before it returns.
  Status Save(DataFolderMeta meta);
  /// Brings `meta.copy` up to date, from which Open mends a damaged `meta`. Older programs do not
  /// write it. On a full disk there is no copy afterwards.
  void CopyMeta() const;

  /// What SaveGenerations was given last; empty if the file is missing or damaged.
  std::string LoadGenerations() const;
  /// Replaces the file `generations` in one step, synced before it returns. May run beside Save.
  Status SaveGenerations(std::string_view bytes) const;
  /// The same for the files in which background work remembers how far it has come.
  std::string LoadNote(const char* file) const;
  Status SaveNote(const char* file, std::string_view bytes) const;
  static constexpr char kScrubFile[] = "scrub";
  static constexpr char kErasedFile[] = "erased";
  static constexpr char kRunsFile[] = "runs";
  static constexpr char kClaimFile[] = "claim";

  /// Writes each of these files again that is damaged or missing and that this process has read or
  /// written before. Answers how many. It writes into no other folder that has taken this one's
  /// path. May run beside Save.
  Result<size_t> MendFiles() const;

 private:
  DataFolder(std::string path, OpenFile lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  Status LoadOrMake(NodeId node, const Uuid& new_disk_id);
  Result<DataFolderMeta> LoadMeta() const;
  void DropSpentNewClusterFile() const;
  /// Empty where the file is missing or damaged.
  std::string LoadSealed(const std::string& file) const;
  Status Replace(const std::string& file, const std::string& sealed) const;
  void ReplaceCopy(const std::string& sealed) const;

  const std::string path_;
  const OpenFile lock_;
  DataFolderMeta meta_;

  mutable std::mutex mutex_;
  mutable std::map<std::string, std::string> contents_;  // of the files, by name; under mutex_
};

}  // namespace jangada::storage
