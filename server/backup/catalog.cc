#include "server/backup/catalog.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/for_each.h"
#include "base/log.h"
#include "base/steps.h"
#include "server/bucket/keys.h"
#include "server/controller/backup_changes.h"

namespace jangada::server::backup {
namespace {

using Listing = Result<storage::ObjectListing>;

constexpr int32_t kMaxBackups = 100;
constexpr int64_t kAnyDate = std::numeric_limits<int64_t>::max();

std::string OwnId(const Context& context) { return context.metadata.Get()->cluster_id.ToString(); }

Error NoBackup(const Context& context, const Uuid& backup) {
  return {ErrorCode::kNotFound,
          context.bucket.config().url + " holds no backup " + backup.ToString()};
}

using GenerationParser = std::optional<uint32_t> (*)(std::string_view);

/// Raises `highest` to the highest generation that a listed key names.
void ListGenerations(const Context& context, const storage::ListObjects& request,
                     GenerationParser parse, std::optional<uint32_t>* highest,
                     Callback<Status> done) {
  auto on_listed = [=, &context, done = std::move(done)](const Listing& listing) mutable {
    if (!listing.ok()) return done(listing.error());
    for (const storage::ObjectListing::Object& object : listing->objects) {
      *highest = std::max(*highest, parse(object.key));
    }
    if (!listing->has_more) return done({});
    storage::ListObjects rest = request;
    rest.after = listing->objects.back().key;
    ListGenerations(context, rest, parse, highest, std::move(done));
  };
  context.store().List(request, context.executor, std::move(on_listed));
}

/// The highest generations of a backup.
struct Generations {
  std::optional<uint32_t> with_owner_object;
  std::optional<uint32_t> with_contents;  // an image or a tail

