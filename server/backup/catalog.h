// The catalog of a bucket: which backups it holds, and who owns them. A cluster takes a backup over
// by creating the next generation's owner object, which only one can.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/backup/context.h"

namespace jangada::server::backup {

/// The cluster that owns a backup.
struct Owner {
  uint32_t generation = 0;
  int64_t wrote_ms = 0;  // the date of its newest tail; 0: it has written none
  bool is_this_cluster = false;
};

/// kNotFound: the bucket has no owner object of that backup.
void FindOwner(const Context& context, const Uuid& backup, Callback<Result<Owner>> done);
/// Only the owner's generation, in one request. kNotFound.
void FindLastGeneration(const Context& context, const Uuid& backup,
                        Callback<Result<uint32_t>> done);

/// The date of the newest object in a folder of images or tails, up to `until_ms`; 0: it has none.
void FindNewest(const Context& context, const std::string& folder, int64_t until_ms,
                Callback<Result<int64_t>> done);

/// The last generation up to `generation` that had an image by `until_ms`. kNotFound.
void FindRestorable(const Context& context, const Uuid& backup, uint32_t generation,
                    int64_t until_ms, Callback<Result<uint32_t>> done);

/// The backups that other clusters began; 100 at most.
void ListBackups(const Context& context, Callback<Result<std::vector<Uuid>>> done);
/// The one that `named` names, or else the only one. kNotFound, kInvalidArgument,
/// kFailedPrecondition.
void ChooseBackup(const Context& context, const std::string& named, Callback<Result<Uuid>> done);

/// Creates the owner object, or finds that this cluster has. kFailedPrecondition: another one has.
void ClaimGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Callback<Status> done);
}  // namespace jangada::server::backup
