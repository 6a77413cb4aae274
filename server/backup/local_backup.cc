#include "server/backup/local_backup.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "base/gather.h"
#include "server/backup/cluster_report.h"
#include "server/backup/maintenance/record_repair.h"
#include "server/backup/maintenance/verifier.h"
#include "server/backup/node_report.h"
#include "server/backup/restore/restore_requests.h"

namespace jangada::server {
namespace {

constexpr const char* kReportMethod = "backup.report";
constexpr int64_t kReportTimeoutUs = 1'200'000;
/// A report of commits may have megabytes.
constexpr int64_t kCommitsTimeoutUs = 3'000'000;
/// During a restore.
constexpr int64_t kShortTickUs = 200'000;

Error StillStarting() { return {ErrorCode::kUnavailable, "this node is still starting"}; }

v1::NodeBackup BareReport(NodeId node, const std::string& problem) {
  v1::NodeBackup report;
  report.set_node(node.value());
  report.set_problem(problem);
  return report;
}

v1::NodeBackup ReportIn(const backup::NodeAnswer& answer) {
  if (!answer.bytes.ok()) return BareReport(answer.node, "it does not answer");
  v1::NodeBackup report;
  return answer.ParseInto(&report) ? report : BareReport(answer.node, "its answer cannot be read");
}

Error ShuttingDown() {
  return {ErrorCode::kShuttingDown, "this node is stopping; ask another one"};
}

}  // namespace

struct LocalBackup::Parts {
  Parts(const backup::Context& its_context, backup::BackupCoordinator::AskNodes ask_nodes)
      : context(its_context), coordinator(context, std::move(ask_nodes), objects, probe) {}

  backup::ReportSources sources() const {
    return {context, discovery, rounds, coordinator, restore, probe};
  }