  std::optional<uint32_t> last() const { return std::max(with_owner_object, with_contents); }
};

Steps<Generations> ListOwnerObjects(const Context& context, const Uuid& backup) {
  return Steps<Generations>().Then([&context, backup](Generations& found, const Next& next) {
    ListGenerations(context, {.prefix = bucket::OwnersFolder(backup)}, bucket::ParseOwnerKey,
                    &found.with_owner_object, next);
  });
}

Steps<Generations> ListAllGenerations(const Context& context, const Uuid& backup) {
  return ListOwnerObjects(context, backup)
      .Then([&context, backup](Generations& found, const Next& next) {
        ListGenerations(context, {.prefix = bucket::FolderOf(backup), .folders = true},
                        bucket::ParseGenerationFolder, &found.with_contents, next);
      });
}

void AnswerLast(const Context& context, const Uuid& backup, Steps<Generations> steps,
                Callback<Result<uint32_t>> done) {
  std::move(steps).RunAndAnswer(std::move(done), [&context, backup](const Generations& found) {
    const std::optional<uint32_t> last = found.last();
    return last ? Result<uint32_t>(*last) : NoBackup(context, backup);
  });
}

/// An emptied bucket may hold a tail that was just under way, so an image must prove that the
/// generation is still there. Other clusters then claim only later ones, so this works on a store
/// without conditional PUT too.
void RewriteOwnerObject(const Context& context, const Uuid& backup, uint32_t generation,
                        Callback<Status> done) {
  Steps<int64_t>()
      .Then([&context, backup, generation](int64_t& image_ms, const Next& next) {
        FindNewest(context, bucket::ImagesFolder(backup, generation), kAnyDate,
                   next.Into(image_ms));
      })
      .Then([&context, backup, generation](int64_t image_ms, const Next& next) {
        if (image_ms == 0) return next(NoBackup(context, backup));
        log::Warn("writing the backup's lost owner object again generation={}", generation);
        ClaimGeneration(context, backup, generation, Exclusion::kByCaller, next);
      })
      .Run(std::move(done));
}

/// Whether the owner object of that generation names this cluster.
void IsOwnGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Callback<Result<bool>> done) {
  context.store().Get({.key = bucket::OwnerKey(backup, generation)}, context.executor,
                      [&context, done = std::move(done)](const Result<Bytes>& owner) mutable {
                        if (!owner.ok()) return done(owner.error());
                        done(owner->view() == OwnId(context));
                      });
}

/// Ids are random, so no other cluster has one that is nearly the same.
bool IsDamagedId(std::string_view stored, const std::string& own) {
  constexpr int kMostDamagedCharacters = 4;
  if (stored == own) return false;
  if (stored.size() != own.size() || !Uuid::Parse(stored)) return true;
  int differences = 0;
  for (size_t i = 0; i < own.size(); ++i) differences += stored[i] != own[i] ? 1 : 0;
  return differences <= kMostDamagedCharacters;
}

/// The ids among the top directories of the bucket, but for this cluster's own.
std::vector<Uuid> OtherIdsIn(const Context& context, const storage::ObjectListing& listing) {
  std::vector<Uuid> ids;
  for (const storage::ObjectListing::Object& folder : listing.objects) {
    const std::string name = folder.key.substr(0, folder.key.size() - 1);
    const std::optional<Uuid> id = Uuid::Parse(name);
    if (id && name != OwnId(context) && std::ssize(ids) < kMaxBackups) ids.push_back(*id);
  }
  return ids;
}

/// Appends `id` to `owned`, unless it has no generation: then it is left from a probe, or from a
/// backup that was deleted.
void AddIfOwned(const Context& context, const Uuid& id, std::vector<Uuid>* owned,
                Callback<Status> done) {
  FindLastGeneration(
      context, id, [id, owned, done = std::move(done)](const Result<uint32_t>& last) mutable {
        if (last.ok()) owned->push_back(id);
        done(last.ok() || last.error().code == ErrorCode::kNotFound ? Status() : last.error());
      });
}

/// Appends "ID (last written 20 s ago)" to `text`; only the id where the bucket does not say more.
void DescribeBackup(const Context& context, const Uuid& backup, std::string* text,
                    Callback<Status> done) {
  *text += (text->empty() ? "" : ", ") + backup.ToString();
  FindOwner(context, backup,
            [&context, text, done = std::move(done)](const Result<Owner>& owner) mutable {
              if (owner.ok() && owner->wrote_ms > 0) {
                const int64_t seconds = (context.NowMs() - owner->wrote_ms) / 1000;
                *text += " (last written " + std::to_string(seconds) + " s ago)";
              }
              done({});
            });
}

void ChooseOnlyBackup(const Context& context, Callback<Result<Uuid>> done) {
  struct Found {
    std::vector<Uuid> ids;
    std::string descriptions;
  };
  Steps<Found>()
      .Then([&context](Found& found, const Next& next) {
        ListBackups(context, next.Into(found.ids));
      })
      .Then([&context](Found& found, const Next& next) {
        if (found.ids.size() < 2) return next();
        const auto describe = [&context, &found](size_t i, Callback<Status> described) {
          DescribeBackup(context, found.ids[i], &found.descriptions, std::move(described));
        };
        ForEach(context.executor, found.ids.size(), 1, describe, next);
      })
      .RunAndAnswer(std::move(done), [&context](const Found& found) -> Result<Uuid> {
        if (found.ids.size() == 1) return found.ids.front();
        const std::string& url = context.bucket.config().url;
        if (found.ids.empty()) {
          return Error{ErrorCode::kNotFound,
                       url + " holds no backup; give object_storage.url the bucket and the " +
                           "prefix that the former cluster had"};
        }
        return Error{
            ErrorCode::kFailedPrecondition,
            url + " holds several backups; choose one with --backup: " + found.descriptions};
      });
}

}  // namespace

void FindOwner(const Context& context, const Uuid& backup, Callback<Result<Owner>> done) {
  Steps<Owner>()
      .Then([&context, backup](Owner& owner, const Next& next) {
        FindLastGeneration(context, backup, next.Into(owner.generation));
      })
      .Then([&context, backup](Owner& owner, const Next& next) {
        FindNewest(context, bucket::TailsFolder(backup, owner.generation), kAnyDate,
                   next.Into(owner.wrote_ms));
      })
      .Then([&context, backup](Owner& owner, const Next& next) {
        IsOwnGeneration(context, backup, owner.generation,
                        [&owner, next](const Result<bool>& is_own) {
                          owner.has_object = is_own.ok();
                          next.IntoIfFound(owner.is_this_cluster)(is_own);
                        });
      })
      .RunAndAnswer(std::move(done));
}

