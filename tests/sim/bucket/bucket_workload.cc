#include "tests/sim/bucket/bucket_workload.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/log.h"
#include "server/backup/backup_admin.h"
#include "server/backup/restore/restore_plan.h"
#include "tests/sim/bucket/archive_reader.h"
#include "tests/sim/bucket/chain.h"
#include "tests/sim/bucket/director.h"
#include "tests/sim/bucket/lost_objects.h"
#include "tests/sim/bucket/point_watch.h"
#include "tests/sim/bucket/restore_scene.h"

namespace jangada::sim {

class BucketWorkload::Impl {
 public:
  Impl(ClientContext& context, Cluster& cluster, Nemesis& nemesis,
       const history::TransactionChecker& transactions)
      : context_(context),
        cluster_(cluster),
        nemesis_(nemesis),
        points_(context, model_, lost_, {&transactions, &chain_watch_.checker()}) {
    bucket_.SetWriteHook(std::bind_front(&Impl::OnWrite, this));
    chain_.ReportTo(&chain_watch_);
  }

  void Start();
  void Settle();
  void End();

 private:
  template <class T>
  void AskAnyNode(
      Director::Question<T> question, std::function<void(Result<T>)> done = [](auto) {}) {
    context_.client_network.AskNode<T>(OneOf(cluster_.ids(), random_), 5 * kSecond,
                                       std::move(question), std::move(done));
  }
  /// Unless the faults are over by then.
  void Sometime(int64_t within_us, std::function<void()> task);
  void SetTiering(const std::string& topic, bool tiers);
  void Operate();
  void UploadAgain();
  void WriteToChurn();
  void LoseObjects();

  void OnWrite(int client, const std::string& key, const Bytes* contents);
  void Sample();
  void Look();
  void JudgeMoment(int64_t until_ms);

  bool Passes(const char* rule, const Status& status);
  std::string WhyBehind(int64_t date_ms);
  Status Erase();
  Status AwaitSweep(int64_t date_ms);

