#include "server/backup/restore_orders.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "base/log.h"
#include "server/backup/catalog.h"
#include "server/backup/point_loader.h"
#include "server/backup/restore_plan.h"
#include "server/controller/backup_changes.h"
#include "server/controller/upgrade.h"

namespace jangada::server::backup {
namespace {

constexpr int64_t kAnyDate = std::numeric_limits<int64_t>::max();

struct Owner {
  uint32_t generation = 0;
  int64_t wrote_ms = 0;
  bool is_this_cluster = false;
};

/// `next(value, done)`, or `done` with the error.
template <class T, class Done, class Next>
Callback<Result<T>> Then(Done done, Next next) {
  return [done = std::move(done), next = std::move(next)](Result<T> value) mutable {
    value.ok() ? next(*std::move(value), std::move(done)) : done(value.error());
  };
}

void FindOwner(const Context& context, const Uuid& backup, Callback<Result<Owner>> done) {
  const auto on_generation = [&context, backup](uint32_t generation, auto with_date) {
    const auto on_date = [&context, backup, generation](int64_t wrote_ms, auto with_name) {
      IsOwnGeneration(context, backup, generation,
                      Then<bool>(std::move(with_name), [=](bool is_own, auto answer) {
                        answer(Owner{generation, wrote_ms, is_own});
                      }));
    };
    FindNewest(context, bucket::TailsFolder(backup, generation), kAnyDate,
               Then<int64_t>(std::move(with_date), on_date));
  };
  FindLastGeneration(context, backup, Then<uint32_t>(std::move(done), on_generation));
}

Status CheckSilent(const Context& context, const Owner& owner) {
  const int64_t silent_ms = context.NowMs() - owner.wrote_ms;
  if (owner.is_this_cluster || silent_ms >= context.bucket.tuning().owner_silence_ms) return {};
  return Error{
      ErrorCode::kFailedPrecondition,
      "the cluster that owns the backup wrote to it " +
          std::to_string(std::max<int64_t>(silent_ms, 0) / 1000) +
          " s ago; stop it and wait a minute, or use --force; a rehearsal may run beside it"};
}

Error DoesNotReachBack() {
  return {ErrorCode::kNotFound,
          "the backup does not reach back to that moment: it keeps object_storage.delete_delay_ms "
          "of them, and none from before an erasure; choose a later one"};
}

// ---- the plan ----

void PlanFrom(const Context& context, const Uuid& backup, const Owner& owner, int64_t asked_ms,
              Callback<Result<v1::RestorePlan>> done) {
  // A tail from the future is from a time when most clocks were wrong, and older than it says.
  const int64_t until_ms = asked_ms > 0 ? asked_ms : context.NowMs() + ClusterClock::kFarMs;
  auto on_point = [=, &context, done = std::move(done)](const Result<PointPtr>& point) mutable {
    const bool is_gone =
        point.ok() ? !(*point)->reaches_floor : point.error().code == ErrorCode::kNotFound;
    if (is_gone && asked_ms > 0) return done(DoesNotReachBack());
    if (!point.ok()) return done(point.error());
    v1::RestorePlan plan = PlanOf(**point, *context.metadata.Get());
    plan.set_url(context.bucket.config().url);
    plan.set_owner_generation(owner.generation);
    plan.set_owner_wrote_ms(owner.wrote_ms);
    plan.set_goes_back(asked_ms > 0);
    if (asked_ms == 0 && owner.wrote_ms > until_ms) {
      plan.add_warnings(
          "the backup has tails with dates in the future, which are left out; check "
          "this cluster's clocks");
    }
    if (asked_ms == 0 && plan.generation() < owner.generation && !owner.is_this_cluster) {
      plan.add_warnings(
          "another cluster took the backup over, and has not backed itself up; what "
          "was written to it is left out");
    }
    done(std::move(plan));
  };
  const auto on_generation = [&context, backup, until_ms](uint32_t generation, auto loaded) {
    LoadPoint(context, {backup, generation, until_ms}, std::move(loaded));
  };
  FindRestorable(context, backup, owner.generation, until_ms,
                 Then<uint32_t>(std::move(on_point), on_generation));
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

/// The owner object comes first: a cluster that has it can repeat the order.
void TakeOverAndRestore(const Context& context, const v1::ApplyRestoreRequest& request,
                        BackupChange change, Callback<Status> done) {
  const Uuid backup = change.state.id;
  auto on_owner = [&context, request, change = std::move(change)](
                      const Owner& owner, Callback<Status> applied) mutable {
    if (const Status may = CheckOwnerAsPlanned(context, owner, request); !may.ok()) {
      return applied(may);
    }
    // A generation that this cluster has written to is not begun again.
    const bool is_claimed = owner.is_this_cluster && owner.wrote_ms == 0;
    change.state.generation = owner.generation + (is_claimed ? 0 : 1);
    change.state.is_read_only = false;
    const BackupState state = change.state;
    ClaimGeneration(context, state.id, state.generation,
                    [&context, change = std::move(change),
                     applied = std::move(applied)](const Status& claimed) mutable {
                      if (!claimed.ok()) return applied(claimed);
                      context.Submit(std::move(change), std::move(applied));
                    });
  };
  auto on_probed = [&context, backup, on_owner = std::move(on_owner),
                    done = std::move(done)](const Status& probed) mutable {
    if (!probed.ok()) return done(probed);
    FindOwner(context, backup, Then<Owner>(std::move(done), std::move(on_owner)));
  };
  context.store().Probe(
      bucket::FolderOf(backup) + "probe-" + context.metadata.Get()->cluster_id.ToString(),
      context.home, std::move(on_probed));
}

void RestoreIfEmpty(const Context& context, const v1::ApplyRestoreRequest& request,
                    BackupChange change, Callback<Status> done) {
  const ClusterMetadataPtr metadata = context.metadata.Get();
  if (IsSameRestore(*metadata, change.state)) return context.Submit(change, std::move(done));
  if (metadata->feature_level < kBucketFeatureLevel) {
    return done(NeedsFeatureLevel(kBucketFeatureLevel, metadata->feature_level));
  }
  if (const Status empty = CheckMayRestore(*metadata); !empty.ok()) return done(empty);
  const v1::RestorePlan& plan = request.plan();
  const PointQuery query{change.state.id, plan.generation(), plan.until_ms(), plan.positions_ms()};
  auto on_point = [&context, request, change = std::move(change),
                   done = std::move(done)](const Result<PointPtr>& loaded) mutable {
    if (!loaded.ok()) return done(loaded.error());
    const RestorePoint& point = **loaded;
    // A sweep has taken what the plan counted on.
    if (point.complete_ms < request.plan().complete_ms() ||
        (request.plan().goes_back() && !point.reaches_floor)) {
      return done(DoesNotReachBack());
    }
    if (const Status sound = CheckSound(point); !sound.ok() && !request.skip_damaged()) {
      return done(sound);
    }
    change.image = point.image_bytes;
    if (std::optional<RestoreState>& restore = change.state.restore) {
      restore->first_term = FirstTermOf(point);
      restore->repeats_from_ms = point.repeats_from_ms;
    }
    log::Info("restoring from the bucket backup={} generation={} until_ms={} rehearsal={}",
              change.state.id.ToString(), point.query.generation, point.query.until_ms,
              request.rehearse());
    if (request.rehearse()) return context.Submit(std::move(change), std::move(done));
    TakeOverAndRestore(context, request, std::move(change), std::move(done));
  };
  LoadPoint(context, query, std::move(on_point));
}

// ---- a take-over ----

bool IsRehearsal(const BackupState& backup) {
  return backup.restore && backup.is_read_only &&
         backup.generation == backup.restore->source_generation;
}

void BeginGeneration(const Context& context, const std::shared_ptr<const BackupState>& backup,
                     const v1::TakeOverBackupRequest& request, Callback<Result<uint32_t>> done) {
  auto on_owner = [=, &context, done = std::move(done)](Result<Owner> owner) mutable {
    if (!owner.ok() && owner.error().code == ErrorCode::kNotFound && request.upload_again()) {
      owner = Owner{.generation = backup->generation};
    }
    if (!owner.ok()) return done(owner.error());
    const bool owns =
        owner->is_this_cluster && owner->generation == backup->generation && !backup->is_read_only;
    if (owns && !request.upload_again()) return done(backup->generation);
    if (const Status silent = CheckSilent(context, *owner); !silent.ok() && !request.force()) {
      return done(silent.error());
    }
    const int64_t held_ms =
        IsRehearsal(*backup) ? backup->restore.value_or(RestoreState()).until_ms : 0;
    if (!owner->is_this_cluster && owner->wrote_ms > held_ms && !request.force()) {
      return done(
          Error{ErrorCode::kFailedPrecondition,
                "the backup may have newer records than this cluster, and a take-over gives "
                "them up; restore it into a new cluster, or use --force"});
    }
    const uint32_t generation = std::max(owner->generation, backup->generation) + 1;
    // While another cluster owned the backup, its sweep may have taken chunks that this one names.
    const bool uploads_again = request.upload_again() || !owner->is_this_cluster;
    BackupChange change{
        .kind = BackupChange::Kind::kTakeOver,
        .state = {.generation = generation, .first_generation = uploads_again ? generation : 0}};
    Callback<Status> answer = [generation, done = std::move(done)](const Status& taken) mutable {
      taken.ok() ? done(generation) : done(taken.error());
    };
    ClaimGeneration(context, backup->id, generation,
                    [&context, change, answer = std::move(answer)](const Status& claimed) mutable {
                      claimed.ok() ? context.Submit(change, std::move(answer)) : answer(claimed);
                    });
  };
  FindOwner(context, backup->id, std::move(on_owner));
}

}  // namespace

void PlanRestore(const Context& context, const v1::PlanRestoreRequest& request,
                 Callback<Result<v1::RestorePlan>> done) {
  const int64_t until_ms = request.until_ms();
  if (until_ms < 0) return done(Invalid("the moment to restore lies before 1970"));
  const auto on_chosen = [&context, until_ms](const Uuid& backup, auto planned) {
    const auto on_owner = [&context, backup, until_ms](const Owner& owner, auto answer) {
      PlanFrom(context, backup, owner, until_ms, std::move(answer));
    };
    FindOwner(context, backup, Then<Owner>(std::move(planned), on_owner));
  };
  ChooseBackup(context, request.backup_id(), Then<Uuid>(std::move(done), on_chosen));
}

void ApplyRestore(const Context& context, const v1::ApplyRestoreRequest& request,
                  std::string token_key, Callback<Status> done) {
  const Result<BackupState> state = StateOf(request);
  if (!state.ok()) return done(state.error());
  BackupChange change{
      .kind = BackupChange::Kind::kRestore, .state = *state, .token_key = std::move(token_key)};
  auto on_current = [&context, request, change = std::move(change),
                     done = std::move(done)](const Status& current) mutable {
    if (!current.ok()) return done(current);
    RestoreIfEmpty(context, request, std::move(change), std::move(done));
  };
  context.broker.AwaitCurrentMetadata(kBarrierUs, context.AtHome<Status>(std::move(on_current)));
}

void TakeOver(const Context& context, const v1::TakeOverBackupRequest& request,
              Callback<Result<uint32_t>> done) {
  const std::shared_ptr<const BackupState> backup = context.bucket.backup();
  if (backup == nullptr || backup->IsRestoring()) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      backup == nullptr
                          ? "the cluster has no backup yet; see `jangada bucket status`"
                          : "the cluster is still being restored; wait for that"});
  }
  const std::optional<RestoreState>& restore = backup->restore;
  if (!restore || !IsRehearsal(*backup) || request.upload_again()) {
    return BeginGeneration(context, backup, request, std::move(done));
  }
  // While the owner keeps the moment of a rehearsal, it keeps all chunks that the rehearsal names.
  auto on_point = [&context, backup, request,
                   done = std::move(done)](const Result<PointPtr>& point) mutable {
    if (!point.ok() && point.error().code != ErrorCode::kNotFound) return done(point.error());
    if (point.ok() && (*point)->reaches_floor) {
      return BeginGeneration(context, backup, request, std::move(done));
    }
    done(Error{ErrorCode::kFailedPrecondition,
               "the bucket no longer keeps the moment that this cluster was restored from, and may "
               "lack its older records; restore again, or accept that with --upload-again"});
  };
  LoadPoint(context,
            {backup->id, restore->source_generation, restore->until_ms, restore->positions_ms},
            std::move(on_point));
}

}  // namespace jangada::server::backup
