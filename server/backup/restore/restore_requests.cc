#include "server/backup/restore/restore_requests.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <utility>

#include "base/invalid.h"
#include "base/log.h"
#include "base/steps.h"
#include "server/backup/catalog.h"
#include "server/backup/maintenance/bucket_walk.h"
#include "server/backup/point/point_loader.h"
#include "server/backup/restore/restore_plan.h"
#include "server/controller/backup_changes.h"
#include "server/controller/upgrade.h"

namespace jangada::server::backup {
namespace {

constexpr double kMostCheckedChunks = 10'000;

Status CheckSilent(const Context& context, const Owner& owner) {
  const int64_t silent_ms = context.NowMs() - owner.wrote_ms;
  if (owner.is_this_cluster || silent_ms >= context.bucket.tuning().owner_silence_ms) return {};
  return Error{
      ErrorCode::kFailedPrecondition,
      "the cluster that owns the backup wrote to it " +
          std::to_string(std::max<int64_t>(silent_ms, 0) / 1000) +
          " s ago; stop it and wait a minute, or use --force; a rehearsal may run beside it"};
}

/// Probes the store before this cluster becomes the owner. `no_other_cluster`: the operator's word.
void ChooseExclusion(BucketProbe& probe, const Uuid& backup, bool no_other_cluster,
                     Callback<Result<Exclusion>> done) {
  probe.Run(backup, [no_other_cluster, done = std::move(done)](const Status& probed) mutable {
    if (probed.ok()) return done(Exclusion::kByStore);
    if (probed.error().code != ErrorCode::kFailedPrecondition) return done(probed.error());
    if (no_other_cluster) return done(Exclusion::kByCaller);
    done(Error{ErrorCode::kFailedPrecondition,
               probed.error().message +
                   "; or make sure that no other cluster uses the bucket, and say so with "
                   "--no-other-cluster"});
  });
}

/// Of a restore or a take-over.
struct OwnerChange {
  Owner owner = {};
  Exclusion exclusion = Exclusion::kByStore;
};

Error DoesNotReachBack() {
  return {ErrorCode::kNotFound,
          "the backup does not reach back to that moment: it keeps object_storage.delete_delay_ms "
          "of them, and none from before an erasure; choose a later one"};
}

// ---- the plan ----

/// About: a page of a level stands for that power of `page_extents`.
double CountChunks(const RestorePoint& point, const bucket::Tuning& tuning) {
  double count = 0;
  for (const auto& [group, partition] : point.partitions) {
    for (const bucket::Extent& extent : partition.backup->chunks.index().extents) {
      count += std::pow(static_cast<double>(tuning.page_extents), std::max(extent.level, 0));
    }
  }
  return count;
}

/// The check takes a request for every 32 chunks. The time of a plan must not grow with the
/// history.
void FindLostChunks(const Context& context, const PointPtr& point, v1::RestorePlan& plan,
                    const Next& next) {
  if (CountChunks(*point, context.bucket.tuning()) > kMostCheckedChunks) {
    plan.add_warnings(
        "the backup has too many chunks for the plan to look for each; `jangada bucket verify "
        "--quick` does that");
    return next();
  }
  const auto check = std::make_shared<v1::Verification>();
  BucketWalk::Run(context, {.newest = point}, check, [check, &plan, next](const Status& walked) {
    AddLostChunks(*check, &plan);
    next(walked);
  });
}

void AddOwner(const Owner& owner, const PointQuery& query, bool goes_back, v1::RestorePlan* plan) {
  plan->set_owner_generation(owner.generation);
  plan->set_owner_wrote_ms(owner.wrote_ms);
  plan->set_goes_back(goes_back);
  if (!owner.has_object) {
    plan->add_warnings(
        "the object " + bucket::OwnerKey(query.backup, owner.generation) +
        " is missing; it only names the owner, so the restore loses nothing by that");
  }
  if (goes_back) return;
  if (owner.wrote_ms > query.until_ms) {
    plan->add_warnings(
        "the backup has tails with dates in the future, which are left out; check "
        "this cluster's clocks");
  }
  if (plan->generation() < owner.generation && !owner.is_this_cluster) {
    plan->add_warnings(
        "another cluster took the backup over, and has not backed itself up; what "
        "was written to it is left out");
  }
}

Status CheckReachesBack(const Result<PointPtr>& point, const v1::PlanRestoreRequest& request) {
  const bool is_gone =
      point.ok() ? !(*point)->reaches_floor : point.error().code == ErrorCode::kNotFound;
  if (is_gone && (request.until_ms() > 0 || request.positions_ms() > 0)) return DoesNotReachBack();
  if (!point.ok()) return point.error();
  if (request.positions_ms() > 0 && (*point)->positions_are_swept) return DoesNotReachBack();
  if (request.positions_ms() <= (*point)->complete_ms) return {};
  return Invalid(
      "groups and queues cannot resume at that time: even the partitions that are not behind are "
      "complete only up to an earlier one; choose an earlier time, or leave out --positions");
}

void PlanFrom(const Context& context, const Uuid& backup, const Owner& owner,
              const v1::PlanRestoreRequest& request, Callback<Result<v1::RestorePlan>> done) {
  const bool goes_back = request.until_ms() > 0;
  // A tail from the future is from a time when most clocks were wrong, and older than it says.
  PointQuery query{backup, owner.generation,
                   goes_back ? request.until_ms() : context.NowMs() + ClusterClock::kFarMs};
  if (request.positions_ms() > 0) query.positions_ms = request.positions_ms();
  struct Planned {
    PointPtr point;
    v1::RestorePlan plan;
  };
  Steps<Planned>()
      .Then([&context, query, request](Planned& planned, const Next& next) {
        LoadLatestPoint(context, query, [&planned, request, next](const Result<PointPtr>& point) {
          if (point.ok()) planned.point = *point;
          next(CheckReachesBack(point, request));
        });
      })
      .Then([=, &context](Planned& planned, const Next& next) {
        planned.plan = PlanOf(*planned.point, *context.metadata.Get(), context.bucket.tuning());
        planned.plan.set_url(context.bucket.config().url);
        AddOwner(owner, query, goes_back, &planned.plan);
        FindLostChunks(context, planned.point, planned.plan, next);
      })
      .Then([&context](Planned& planned, const Next& next) {
        // Without a majority, a restarted node has applied its log only up to its checkpoint.
        context.foresee_metadata([&context, &planned, next](const Result<ClusterMetadataPtr>& own) {
          const ClusterMetadataPtr known = own.ok() ? *own : context.metadata.Get();
          AddRevokedAccess(planned.point->image, *known, &planned.plan);
          next();
        });
      })
      .RunAndAnswer(std::move(done), [](Planned& planned) { return std::move(planned.plan); });
}

// ---- applying it ----

Result<BackupState> StateOf(const v1::ApplyRestoreRequest& request) {
  const v1::RestorePlan& plan = request.plan();
  const std::optional<Uuid> id = Uuid::Parse(plan.backup_id());
  if (!id || plan.until_ms() <= 0 || plan.positions_ms() < 0 ||
      plan.positions_ms() > plan.until_ms() || plan.generation() > plan.owner_generation()) {
    return Invalid("the plan is damaged; make a new one with `jangada cluster restore --save`");
  }
  return BackupState{.id = *id,
                     .generation = plan.generation(),
                     .is_read_only = true,
                     .restore = RestoreState{.source_generation = plan.generation(),
                                             .until_ms = plan.until_ms(),
                                             .positions_ms = plan.positions_ms(),
                                             .skips_damaged = request.skip_damaged()}};
}

Status CheckOwnerAsPlanned(const Context& context, const Owner& owner,
                           const v1::ApplyRestoreRequest& request) {
  if (owner.is_this_cluster) return {};
  const v1::RestorePlan& plan = request.plan();
  if (owner.generation != plan.owner_generation()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "another cluster has taken the backup over since the plan; make a new one"};
  }
  if (request.force()) return {};
  TRY(CheckSilent(context, owner));
  if (plan.goes_back() || owner.wrote_ms <= plan.owner_wrote_ms()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "the backup has newer records than the plan; make a new one"};
}

Status CheckSound(const RestorePoint& point) {
  const bool lacks_tail = std::ranges::any_of(point.partitions, [](const auto& one) {
    return one.second.lack == PartitionPoint::Lack::kLostTail;
  });
  if (!lacks_tail && point.faults.empty()) return {};
  const std::string what = point.faults.empty()
                               ? "a tail is missing"
                               : "the object " + point.faults[0].key + " " + point.faults[0].what;
  return Error{ErrorCode::kFailedPrecondition,
               what +
                   "; put it back and make a new plan, or accept what this plan says is lost "
                   "with --skip-damaged"};
}

/// Takes the backup over, and gives `backup` its new generation. The owner object comes before the
/// restore: a cluster that has it can repeat the request.
void ClaimForRestore(const Context& context, BucketProbe& probe,
                     const v1::ApplyRestoreRequest& request, BackupState& backup,
                     Callback<Status> done) {
  Steps<OwnerChange>()
      .Then([&probe, &backup, request](OwnerChange& change, const Next& next) {
        ChooseExclusion(probe, backup.id, request.no_other_cluster(), next.Into(change.exclusion));
      })
      .Then([&context, &backup](OwnerChange& change, const Next& next) {
        FindOwner(context, backup.id, next.Into(change.owner));
      })
      .Then([&context, request](const OwnerChange& change) {
        return CheckOwnerAsPlanned(context, change.owner, request);
      })
      .Then([&context, &backup](const OwnerChange& change, const Next& next) {
        // A generation that this cluster has written to is not begun again.
        const bool is_claimed = change.owner.is_this_cluster && change.owner.wrote_ms == 0;
        backup.generation = change.owner.generation + (is_claimed ? 0 : 1);
        backup.is_read_only = false;
        ClaimGeneration(context, backup.id, backup.generation, change.exclusion, next);
      })
      .Run(std::move(done));
}

/// Completes `change` with what the restore point says, if that is still what the plan counted on.
Status AddPoint(const RestorePoint& point, const v1::ApplyRestoreRequest& request,
                uint32_t feature_level, BackupChange* change) {
  const bool has_stamps =
      point.image.feature_level >= kStampsFeatureLevel || point.transactions.are_used();
  // Every node decodes the image, so all must know its level.
  if (point.image.feature_level > feature_level) {
    return NeedsFeatureLevel(point.image.feature_level, feature_level);
  }
  // A sweep has taken a part of it.
  if (point.complete_ms < request.plan().complete_ms() ||
      (request.plan().goes_back() && !point.reaches_floor)) {
    return DoesNotReachBack();
  }
  if (!request.skip_damaged()) TRY(CheckSound(point));
  change->image = point.image_bytes;
  if (std::optional<RestoreState>& restore = change->state.restore) {
    restore->first_term = FirstTermOf(point);
    restore->repeats_from_ms = point.repeats_from_ms;
    if (has_stamps) restore->last_tails = point.last_tails;
  }
  log::Info("restoring from the bucket backup={} generation={} until_ms={} rehearsal={}",
            change->state.id.ToString(), point.query.generation, point.query.until_ms,
            request.rehearse());
  return {};
}

/// Makes `change` ready to be submitted. It must live until `done` runs.
void PrepareRestore(const Context& context, BucketProbe& probe,
                    const v1::ApplyRestoreRequest& request, BackupChange& change,
                    Callback<Status> done) {
  const v1::RestorePlan& plan = request.plan();
  const PointQuery query{change.state.id, plan.generation(), plan.until_ms(), plan.positions_ms()};
  Steps<PointPtr>()
      .Then([&context](PointPtr&) { return CheckMayRestore(*context.metadata.Get()); })
      .Then([&context, query](PointPtr& point, const Next& next) {
        LoadPoint(context, query, next.Into(point));
      })
      .Then([&context, request, &change](const PointPtr& point) {
        return AddPoint(*point, request, context.metadata.Get()->feature_level, &change);
      })
      .Then([&context, &probe, request, &change](const Next& next) {
        request.rehearse() ? next() : ClaimForRestore(context, probe, request, change.state, next);
      })
      .Run(std::move(done));
}

// ---- a take-over ----

bool IsRehearsal(const BackupState& backup) {
  return backup.restore && backup.is_read_only &&
         backup.generation == backup.restore->source_generation;
}

/// While the owner keeps the moment of a rehearsal, it keeps all chunks that the rehearsal names.
void CheckRehearsalIsKept(const Context& context, const Uuid& backup, const RestoreState& restore,
                          Callback<Status> done) {
  const PointQuery query{backup, restore.source_generation, restore.until_ms, restore.positions_ms};
  LoadPoint(context, query, [done = std::move(done)](const Result<PointPtr>& point) mutable {
    if (!point.ok() && point.error().code != ErrorCode::kNotFound) return done(point.error());
    if (point.ok() && (*point)->reaches_floor) return done({});
    done(Error{ErrorCode::kFailedPrecondition,
               "the bucket no longer keeps the moment that this cluster was restored from, and may "
               "lack its older records; restore again, or accept that with --upload-again"});
  });
}

Status CheckTakeOverLosesNothing(const Context& context, const BackupState& backup,
                                 const Owner& owner) {
  TRY(CheckSilent(context, owner));
  const int64_t held_ms =
      IsRehearsal(backup) ? backup.restore.value_or(RestoreState()).until_ms : 0;
  if (owner.is_this_cluster || owner.wrote_ms <= held_ms) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "the backup may have newer records than this cluster, and a take-over gives "
               "them up; restore it into a new cluster, or use --force"};
}

}  // namespace