  const backup::Context context;
  backup::BackupDiscovery discovery{context};
  backup::BucketProbe probe{context};
  backup::BackupRounds rounds{context};
  backup::ObjectRepair objects{context};
  backup::RecordRepair records{context};
  backup::BackupCoordinator coordinator;
  backup::RestoreDriver restore{context};
  backup::Verifier verifier{context, objects, probe};
  int64_t last_complete_ms = 0;  // see NoteTroubles
};

LocalBackup::LocalBackup(NodeParts node)
    : node_(std::move(node)), executor_(node_.replicas.controller_host().shard()) {
  report_.set_node(node_.broker.self().value());
  if (node_.bucket == nullptr) return;
  report_.set_url(node_.bucket->config().url);
  parts_ = std::make_unique<Parts>(
      backup::Context{*node_.bucket, executor_, node_.replicas, node_.broker, node_.transport,
                      node_.metadata, node_.date, node_.workers, node_.is_current,
                      node_.leads_controller, std::bind_front(&LocalBackup::CallNodes, this),
                      node_.foresee_metadata},
      std::bind_front(&LocalBackup::AskNodes, this));
}

LocalBackup::~LocalBackup() = default;

// ---- time ----

void LocalBackup::Start() {
  if (node_.is_disabled || is_stopped_) return;
  is_started_ = true;
  if (parts_ == nullptr) return missing_.Check(*node_.metadata.Get());
  parts_->last_complete_ms = parts_->context.NowMs();
  ArmTimer(0);
}

void LocalBackup::Stop() {
  is_stopped_ = true;
  timer_.Cancel();
  missing_.Stop();
  if (node_.bucket != nullptr) node_.bucket->uploads().Stop();
  for (auto& [id, answer] : std::exchange(operators_, {})) answer();
}

void LocalBackup::OnMetadata(const ClusterMetadata& before, const ClusterMetadata& now) {
  if (!is_started_ || is_stopped_) return;
  const bool has_first_topic = now.backup == nullptr && before.next_group != now.next_group;
  if (before.backup == now.backup && !has_first_topic) return;
  if (parts_ == nullptr) return missing_.Check(now);
  if (before.backup == nullptr || (before.backup->IsRestoring() && !now.backup->IsRestoring())) {
    parts_->last_complete_ms = parts_->context.NowMs();
  }
  round_at_us_ = 0;
  ArmTimer(0);
}

void LocalBackup::ArmTimer(int64_t delay_us) {
  timer_.Start(delay_us, [this] { Tick(); });
}

void LocalBackup::Tick() {
  const int64_t now_us = executor_.NowUs();
  const bool is_round = now_us >= round_at_us_;
  // While the node was paused it acknowledged nothing, and others led its partitions.
  if (is_round && round_at_us_ > 0) parts_->last_complete_ms += (now_us - round_at_us_) / 1000;
  if (is_round) round_at_us_ = now_us + (node_.bucket->config().interval_ms * 1000);
  const std::shared_ptr<const BackupState> backup = node_.bucket->backup();
  const bool is_restoring = backup != nullptr && backup->IsRestoring();
  ArmTimer(is_restoring ? std::min(kShortTickUs, round_at_us_ - now_us) : round_at_us_ - now_us);
  parts_->restore.Poll();
  parts_->coordinator.Poll();
  if (!is_round) return;
  parts_->discovery.Poll();
  parts_->rounds.StartRound();
  parts_->probe.Poll();
  parts_->objects.Poll();
  parts_->records.Poll();
  // A restored log may have transactions before the cluster has a coordinator for them.
  if (node_.is_current() && node_.metadata.Get()->FindTopic(kTransactionsTopic) == nullptr) {
    node_.bucket->SetCommitsWholeBefore(node_.date.AgreedNowMs(executor_).value_or(0));
  }
  MakeReport([this](const v1::NodeBackup& report) {
    // A report has no date while a new leader of the controller writes its first image.
    parts_->last_complete_ms = std::max(parts_->last_complete_ms, report.complete_ms());
    backup::NoteTroubles(parts_->sources(), report, parts_->last_complete_ms);
  });
}

// ---- reports ----

void LocalBackup::MakeReport(Callback<v1::NodeBackup> done) {
  if (parts_ == nullptr) {
    return done(BareReport(node_.broker.self(), "it has no object_storage.url"));
  }
  const std::shared_ptr<const BackupState> backup = node_.bucket->backup();
  auto on_shards = [this,
                    done = std::move(done)](const std::vector<backup::ShardReport>& all) mutable {
    v1::NodeBackup report = backup::ReportOfNode(parts_->sources(), all);
    {
      const std::lock_guard lock(report_mutex_);
      report_ = report;
    }
    done(std::move(report));
  };
  node_.replicas.AskAllShards<backup::ShardReport>(
      [is_restoring = backup != nullptr && backup->IsRestoring()](ShardReplicas& host) {
        return backup::ReportOfShard(host, is_restoring);
      },
      PostedTo<std::vector<backup::ShardReport>>(executor_, std::move(on_shards)));
}

v1::NodeBackup LocalBackup::Report() const {
  const std::lock_guard lock(report_mutex_);
  return report_;
}

void LocalBackup::AskNodes(Callback<std::vector<v1::NodeBackup>> done) {
  CallNodes({kReportMethod, {}},
            [done = std::move(done)](const std::vector<backup::NodeAnswer>& answers) mutable {
              std::vector<v1::NodeBackup> reports;
              std::ranges::transform(answers, std::back_inserter(reports), ReportIn);
              done(std::move(reports));
            });
}

// ---- calls between nodes ----

void LocalBackup::CallNodes(const PeerCall& call, Callback<std::vector<backup::NodeAnswer>> done) {
  const ClusterMetadataPtr metadata = node_.metadata.Get();
  std::vector<NodeId> nodes{node_.broker.self()};
  for (const auto& [id, node] : metadata->nodes) {
    if (id != node_.broker.self() && !node.disk_id.IsZero()) nodes.push_back(id);
  }
  std::ranges::sort(nodes);
  auto replies = Gather<backup::NodeAnswer>(nodes.size(), std::move(done));
  const int64_t timeout_us =
      call.method == backup::kCommitsMethod ? kCommitsTimeoutUs : kReportTimeoutUs;
  for (size_t i = 0; i < nodes.size(); ++i) {
    auto on_answer = [node = nodes[i], reply = PostedTo(executor_, std::move(replies[i]))](
                         Result<Bytes> answer) mutable { reply({node, std::move(answer)}); };
    if (nodes[i] == node_.broker.self()) {
      AnswerPeer(call, std::move(on_answer));
    } else {
      node_.transport.Call(nodes[i], call, timeout_us, std::move(on_answer));
    }
  }
}

bool LocalBackup::IsCall(const PeerCall& call) {
  return call.method == kReportMethod || call.method == backup::kCommitsMethod ||
         call.method == backup::kWatermarkMethod || call.method == backup::kRepairMethod;
}

void LocalBackup::AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply) {
  executor_.Post([this, call, reply = std::move(reply)]() mutable {
    if (call.method == kReportMethod) {
      return MakeReport([reply = std::move(reply)](const v1::NodeBackup& report) mutable {
        reply(Bytes(report.SerializeAsString()));
      });
    }
    if (is_stopped_) return reply(ShuttingDown());
    if (call.method == backup::kWatermarkMethod) {
      return AdvanceWatermark(call.payload, std::move(reply));
    }
    if (parts_ == nullptr) return reply(Bytes());
    if (call.method == backup::kCommitsMethod) return reply(parts_->rounds.commit_report());
    Repair(call.payload);
    reply(Bytes());
  });
}