  ClientContext& context_;
  Cluster& cluster_;
  Nemesis& nemesis_;
  SimBucket& bucket_ = cluster_.bucket();
  const BucketPlan& plan_ = context_.swarm.bucket;
  Random random_ = context_.world.Stream(0x6261636b7570);
  Routes routes_{context_, Random(random_.Next())};
  Director director_{cluster_, Random(random_.Next())};
  BackupModel model_{context_, cluster_, nemesis_};
  LostObjects lost_{bucket_, context_.reached, Random(random_.Next())};
  TransactionWatch chain_watch_{context_, cluster_.checker()};
  Chain chain_{context_, cluster_, Random(random_.Next())};
  PointWatch points_;
  ArchiveReader reader_{context_, model_, Random(random_.Next())};
  RestoreScene scene_{{context_, cluster_, nemesis_, model_, points_, lost_},
                      Random(random_.Next())};
  int orders_under_way_ = 0;
  bool is_watching_ = true;
};

void BucketWorkload::Impl::Start() {
  for (const TopicPlan& topic : plan_.tiered) {
    Sometime(kSecond, [this, name = topic.name] { SetTiering(name, true); });
  }
  reader_.Start();
  Operate();
  if (!context_.swarm.transactions.IsOn()) WriteToChurn();  // else transactions do
  if (!plan_.chain.empty()) chain_.Start();
  if (plan_.loses_objects) LoseObjects();
  Sample();
  Look();
}

void BucketWorkload::Impl::Settle() {
  bucket_.Mend();
  model_.SetChunkHook({});
  chain_.Finish();
}

// ---- the operator ----

void BucketWorkload::Impl::Sometime(int64_t within_us, std::function<void()> task) {
  context_.world.After(static_cast<int64_t>(random_.Below(static_cast<uint64_t>(within_us))),
                       [this, task = std::move(task)] {
                         if (!nemesis_.IsOver()) task();
                       });
}

void BucketWorkload::Impl::SetTiering(const std::string& topic, bool tiers) {
  AskAnyNode<Unit>(
      [topic, tiers](SimNode& node, Callback<Result<Unit>> reply) {
        node.broker().AlterTopicConfigs(
            topic, {{"remote.storage.enable", tiers ? "true" : "false"}}, AsUnit(std::move(reply)));
      },
      [this, topic, tiers](const Result<Unit>& done) {
        if (done.ok() && tiers) return;
        Sometime(tiers ? kSecond : 4 * kSecond, [this, topic] { SetTiering(topic, true); });
      });
}

void BucketWorkload::Impl::Operate() {
  Sometime(12 * kSecond, [this] {
    Operate();
    const uint64_t deed = random_.Below(3);
    if (deed == 0 && !plan_.tiered.empty()) SetTiering(OneOf(plan_.tiered, random_).name, false);
    if (deed == 1 && plan_.erases) {
      AskAnyNode<v1::EraseBackupResponse>(
          [](SimNode& node, auto reply) { node.services().backup().Erase(std::move(reply)); });
    }
    if (deed == 2 && plan_.uploads_again) UploadAgain();
  });
}

/// After an order that has failed halfway nobody owns the backup, so it is repeated.
void BucketWorkload::Impl::UploadAgain() {
  v1::TakeOverBackupRequest request;
  request.set_upload_again(true);
  ++orders_under_way_;
  AskAnyNode<v1::TakeOverBackupResponse>(
      [request](SimNode& node, auto reply) {
        node.services().backup().TakeOver(request, std::move(reply));
      },
      [this](const Result<v1::TakeOverBackupResponse>& taken) {
        context_.reached.Count(Rare::kUploadedAgain, taken.ok() ? 1 : 0);
        context_.world.After(kSecond, [this, is_done = taken.ok()] {
          --orders_under_way_;
          if (!is_done) UploadAgain();
        });
      });
}

/// So that topics have chunks when they go to the trash, come back, or are purged.
void BucketWorkload::Impl::WriteToChurn() {
  Sometime(200 * kMs, [this] {
    WriteToChurn();
    const server::TopicPartition where{kChurnPrefix + std::to_string(random_.Below(3)), 0};
    if (model_.metadata().FindTopic(where.topic) == nullptr) return;
    storage::BatchBuilder builder;
    builder.Add({.timestamp_ms = context_.NowMs(), .value = "churn"});
    routes_.Ask<server::ProduceResult>(
        Target::Leader(where),
        [where, batch = Bytes(builder.Build().value())](server::Broker& broker, auto reply) {
          broker.Produce({.where = where, .batch = batch}, std::move(reply));
        },
        [](const auto&) {});
  });
}

void BucketWorkload::Impl::LoseObjects() {
  Sometime(12 * kSecond, [this] {
    LoseObjects();
    const auto backup = model_.metadata().backup;
    if (backup == nullptr) return;
    const uint64_t kind = random_.Below(4);
    if (kind == 0) return lost_.LoseTail(backup->id, backup->generation);
    if (kind == 1) return lost_.LoseSpareObject(backup->id, backup->generation);
    model_.SetChunkHook([this, is_done = false](const std::string& key) mutable {
      if (!std::exchange(is_done, true)) lost_.LoseChunk(key);
    });
  });
}

// ---- watching ----

void BucketWorkload::Impl::OnWrite(int client, const std::string& key, const Bytes* contents) {
  log::Debug("client {} {} {}", client, contents != nullptr ? "puts" : "deletes", key);
  scene_.OnWrite(client, key);
  if (client > RestoreScene::kFirstNewClient) return;
  if (contents == nullptr) return model_.OnDeleting(key);
  const auto former = bucket_.objects().find(key);
  points_.OnPut(key, *contents, former == bucket_.objects().end() ? nullptr : &former->second);
}

void BucketWorkload::Impl::Sample() {
  if (!is_watching_) return;
  model_.Sample();
  context_.world.After(50 * kMs, [this] { Sample(); });
}

void BucketWorkload::Impl::Look() {
  if (!is_watching_) return;
  const int64_t kept_ms = context_.swarm.config.object_storage.delete_delay_ms;
  JudgeMoment(INT64_MAX);
  // Often the oldest moment that is kept.
  const auto age_ms = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(2 * kept_ms)));
  JudgeMoment(context_.NowMs() - std::min(age_ms, kept_ms - points_.clock_error_ms()));
  const uint64_t within_us = nemesis_.IsOver() ? 4 * kSecond : kSecond;
  context_.world.After(static_cast<int64_t>(random_.Below(within_us)), [this] { Look(); });
}

void BucketWorkload::Impl::JudgeMoment(int64_t until_ms) {
  const auto backup = model_.metadata().backup;
  // An erasure takes the earlier moments, up to when it is carried out.
  if (backup == nullptr || (until_ms != INT64_MAX && backup->erase_ms > 0)) return;
  const std::optional<PointWatch::Point> point = points_.Load(bucket_.objects(), until_ms);
  if (!point || points_.NeedsLostObject(*point)) return;
  points_.Judge(bucket_.objects(), *point,
                server::backup::PlanOf(*point, point->image, plan_.tuning));
  if (until_ms == INT64_MAX && !nemesis_.IsOver()) scene_.OfferDisaster();
}

// ---- the end ----

bool BucketWorkload::Impl::Passes(const char* rule, const Status& status) {
  if (!status.ok()) context_.judge.Fail(rule, status.error().message);
  return !context_.world.stopped();
}

void BucketWorkload::Impl::End() {
  if (context_.world.stopped()) return;
  reader_.Finish();
  if (plan_.is_slow_at_end) {
    bucket_.SlowDown(200 * kMs, Director::kPatienceUs);
    reader_.ReadImpatiently(50 * kMs);
    const auto waits = [this] { return reader_.is_waiting() ? "it never gets its records" : ""; };
    if (!Passes("remote-read-starves", director_.Await(waits))) return;
    bucket_.Mend();
  }
  const int64_t date_ms = context_.NowMs();
  if (!Passes("backup-behind", director_.Await([&] { return WhyBehind(date_ms); }))) return;
  if (plan_.erases && !Passes("erasure", Erase())) return;
  if (!Passes("garbage-stays", AwaitSweep(date_ms))) return;
  JudgeMoment(INT64_MAX);
  is_watching_ = false;
  if (!context_.world.stopped()) Passes("restore", scene_.Play());
}