void FindLastGeneration(const Context& context, const Uuid& backup,
                        Callback<Result<uint32_t>> done) {
  AnswerLast(context, backup, ListAllGenerations(context, backup), std::move(done));
}

void FindLastOwnerObject(const Context& context, const Uuid& backup,
                         Callback<Result<uint32_t>> done) {
  AnswerLast(context, backup, ListOwnerObjects(context, backup), std::move(done));
}

void FindLastGenerationAndRepair(const Context& context, const Uuid& backup, uint32_t own,
                                 Callback<Result<uint32_t>> done) {
  const auto repair = [&context, backup, own](const Generations& found, const Next& next) {
    if (found.last() != own || found.with_owner_object == own) return next();
    RewriteOwnerObject(context, backup, own, next);
  };
  AnswerLast(context, backup, ListAllGenerations(context, backup).Then(repair), std::move(done));
}

void RepairOwnerObject(const Context& context, const Uuid& backup, uint32_t generation,
                       Callback<Status> done) {
  const std::string key = bucket::OwnerKey(backup, generation);
  Steps<std::optional<Bytes>>()
      .Then([&context, key](std::optional<Bytes>& stored, const Next& next) {
        context.store().Get({.key = key}, context.executor, next.IntoIfFound(stored));
      })
      .Then([&context, key](const std::optional<Bytes>& stored, const Next& next) {
        if (!stored || !IsDamagedId(stored->view(), OwnId(context))) return next();
        log::Warn("writing the backup's damaged owner object again key={}", key);
        context.store().Put({.key = key, .parts = {Bytes(OwnId(context))}}, context.executor, next);
      })
      .Run(std::move(done));
}

void FindNewest(const Context& context, const std::string& folder, int64_t until_ms,
                Callback<Result<int64_t>> done) {
  context.store().List({.prefix = folder, .after = bucket::KeyBefore(folder, until_ms), .limit = 1},
                       context.executor, [done = std::move(done)](const Listing& listing) mutable {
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
  struct Found {
    storage::ObjectListing folders;
    std::vector<Uuid> backups;
  };
  Steps<Found>()
      .Then([&context](Found& found, const Next& next) {
        context.store().List({.prefix = "", .folders = true}, context.executor,
                             next.Into(found.folders));
      })
      .Then([&context](Found& found, const Next& next) {
        const std::vector<Uuid> ids = OtherIdsIn(context, found.folders);
        const auto check = [&context, &found, ids](size_t i, Callback<Status> checked) {
          AddIfOwned(context, ids[i], &found.backups, std::move(checked));
        };
        ForEach(context.executor, ids.size(), 1, check, next);
      })
      .RunAndAnswer(std::move(done), [](Found& found) { return std::move(found.backups); });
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
  ChooseOnlyBackup(context, std::move(done));
}

void ClaimGeneration(const Context& context, const Uuid& backup, uint32_t generation,
                     Exclusion exclusion, Callback<Status> done) {
  using IsOwn = std::optional<bool>;  // nullopt: no owner object was read
  const bool is_conditional = exclusion == Exclusion::kByStore;
  Steps<IsOwn>()
      .Then([=, &context](IsOwn& is_own, const Next& next) {
        if (is_conditional) return next();
        IsOwnGeneration(context, backup, generation, next.IntoIfFound(is_own));
      })
      .Then([=, &context](const IsOwn& is_own, const Next& next) {
        if (is_own.has_value()) return next();
        context.store().Put({.key = bucket::OwnerKey(backup, generation),
                             .parts = {Bytes(OwnId(context))},
                             .if_absent = is_conditional},
                            context.executor, [next](const Status& put) {
                              if (put.ok()) return next.SkipRest();
                              next(put.error().code == ErrorCode::kAlreadyExists ? Status() : put);
                            });
      })
      .Then([=, &context](IsOwn& is_own, const Next& next) {
        if (is_own.has_value()) return next();
        IsOwnGeneration(context, backup, generation, next.Into(is_own));
      })
      .Then([](const IsOwn& is_own) -> Status {
        if (is_own.value_or(false)) return {};
        return Error{ErrorCode::kFailedPrecondition,
                     "another cluster has just taken the backup over; stop it, or use that one"};
      })
      .Run(std::move(done));
}

}  // namespace jangada::server::backup
