#include "tests/sim/bucket/restore_scene.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/log.h"
#include "server/backup/backup_admin.h"
#include "server/cluster/feature_level.h"
#include "tests/sim/bucket/restored_state.h"

namespace jangada::sim {

void RestoreScene::OfferDisaster() {
  if (kind_ != BucketPlan::Restore::kAfterDisaster || !random_.Chance(1, ++offers_)) return;
  at_disaster_ = bucket_.objects();
  disaster_ms_ = original_.context.NowMs();
}

void RestoreScene::OnWrite(int client, const std::string& key) {
  const bool is_new = client > kFirstNewClient;
  if (is_new && kind_ == BucketPlan::Restore::kRehearsal) {
    original_.context.judge.Fail("rehearsal-writes", key);
  }
  if (!is_new && has_new_owner_) original_.context.judge.Fail("former-owner-writes", key);
}

Status RestoreScene::Play() {
  if (kind_ == BucketPlan::Restore::kNone) return {};
  const bool rehearses = kind_ == BucketPlan::Restore::kRehearsal;
  // An owner may delete what a rehearsal still needs.
  bucket_.SetKeepsAll(rehearses);
  if (!rehearses) EndOriginal();
  TRY(FoundCluster());
  TRY_ASSIGN(const v1::RestorePlan plan, Plan());
  director_->RunFor(100 * kMs);  // for the tails under way
  log::Warn("==== the plan: {}", plan.ShortDebugString());
  const std::optional<PointWatch::Point> point =
      original_.points.Load(bucket_.objects(), plan.until_ms(), plan.positions_ms());
  CHECK(point.has_value());
  original_.points.Judge(bucket_.objects(), *point, plan);
  TRY(Restore(plan));
  has_new_owner_ = !rehearses;
  if (kind_ == BucketPlan::Restore::kAfterShutdown) original_.nemesis.HealAllBut({});
  TRY(JudgeRestoredState({*cluster_, *director_, original_.model, *point}));
  original_.context.reached.Count(Rare::kClusterRestored);
  TRY(RunChain(plan));
  if (rehearses) return {};
  TRY(GoOnAsOwner());
  return AwaitWholeTransactions();
}

void RestoreScene::EndOriginal() {
  const std::vector<NodeId> all = original_.cluster.ids();
  original_.nemesis.HealAllBut({all.begin(), all.end()});
  Director(original_.cluster, random_).RunFor(100 * kMs);  // for the writes under way
  if (disaster_ms_ > 0) {
    log::Warn("==== the bucket is again as it was at {} ms", disaster_ms_ - NodeClock::kEpochMs);
    bucket_.objects() = at_disaster_;
  }
  const auto point = original_.points.Load(bucket_.objects(), INT64_MAX);
  if (point && original_.context.swarm.bucket.loses_objects) {
    original_.lost.LoseSpareObject(point->query.backup, point->query.generation);
  }
}

Status RestoreScene::FoundCluster() {
  swarm_ = original_.context.swarm;
  swarm_.nodes = swarm_.seed_nodes = OneOf<int>({1, 2, 3, 3, 4}, random_);
  swarm_.replaced = 0;
  swarm_.shards = static_cast<int>(random_.Between(1, 3));
  swarm_.checks_logs = false;
  swarm_.weather = {};
  swarm_.disk = {};
  swarm_.drift_ppm.assign(static_cast<size_t>(swarm_.nodes), 0);
  swarm_.config.cluster.seed_nodes.clear();
  for (int i = 1; i <= swarm_.nodes; ++i) {
    swarm_.config.cluster.seed_nodes.push_back({NodeId(i), {"node-" + std::to_string(i), 6092}});
  }
  swarm_.config.trash = {};
  log::Warn("==== a new cluster of {} nodes", swarm_.nodes);
  world_.RenewStreams();
  cluster_ = std::make_unique<Cluster>(world_, swarm_, original_.context.judge,
                                       original_.context.reached, &bucket_, kFirstNewClient);
  director_ = std::make_unique<Director>(*cluster_, Random(random_.Next()));
  for (const NodeId id : cluster_->ids()) cluster_->node(id).Start();
  return director_->Await([this] {
    const bool is_ready = cluster_->Metadata()->feature_level == server::kNewestFeatureLevel;
    return is_ready ? "" : "no new cluster comes to be";
  });
}

Result<v1::RestorePlan> RestoreScene::Plan() {
  v1::PlanRestoreRequest request;
  const Director::Question<v1::RestorePlan> plan = [&request](SimNode& node, auto reply) {
    node.services().backup().PlanRestore(request, std::move(reply));
  };
  if (disaster_ms_ > 0 && random_.Chance(1, 3)) {
    const auto kept_ms = static_cast<uint64_t>(swarm_.config.object_storage.delete_delay_ms -
                                               original_.points.clock_error_ms());
    request.set_until_ms(disaster_ms_ - static_cast<int64_t>(random_.Below(kept_ms + 1)));
    // The backup may be younger, or erased since.
    Result<v1::RestorePlan> earlier = director_->Ask(NodeId(1), plan);
    const auto point = original_.points.Load(bucket_.objects(), request.until_ms());
    if (earlier.ok() && point && !original_.points.NeedsLostObject(*point)) return earlier;
  }
  request.clear_until_ms();
  return director_->Insist(plan);
}

Status RestoreScene::Restore(const v1::RestorePlan& plan) {
  v1::ApplyRestoreRequest request;
  *request.mutable_plan() = plan;
  request.set_rehearse(kind_ == BucketPlan::Restore::kRehearsal);
  is_disturbed_ = true;
  Disturb(static_cast<int>(random_.Below(8)));
  TRY(director_->Insist<v1::ApplyRestoreResponse>([request](SimNode& node, auto reply) {
    node.services().backup().ApplyRestore(request, std::string(32, 'k'), std::move(reply));
  }));
  const Status restored = director_->Await([this]() -> std::string {
    const auto backup = cluster_->Metadata()->backup;
    if (backup != nullptr && !backup->IsRestoring()) return "";
    std::string why = "the restore does not end";
    for (const NodeId id : cluster_->Up()) {
      why += "; " + cluster_->node(id).services().backup().Report().problem();
    }
    return why;
  });
  is_disturbed_ = false;
  bucket_.Mend();
  director_->RunFor(kSecond);  // for the nodes that are down
  return restored;
}

void RestoreScene::Disturb(int times) {
  if (times == 0) return;
  world_.After(LogUniform(random_, 20 * kMs, 1'500 * kMs), [this, times] {
    if (!is_disturbed_) return;
    Disturb(times - 1);
    const int64_t for_us = LogUniform(random_, 50 * kMs, 900 * kMs);
    const uint64_t way = random_.Below(4);
    if (way == 0) return bucket_.FailSome(random_.Between(10, 100), for_us);
    if (way == 1) return bucket_.SlowDown(100 * kMs, for_us);
    SimNode& node = cluster_->node(OneOf(cluster_->ids(), random_));
    if (!node.IsUp()) return;
    if (const auto backup = node.broker().metadata()->backup; backup && backup->IsRestoring()) {
      original_.context.reached.Count(Rare::kKilledInRestore);
    }
    node.Crash(/*power=*/way == 2);
    world_.After(for_us, [&node] { CHECK(node.Start()); });
  });
}

Status RestoreScene::RunChain(const v1::RestorePlan& plan) {
  size_t whole = 0;
  for (const v1::RestorePlan::Topic& topic : plan.topics()) {
    if (!swarm_.bucket.IsInChain(topic.name())) continue;
    if (std::ranges::none_of(topic.partitions(), &v1::RestorePlan::Partition::may_tear)) ++whole;
  }
  if (whole == 0 || whole < swarm_.bucket.chain.size()) return {};
  const ClientContext& former = original_.context;
  clients_.emplace(ClientContext{world_,
                                 cluster_->client_network(),
                                 former.recorder,
                                 former.judge,
                                 former.reached,
                                 swarm_,
                                 {},
                                 {}});
  return chain_.emplace(*clients_, *cluster_, Random(random_.Next())).RunToEnd(*director_);
}

/// Nobody writes any more, so a second restore would keep every transaction.
Status RestoreScene::AwaitWholeTransactions() {
  return director_->Await(
      [this]() -> std::string {
        const auto plan = director_->Insist<v1::RestorePlan>([](SimNode& node, auto reply) {
          node.services().backup().PlanRestore({}, std::move(reply));
        });
        if (!plan.ok()) return plan.error().message;
        return plan->aborted_transactions() == 0 ? "" : "a second restore would abort transactions";
      },
      2 * kSecond);
}

Status RestoreScene::GoOnAsOwner() {
  const int64_t date_ms = original_.context.NowMs();
  TRY(director_->Await([&]() -> std::string {
    const auto state = director_->Insist<v1::DescribeBackupResponse>(
        [](SimNode& node, auto reply) { node.services().backup().Describe(std::move(reply)); });
    if (!state.ok()) return state.error().message;
    for (const v1::NodeBackup& node : state->nodes()) {
      const v1::Verification& sweep = node.last_sweep();
      if (sweep.began_ms() < date_ms + swarm_.config.object_storage.delete_delay_ms) continue;
      if (state->complete_ms() >= date_ms && sweep.error().empty()) return "";
    }
    return "the new owner does not complete and sweep the backup: " + state->ShortDebugString();
  }));
  v1::VerifyBackupRequest request;
  v1::Verification verified;
  TRY(director_->Await([&] {
    request.set_start(verified.began_ms() == 0);
    const auto answer =
        director_->Ask<v1::Verification>(NodeId(1), [request](auto& node, auto reply) {
          node.services().backup().Verify(request, std::move(reply));
        });
    if (answer.ok()) verified = *answer;
    return verified.ended_ms() == 0 ? "the verification does not end" : "";
  }));
  if (verified.error().empty() && verified.fault_count() == 0) return {};
  return Error{ErrorCode::kDataCorrupt, "the new owner's backup: " + verified.ShortDebugString()};
}

}  // namespace jangada::sim