std::string BucketWorkload::Impl::WhyBehind(int64_t date_ms) {
  const server::ClusterMetadata& metadata = model_.metadata();
  const std::optional<PointWatch::Point> point = points_.Load(bucket_.objects(), INT64_MAX);
  if (!point || point->query.generation != metadata.backup->generation) return "it has no image";
  if (orders_under_way_ > 0) return "it cannot be taken over";
  if (point->positions_ms < date_ms) return "it is not complete";
  if (!point->transactions.pending_ms.empty()) return "the watermark does not pass its commits";

  if (points_.NeedsLostObject(*point)) return "it needs a chunk or a tail that is lost";
  if (point->image_copies < 2) return "a copy of its image is lost";
  std::string why = lost_.WhyOwnerIsLost(metadata.backup->id, metadata.backup->generation);
  if (!why.empty()) return why;
  std::map<BackupModel::Position, int64_t> positions;
  for (const auto& [shard, groups] : point->offsets) {
    positions.merge(PointWatch::PositionsIn(groups));
  }
  if (positions != model_.Positions()) return "it has other offsets than the groups";
  for (const GroupId group : metadata.StoredGroups()) {
    if (metadata.FindTopicOfGroup(group)->kind != server::TopicKind::kRecords) continue;
    const PartitionModel& model = model_.Of(group);
    const std::string name = "group " + std::to_string(group.value());
    const auto found = point->partitions.find(group);
    if (found == point->partitions.end()) return "its image lacks " + name;
    const server::PartitionBackup& held = *found->second.backup;
    if (found->second.complete_ms < date_ms || held.end_offset != model.log.end() ||
        model.chunks.index().end_offset != model.log.end()) {
      return name + " ends at " + std::to_string(model.log.end()) + ", its backup at " +
             std::to_string(held.end_offset) + " and its chunks at " +
             std::to_string(model.chunks.index().end_offset);
    }
  }
  return "";
}

Status BucketWorkload::Impl::Erase() {
  std::map<GroupId, int64_t> starts;
  for (const GroupId group : model_.metadata().StoredGroups()) {
    const int64_t start = cluster_.checker().log_start(group);
    if (start > 0) starts[group] = start;
  }
  director_.RunFor(kSecond);  // until their leaders have applied the trims
  TRY_ASSIGN(const v1::EraseBackupResponse order,
             director_.Insist<v1::EraseBackupResponse>([](SimNode& node, auto reply) {
               node.services().backup().Erase(std::move(reply));
             }));
  TRY(director_.Await([&] {
    return model_.metadata().backup->erased_ms < order.erase_ms() ? "it is not carried out" : "";
  }));
  context_.reached.Count(Rare::kBackupErased);
  for (const auto& [group, start] : starts) {
    if (model_.metadata().FindGroup(group) == nullptr) continue;
    for (const auto& [key, first_offset] : model_.Of(group).first_offsets) {
      if (first_offset >= start || !bucket_.objects().contains(key)) continue;
      return Error{ErrorCode::kInternal, key + " still holds offset " +
                                             std::to_string(first_offset) + " of group " +
                                             std::to_string(group.value())};
    }
  }
  return {};
}

/// Of the objects from before that date only those stay that the indexes name, the owners' objects
/// and the copies of the newest image.
Status BucketWorkload::Impl::AwaitSweep(int64_t date_ms) {
  const std::set<std::string> named = model_.AllNamed();
  const server::BackupState& backup = *model_.metadata().backup;
  const Objects& objects = bucket_.objects();
  const std::string image =
      objects.lower_bound(server::bucket::ImagesFolder(backup.id, backup.generation))->first;
  const std::string copies = image.substr(0, image.find('-', image.rfind('/')));  // up to its date
  std::vector<std::string> garbage;
  for (const auto& [key, contents] : objects) {
    const auto chunk = server::bucket::ParseChunkKey(key);
    const auto dated = server::bucket::DatedKey::Parse(key);
    const bool is_old = chunk ? chunk->id.date_ms < date_ms : dated && dated->date_ms < date_ms;
    if (is_old && !named.contains(key) && !key.starts_with(copies)) garbage.push_back(key);
  }
  return director_.Await([&] {
    std::erase_if(garbage, [&objects](const std::string& key) { return !objects.contains(key); });
    return garbage.empty() ? "" : "no restore needs " + garbage.front();
  });
}

// ---- BucketWorkload ----

BucketWorkload::BucketWorkload(ClientContext& context, Cluster& cluster, Nemesis& nemesis,
                               const history::TransactionChecker& transactions) {
  if (context.swarm.bucket.is_on)
    impl_ = std::make_unique<Impl>(context, cluster, nemesis, transactions);
}

BucketWorkload::~BucketWorkload() = default;

void BucketWorkload::Start() {
  if (impl_) impl_->Start();
}

void BucketWorkload::Settle() {
  if (impl_) impl_->Settle();
}

void BucketWorkload::End() {
  if (impl_) impl_->End();
}

}  // namespace jangada::sim
