// The catalog of a bucket: which backups it holds, and who owns them. A cluster takes a backup over
// by creating the next generation's owner object, which only one can. That object may be lost, so
// the last generation is the highest that has an owner object, an image or a tail.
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
  bool has_object = true;  // else it is not known which cluster that is
};

/// kNotFound: the bucket does not hold that backup.
void FindOwner(const Context& context, const Uuid& backup, Callback<Result<Owner>> done);
/// Only the owner's generation, in two requests. kNotFound.
void FindLastGeneration(const Context& context, const Uuid& backup,
                        Callback<Result<uint32_t>> done);
/// The generation of the last owner object, in one request. kNotFound.
void FindLastOwnerObject(const Context& context, const Uuid& backup,
                         Callback<Result<uint32_t>> done);
/// The last generation, for a cluster that has owned `own`. If that is still the last one and has
/// lost only its owner object, the object is written again. kNotFound: the bucket holds too little
/// of it to be this cluster's backup.
void FindLastGenerationAndRepair(const Context& context, const Uuid& backup, uint32_t own,
                                 Callback<Result<uint32_t>> done);

/// For the owner of that generation: puts the owner object's bytes back if they are damaged.
void RepairOwnerObject(const Context& context, const Uuid& backup, uint32_t generation,
                       Callback<Status> done);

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

/// What keeps two clusters from claiming one generation at the same moment.
enum class Exclusion : uint8_t {
  kByStore,   // its conditional PUT
  kByCaller,  // it knows that no other cluster claims it
};

/// Creates the owner object, or finds that this cluster has. kFailedPrecondition: another one has.
void ClaimGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Exclusion exclusion, Callback<Status> done);

}  // namespace jangada::server::backup