/// Also without a bucket: the node's logs take part in stamped transactions all the same.
void LocalBackup::AdvanceWatermark(const Bytes& request, Callback<Result<Bytes>> reply) {
  v1::bucket::WatermarkRequest asked;
  if (!asked.ParseFromArray(request.data(), static_cast<int>(request.size()))) {
    return reply(
        Error{ErrorCode::kInvalidArgument, "another node sent a message that can't be read"});
  }
  if (node_.bucket != nullptr) node_.bucket->SetCommitsWholeBefore(asked.whole_before_ms());
  // This node's own clock may be wrong, and would make the watermark's dates look like the future.
  const bucket::AdvanceWatermark command{backup::ReadWatermark(asked.watermark()), asked.date_ms()};
  node_.replicas.AskAllShards<v1::bucket::WatermarkAnswer>(
      [command](ShardReplicas& host) { return backup::AdvanceLedLogs(host, command); },
      [reply = std::move(reply)](const std::vector<v1::bucket::WatermarkAnswer>& shards) mutable {
        backup::CommitWatermark watermark;
        v1::bucket::WatermarkAnswer all;
        for (const v1::bucket::WatermarkAnswer& shard : shards) {
          watermark.Merge(backup::ReadWatermark(shard.watermark()));
          all.mutable_newest_commits()->MergeFrom(shard.newest_commits());
        }
        backup::WriteWatermark(watermark, all.mutable_watermark());
        reply(Bytes(all.SerializeAsString()));
      });
}

void LocalBackup::Repair(const Bytes& request) {
  v1::bucket::RepairRequest asked;
  if (!asked.ParseFromArray(request.data(), static_cast<int>(request.size()))) return;
  if (asked.tails()) parts_->rounds.RepeatAllNotes();
  if (asked.images()) parts_->coordinator.WriteImageAgain();
  backup::RepairChunks(parts_->context, asked);
}

// ---- operators ----

void LocalBackup::Describe(Callback<Result<v1::DescribeBackupResponse>> done) {
  executor_.Post([this, done = std::move(done)]() mutable {
    if (is_stopped_) return done(ShuttingDown());
    auto describe = [this, done = std::move(done)](std::vector<v1::NodeBackup> nodes) mutable {
      done(backup::DescribeCluster(*node_.metadata.Get(), std::move(nodes),
                                   parts_ != nullptr && parts_->rounds.is_deposed(),
                                   node_.date.NowMs(executor_)));
    };
    if (parts_ == nullptr && node_.metadata.Get()->backup == nullptr) return describe({});
    AskNodes(std::move(describe));
  });
}

