#include "server/backup/catalog.h"

#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "server/backup/lanes.h"
#include "server/bucket/keys.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {
namespace {

using Listing = Result<storage::ObjectListing>;

constexpr int32_t kMaxBackups = 100;

std::string OwnId(const Context& context) { return context.metadata.Get()->cluster_id.ToString(); }

void FindLastOwner(const Context& context, const Uuid& backup, const std::string& after,
                   Callback<Result<uint32_t>> done) {
  auto on_listed = [&context, backup, done = std::move(done)](const Listing& listing) mutable {
    if (!listing.ok()) return done(listing.error());
    if (listing->has_more) {
      return FindLastOwner(context, backup, listing->objects.back().key, std::move(done));
    }
    const std::optional<uint32_t> last = listing->objects.empty()
                                             ? std::nullopt
                                             : bucket::ParseOwnerKey(listing->objects.back().key);
    if (last) return done(*last);
    done(Error{ErrorCode::kNotFound,
               context.bucket.config().url + " holds no backup " + backup.ToString()});
  };
  context.store().List({.prefix = bucket::OwnersFolder(backup), .after = after}, context.home,
                       std::move(on_listed));
}

/// A folder without an owner is left from a probe, or from a backup that was deleted.
void KeepOwned(const Context& context, const std::vector<Uuid>& folders,
               Callback<Result<std::vector<Uuid>>> done) {
  const auto owned = std::make_shared<std::vector<Uuid>>();
  const auto check = [&context, folders, owned](size_t i, Callback<Status> checked) {
    FindLastGeneration(
        context, folders[i],
        [owned, id = folders[i],
         checked = std::move(checked)](const Result<uint32_t>& last) mutable {
          if (last.ok()) owned->push_back(id);
          checked(last.ok() || last.error().code == ErrorCode::kNotFound ? Status() : last.error());
        });
  };
  RunInLanes(context.home, folders.size(), 1, check,
             [owned, done = std::move(done)](const Status& status) mutable {
               status.ok() ? done(*owned) : done(status.error());
             });
}

/// "ID (last written 20 s ago)" for each.
void DescribeBackups(const Context& context, const std::vector<Uuid>& backups,
                     Callback<std::string> done) {
  const auto text = std::make_shared<std::string>();
  const auto describe = [&context, backups, text](size_t i, Callback<Status> described) {
    *text += (i == 0 ? "" : ", ") + backups[i].ToString();
    auto on_generation = [&context, backup = backups[i], text, described = std::move(described)](
                             const Result<uint32_t>& generation) mutable {
      if (!generation.ok()) return described({});
      FindNewest(context, bucket::TailsFolder(backup, *generation),
                 std::numeric_limits<int64_t>::max(),
                 [&context, text,
                  described = std::move(described)](const Result<int64_t>& date_ms) mutable {
                   if (date_ms.ok() && *date_ms > 0) {
                     *text += " (last written " +
                              std::to_string((context.NowMs() - *date_ms) / 1000) + " s ago)";
                   }
                   described({});
                 });
    };
    FindLastGeneration(context, backups[i], std::move(on_generation));
  };
  RunInLanes(context.home, backups.size(), 1, describe,
             [text, done = std::move(done)](const Status&) mutable { done(*text); });
}

}  // namespace

void FindLastGeneration(const Context& context, const Uuid& backup,
                        Callback<Result<uint32_t>> done) {
  FindLastOwner(context, backup, "", std::move(done));
}

void FindNewest(const Context& context, const std::string& folder, int64_t until_ms,
                Callback<Result<int64_t>> done) {
  context.store().List({.prefix = folder, .after = bucket::KeyBefore(folder, until_ms), .limit = 1},
                       context.home, [done = std::move(done)](const Listing& listing) mutable {
                         if (!listing.ok()) return done(listing.error());
                         if (listing->objects.empty()) return done(int64_t{0});
                         const auto key = bucket::DatedKey::Parse(listing->objects.front().key);
                         done(key ? key->date_ms : 0);
                       });
}