void PlanRestore(const Context& context, const v1::PlanRestoreRequest& request,
                 Callback<Result<v1::RestorePlan>> done) {
  if (request.until_ms() < 0 || request.positions_ms() < 0)
    return done(Invalid("the moment to restore lies before 1970"));
  struct Found {
    Uuid backup;
    Owner owner;
    v1::RestorePlan plan;
  };
  Steps<Found>()
      .Then([&context, request](Found& found, const Next& next) {
        ChooseBackup(context, request.backup_id(), next.Into(found.backup));
      })
      .Then([&context](Found& found, const Next& next) {
        FindOwner(context, found.backup, next.Into(found.owner));
      })
      .Then([&context, request](Found& found, const Next& next) {
        PlanFrom(context, found.backup, found.owner, request, next.Into(found.plan));
      })
      .RunAndAnswer(std::move(done), [](Found& found) { return std::move(found.plan); });
}

void ApplyRestore(const Context& context, BucketProbe& probe,
                  const v1::ApplyRestoreRequest& request, std::string token_key,
                  Callback<Status> done) {
  const Result<BackupState> state = StateOf(request);
  if (!state.ok()) return done(state.error());
  Steps<BackupChange>(
      {.kind = BackupChange::Kind::kRestore, .state = *state, .token_key = std::move(token_key)})
      .Then([&context](const Next& next) { context.AwaitCurrentMetadata(next); })
      .Then([&context, &probe, request](BackupChange& change, const Next& next) {
        if (IsSameRestore(*context.metadata.Get(), change.state)) return next();
        PrepareRestore(context, probe, request, change, next);
      })
      .Then([&context](BackupChange& change, const Next& next) {
        context.Submit(std::move(change), next);
      })
      .Run(std::move(done));
}