template <class T>
void LocalBackup::Serve(Callback<Result<T>> done, Callback<Callback<Result<T>>> serve) {
  executor_.Post([this, done = std::move(done), serve = std::move(serve)]() mutable {
    if (is_stopped_) return done(ShuttingDown());
    if (parts_ == nullptr) {
      return done(Error{ErrorCode::kFailedPrecondition,
                        "this node has no bucket; set object_storage.url on all nodes"});
    }
    // PlanRestore decides that itself.
    if (!is_started_ && !std::is_same_v<T, v1::RestorePlan>) return done(StillStarting());
    const auto answer = std::make_shared<Callback<Result<T>>>(std::move(done));
    const uint64_t id = ++last_operator_;
    operators_.emplace(id, [answer] { (*answer)(ShuttingDown()); });
    serve([this, id, answer](Result<T> outcome) {
      if (operators_.erase(id) == 0) return;
      // The client would take the bucket's refusal for one of this node.
      if (!outcome.ok() && outcome.error().code == ErrorCode::kPermissionDenied) {
        outcome = Error{ErrorCode::kFailedPrecondition, outcome.error().message};
      }
      (*answer)(std::move(outcome));
    });
  });
}

void LocalBackup::PlanRestore(v1::PlanRestoreRequest request,
                              Callback<Result<v1::RestorePlan>> done) {
  Serve<v1::RestorePlan>(std::move(done), [this, request = std::move(request)](auto answer) {
    // A node that has restarted without a majority never finishes starting, and `jangada recover`
    // asks it what its backup holds. With the backup's id, that needs no current metadata.
    if (!is_started_ && request.backup_id().empty()) return answer(StillStarting());
    backup::PlanRestore(parts_->context, request, std::move(answer));
  });
}

void LocalBackup::ApplyRestore(v1::ApplyRestoreRequest request, std::string token_key,
                               Callback<Result<v1::ApplyRestoreResponse>> done) {
  Serve<v1::ApplyRestoreResponse>(std::move(done), [this, request = std::move(request),
                                                    token_key = std::move(token_key)](auto answer) {
    backup::ApplyRestore(parts_->context, parts_->probe, request, token_key,
                         [answer = std::move(answer)](const Status& applied) mutable {
                           if (!applied.ok()) return answer(applied.error());
                           answer(v1::ApplyRestoreResponse());
                         });
  });
}

void LocalBackup::TakeOver(v1::TakeOverBackupRequest request,
                           Callback<Result<v1::TakeOverBackupResponse>> done) {
  Serve<v1::TakeOverBackupResponse>(
      std::move(done), [this, request = std::move(request)](auto answer) {
        backup::TakeOver(parts_->context, parts_->probe, request,
                         [answer = std::move(answer)](const Result<uint32_t>& generation) mutable {
                           if (!generation.ok()) return answer(generation.error());
                           v1::TakeOverBackupResponse response;
                           response.set_generation(*generation);
                           answer(std::move(response));
                         });
      });
}

void LocalBackup::Erase(Callback<Result<v1::EraseBackupResponse>> done) {
  Serve<v1::EraseBackupResponse>(std::move(done), [this](auto answer) {
    const std::shared_ptr<const BackupState> backup = node_.bucket->backup();
    if (backup != nullptr && (backup->is_read_only || parts_->rounds.is_deposed())) {
      return answer(Error{ErrorCode::kFailedPrecondition,
                          "this cluster does not own its backup; erase at the cluster that does"});
    }
    const std::optional<int64_t> now_ms =
        parts_->context.date.AgreedNowMs(parts_->context.executor);
    if (!now_ms) {
      return answer(Error{ErrorCode::kUnavailable,
                          "this node has not compared its clock with most others yet; try again"});
    }
    v1::EraseBackupResponse response;
    response.set_erase_ms(*now_ms);
    parts_->context.Submit(
        {.kind = BackupChange::Kind::kErase, .state = {.erase_ms = response.erase_ms()}},
        [response, answer = std::move(answer)](const Status& ordered) mutable {
          ordered.ok() ? answer(response) : answer(ordered.error());
        });
  });
}

void LocalBackup::Verify(v1::VerifyBackupRequest request, Callback<Result<v1::Verification>> done) {
  Serve<v1::Verification>(std::move(done), [this, request = std::move(request)](auto answer) {
    answer(parts_->verifier.Verify(request));
  });
}

}  // namespace jangada::server