void FindRestorable(const Context& context, const Uuid& backup, uint32_t generation,
                    int64_t until_ms, Callback<Result<uint32_t>> done) {
  FindNewest(
      context, bucket::ImagesFolder(backup, generation), until_ms,
      [=, &context, done = std::move(done)](const Result<int64_t>& date_ms) mutable {
        if (!date_ms.ok()) return done(date_ms.error());
        if (*date_ms > 0) return done(generation);
        if (generation > 0) {
          return FindRestorable(context, backup, generation - 1, until_ms, std::move(done));
        }
        done(Error{ErrorCode::kNotFound, "the backup " + backup.ToString() +
                                             " has no list of topics from that moment or before"});
      });
}

void ListBackups(const Context& context, Callback<Result<std::vector<Uuid>>> done) {
  context.store().List({.prefix = "", .folders = true}, context.home,
                       [&context, done = std::move(done)](const Listing& listing) mutable {
                         if (!listing.ok()) return done(listing.error());
                         std::vector<Uuid> backups;
                         for (const storage::ObjectListing::Object& folder : listing->objects) {
                           const std::string name = folder.key.substr(0, folder.key.size() - 1);
                           const std::optional<Uuid> id = Uuid::Parse(name);
                           if (id && name != OwnId(context) && std::ssize(backups) < kMaxBackups) {
                             backups.push_back(*id);
                           }
                         }
                         KeepOwned(context, backups, std::move(done));
                       });
}

void ChooseBackup(const Context& context, const std::string& named, Callback<Result<Uuid>> done) {
  if (const std::optional<Uuid> id = Uuid::Parse(named)) return done(*id);
  if (!named.empty()) {
    return done(Error{ErrorCode::kInvalidArgument,
                      "a backup's id has 36 characters; without --backup the command names those "
                      "that there are"});
  }
  if (const auto own = context.bucket.backup(); own && HasRecordTopics(*context.metadata.Get())) {
    return done(own->id);
  }
  ListBackups(context, [&context, done = std::move(done)](Result<std::vector<Uuid>> ids) mutable {
    if (!ids.ok()) return done(ids.error());
    if (ids->size() == 1) return done(ids->front());
    const std::string& url = context.bucket.config().url;
    if (ids->empty()) {
      return done(Error{ErrorCode::kNotFound,
                        url + " holds no backup; give object_storage.url the bucket and the " +
                            "prefix that the former cluster had"});
    }
    DescribeBackups(context, *ids, [&url, done = std::move(done)](const std::string& all) mutable {
      done(Error{ErrorCode::kFailedPrecondition,
                 url + " holds several backups; choose one with --backup: " + all});
    });
  });
}

void IsOwnGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Callback<Result<bool>> done) {
  context.store().Get({.key = bucket::OwnerKey(backup, generation)}, context.home,
                      [&context, done = std::move(done)](const Result<Bytes>& owner) mutable {
                        if (!owner.ok()) return done(owner.error());
                        done(owner->view() == OwnId(context));
                      });
}

void ClaimGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Callback<Status> done) {
  auto on_put = [=, &context, done = std::move(done)](const Status& put) mutable {
    if (put.ok() || put.error().code != ErrorCode::kAlreadyExists) return done(put);
    IsOwnGeneration(context, backup, generation,
                    [done = std::move(done)](const Result<bool>& is_own) mutable {
                      if (!is_own.ok()) return done(is_own.error());
                      if (*is_own) return done({});
                      done(Error{ErrorCode::kFailedPrecondition,
                                 "another cluster has just taken the backup over; stop it, or "
                                 "use that one"});
                    });
  };
  context.store().Put({.key = bucket::OwnerKey(backup, generation),
                       .parts = {Bytes(OwnId(context))},
                       .if_absent = true},
                      context.home, std::move(on_put));
}

}  // namespace jangada::server::backup