void TakeOver(const Context& context, BucketProbe& probe, const v1::TakeOverBackupRequest& request,
              Callback<Result<uint32_t>> done) {
  const std::shared_ptr<const BackupState> backup = context.bucket.backup();
  if (backup == nullptr || backup->IsRestoring()) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      backup == nullptr
                          ? "the cluster has no backup yet; see `jangada bucket status`"
                          : "the cluster is still being restored; wait for that"});
  }
  const bool uploads_again = request.upload_again();
  Steps<OwnerChange>({.owner = {.generation = backup->generation}})
      .Then([=, &context](const Next& next) {
        const std::optional<RestoreState>& restore = backup->restore;
        if (!restore || !IsRehearsal(*backup) || uploads_again) return next();
        CheckRehearsalIsKept(context, backup->id, *restore, next);
      })
      .Then([=, &context](OwnerChange& change, const Next& next) {
        if (uploads_again) return FindOwner(context, backup->id, next.IntoIfFound(change.owner));
        FindOwner(context, backup->id, next.Into(change.owner));
      })
      .Then([=, &context](const OwnerChange& change, const Next& next) {
        const Owner& owner = change.owner;
        const bool owns = owner.is_this_cluster && owner.generation == backup->generation &&
                          !backup->is_read_only;
        if (owns && !uploads_again) return next.SkipRest();
        next(request.force() ? Status() : CheckTakeOverLosesNothing(context, *backup, owner));
      })
      .Then([=, &probe](OwnerChange& change, const Next& next) {
        ChooseExclusion(probe, backup->id, request.no_other_cluster(), next.Into(change.exclusion));
      })
      .Then([=, &context](OwnerChange& change, const Next& next) {
        change.owner.generation = std::max(change.owner.generation, backup->generation) + 1;
        ClaimGeneration(context, backup->id, change.owner.generation, change.exclusion, next);
      })
      .Then([=, &context](const OwnerChange& change, const Next& next) {
        const Owner& owner = change.owner;
        // While another cluster owned the backup, its sweep may have taken chunks that this names.
        const uint32_t first = uploads_again || !owner.is_this_cluster ? owner.generation : 0;
        context.Submit({.kind = BackupChange::Kind::kTakeOver,
                        .state = {.generation = owner.generation, .first_generation = first}},
                       next);
      })
      .RunAndAnswer(std::move(done),
                    [](const OwnerChange& change) { return change.owner.generation; });
}

}  // namespace jangada::server::backup
