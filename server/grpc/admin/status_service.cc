// The service ClusterStatus: gathers the reports of all nodes at their gRPC ports and has them
// diagnosed. That is another way than the peer port, so it tells a node that is cut off from one
// that is gone.
#include <atomic>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "base/latch.h"
#include "jangada/v1/status.grpc.pb.h"
#include "server/broker/broker.h"
#include "server/broker/limits.h"
#include "server/broker/mirror_broker.h"
#include "server/broker/queue_broker.h"
#include "server/broker/transaction_broker.h"
#include "server/diagnosis/diagnose.h"
#include "server/grpc/admin/listener_checks.h"
#include "server/grpc/admin/unmatched_rules.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/timer.h"
#include "server/grpc/forwarding/peers.h"
#include "server/grpc/log/quota_pacer.h"
#include "server/grpc/services.h"
#include "server/net/grpc_channel.h"
#include "server/net/grpc_tls.h"
#include "server/reports/compaction_report.h"
#include "server/reports/mirror_report.h"
#include "server/reports/node_reporter.h"
#include "server/reports/queue_report.h"
#include "server/reports/quota_report.h"
#include "server/reports/transaction_report.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kProbeUs = 1'000'000;
/// A report goes without its transactions and cleanings, or without its traffic, where a shard
/// takes longer.
constexpr int64_t kShardsUs = 400'000;
static_assert(2 * kShardsUs < kProbeUs, "a report comes in time, whatever the shards do");
constexpr int32_t kMaxUtcOffsetMinutes = 24 * 60;

using Stub = v1::ClusterStatus::Stub;

/// One call of GetStatus. Each answer is written to a place of its own, so there is no lock.
struct Inquiry {
  struct Call {
    NodeId node;
    std::shared_ptr<Stub> stub;
    grpc::ClientContext context;
    v1::NodeReport report;
  };
  v1::GetNodeReportRequest request;
  std::list<Call> calls;
  diagnosis::Evidence evidence;
};

/// What takes the shards' answer: `use` gets it unless it takes kShardsUs; `done` runs in either
/// case. Neither runs on a shard.
template <class Answer>
Callback<Answer> IfInTime(Callback<Answer> use, Callback<> done) {
  struct Race {
    std::atomic<bool> decided = false;
    Callback<> done;
  };
  const auto race = std::make_shared<Race>();
  race->done = std::move(done);
  RunAfter(kShardsUs, [race] {
    if (!race->decided.exchange(true)) std::exchange(race->done, nullptr)();
  });
  return [race, use = std::move(use)](Answer answer) mutable {
    if (race->decided.exchange(true)) return;
    RunAfter(0, [race, use = std::move(use), answer = std::move(answer)]() mutable {
      use(std::move(answer));
      std::exchange(race->done, nullptr)();
    });
  };
}

void HideFrom(const Admission& admission, diagnosis::Evidence& evidence) {
  const auto* const rpc = v1::GetNodeReportRequest::descriptor();
  admission.Hide(rpc, &evidence.view);
  for (auto& [node, probe] : evidence.probes) {
    if (probe.report) admission.Hide(rpc, &*probe.report);
  }
}

void Record(const grpc::Status& status, Inquiry::Call& call, diagnosis::Probe& probe) {
  if (DetailFrom(status)) {
    probe.reach = v1::REACH_ANSWERED;  // by a node that wants a certificate
  } else if (!status.ok()) {
    probe.reach = diagnosis::ReachOfFailure(status.error_message());
    probe.was_cut_short =
        probe.reach == v1::REACH_SILENT && status.error_code() == grpc::StatusCode::UNAVAILABLE;
  } else if (call.report.node_id() != call.node.value()) {
    probe.reach = v1::REACH_REFUSED;  // another node has that address
  } else {
    probe.reach = v1::REACH_ANSWERED;
    probe.report = std::move(call.report);
  }
}

void WriteLagCoverage(const WatchedGroups& groups, const ClusterMetadata& metadata,
                      v1::NodeReport::LagCoverage* coverage) {
  if (const auto topic = metadata.FindTopic(kGroupsTopic)) {
    coverage->set_partitions(static_cast<int32_t>(topic->partitions.size()));
  }
  for (const int32_t partition : groups.measured_partitions) coverage->add_measured(partition);
  coverage->set_more_groups(groups.more_groups);
}

class StatusService {
 public:
  StatusService(ServiceContext& shared, std::function<WatchedGroups()> groups)
      : broker_(shared.broker),
        tls_(shared.options.tls),
        throttle_(shared.options.throttle),
        reporter_(*shared.options.reporter),
        groups_(std::move(groups)),
        listener_checks_(shared.options.certificate, tls_),
        unmatched_rules_(shared.options.security) {}

  void ServeGetNodeReport(UnaryCall* call, const v1::GetNodeReportRequest* request,
                          v1::NodeReport* response) {
    FillReport(*request, response, [call] { call->Answer(); });
  }

  void ServeGetStatus(UnaryCall* call, const v1::GetStatusRequest* request,
                      v1::GetStatusResponse* response) {
    const int32_t offset = request->utc_offset_minutes();
    if (offset < -kMaxUtcOffsetMinutes || offset > kMaxUtcOffsetMinutes) {
      return call->Fail(
          {ErrorCode::kInvalidArgument,
           "utc_offset_minutes must be between -1440 and 1440; leave it out for UTC."});
    }
    const std::shared_ptr<Inquiry> inquiry = Prepare(*request);
    unmatched_rules_.AddTo(inquiry->evidence, *broker_.metadata());
    const auto diagnose = [this, call, inquiry, response] {
      HideFrom(call->admission(), inquiry->evidence);
      *response = diagnosis::Diagnose(inquiry->evidence);
      if (!inquiry->request.with_groups()) response->clear_groups();
      call->Answer();
    };
    // This node's own report comes last: its ages are then those of the answer's time.
    AskOthers(inquiry, DeadlineOf(call->context(), kProbeUs), [this, inquiry, diagnose] {
      inquiry->evidence.now_ms = broker_.DateMs();
      FillReport(inquiry->request, &inquiry->evidence.view,
                 [this, inquiry, diagnose] { listener_checks_.Run(inquiry->evidence, diagnose); });
    });
  }

 private:
  struct Connection {
    Endpoint address;
    bool with_tls = false;
    std::shared_ptr<Stub> stub;
  };

  void FillReport(const v1::GetNodeReportRequest& request, v1::NodeReport* report,
                  Callback<> done) {
    *report = reporter_.Report();
    if (throttle_ != nullptr) AddThrottled(throttle_->Stats(QuotaNowUs()), *report);
    const WatchedGroups groups = groups_();
    report->mutable_group_stalls()->Add(groups.stalls.begin(), groups.stalls.end());
    for (const GroupLagStats& stats : groups.lags) {
      // A group with offsets outside the log is a cause, whether groups were asked for or not.
      if (!request.with_groups() && stats.missed_records + stats.beyond_end_records == 0) continue;
      v1::GroupLag& group = *report->add_groups();
      group.set_group(stats.group);
      group.set_lag_records(stats.records);
      group.set_lag_ms(stats.ms);
      group.set_complete(stats.complete);
      group.set_missed_records(stats.missed_records);
      group.set_beyond_end_records(stats.beyond_end_records);
    }
    if (request.with_groups()) {
      WriteLagCoverage(groups, *broker_.metadata(), report->mutable_lag_coverage());
    }
    AddTopicsAwaitingCompaction(*broker_.metadata(), *report);
    for (const MirrorProcess& process : broker_.mirrors().processes().ListRunning(broker_.DateMs()))
      WriteMirrorProcess(process, report->add_mirror_processes());
    if (report->has_thread_hung_for_ms()) return done();
    const bool with_traffic = request.with_traffic();
    AddWhatShardsLead(report, [this, with_traffic, report, done = std::move(done)]() mutable {
      with_traffic ? AddTraffic(report, std::move(done)) : done();
    });
  }

  void AddWhatShardsLead(v1::NodeReport* report, Callback<> done) {
    struct Led {
      std::vector<TransactionDescription> transactions;
      std::vector<PartitionView> compacted;
      std::vector<QueueBacklog> queues;
      std::vector<MirrorView> mirrors;
    };
    const auto add = [report, now_ms = broker_.DateMs(), metadata = broker_.metadata()](Led all) {
      AddTimeoutStreaks(all.transactions, *report);
      AddLongTransactions(std::move(all.transactions), *report);
      AddTroubledCleanings(all.compacted, now_ms, *report);
      AddTroubledQueues(all.queues, *report);
      AddMirrors(SumMirrors(all.mirrors, *metadata), *report);
    };
    const auto led = std::make_shared<Led>();
    const auto latch = std::make_shared<Latch>(
        4,
        [led, answer = IfInTime<Led>(add, std::move(done))]() mutable { answer(std::move(*led)); });
    broker_.queues().SurveyHere({}, [led, latch](QueueSurvey survey) {
      led->queues = std::move(survey.backlogs);
      latch->Done();
    });
    broker_.mirrors().DescribeHere([led, latch](std::vector<MirrorView> views) {
      led->mirrors = std::move(views);
      latch->Done();
    });
    DescribeCompactedPartitions(broker_, [led, latch](std::vector<PartitionView> views) {
      led->compacted = std::move(views);
      latch->Done();
    });
    if (broker_.metadata()->FindTopic(kTransactionsTopic) == nullptr) return latch->Done();
    broker_.transactions().List(
        {.max_participants = kReportedParticipants, .include_timed_out = true},
        [led, latch](Result<std::vector<TransactionDescription>> open) {
          if (open.ok()) led->transactions = *std::move(open);
          latch->Done();
        });
  }

  void AddTraffic(v1::NodeReport* report, Callback<> done) {
    const auto add = [report](NodeSampler::Traffic traffic) {
      report->mutable_traffic()->set_produced_records(traffic.produced_records);
      report->mutable_traffic()->set_produced_bytes(traffic.produced_bytes);
      report->mutable_traffic()->set_fetched_bytes(traffic.fetched_bytes);
    };
    reporter_.sampler().CountTraffic(IfInTime<NodeSampler::Traffic>(add, std::move(done)));
  }

  std::shared_ptr<Inquiry> Prepare(const v1::GetStatusRequest& request) {
    auto inquiry = std::make_shared<Inquiry>();
    inquiry->request.set_with_groups(request.with_groups());
    inquiry->request.set_with_traffic(request.with_traffic());
    diagnosis::Evidence& evidence = inquiry->evidence;
    if (request.has_utc_offset_minutes()) {
      evidence.utc_offset_minutes = request.utc_offset_minutes();
    }
    const auto add_probe = [&](NodeId id) {
      diagnosis::Probe& probe = evidence.probes[id.value()];
      const auto told = request.caller_reach().find(id.value());
      if (told == request.caller_reach().end() || !v1::Reach_IsValid(told->second)) return;
      probe.caller_reach = told->second;
    };
    for (const auto& [id, peer] : reporter_.sampler().Take().peers) add_probe(id);
    const ClusterMetadataPtr metadata = broker_.metadata();
    const std::lock_guard lock(mutex_);
    std::erase_if(connections_,
                  [&metadata](const auto& one) { return !metadata->nodes.contains(one.first); });
    for (const auto& [id, node] : metadata->nodes) {
      if (id == broker_.self() || node.grpc.port == 0) continue;
      Connection& connection = connections_[id];
      const bool with_tls = DialsWithTls(tls_, id);
      if (connection.stub == nullptr || connection.address != node.grpc ||
          connection.with_tls != with_tls) {
        connection = {node.grpc, with_tls,
                      std::make_shared<Stub>(OpenChannel(node.grpc.ToString(),
                                                         NodeCredentials(tls_, with_tls),
                                                         ChannelSettings(kMaxGrpcMessageBytes)))};
      }
      Inquiry::Call& call = inquiry->calls.emplace_back();
      call.node = id;
      call.stub = connection.stub;
      add_probe(id);
    }
    return inquiry;
  }

  void AskOthers(const std::shared_ptr<Inquiry>& inquiry, TimePoint deadline, Callback<> done) {
    const auto latch =
        std::make_shared<Latch>(static_cast<int>(inquiry->calls.size()) + 1, std::move(done));
    for (Inquiry::Call& call : inquiry->calls) {
      call.context.set_deadline(ToGrpc(deadline));
      call.stub->async()->GetNodeReport(&call.context, &inquiry->request, &call.report,
                                        [this, inquiry, latch, &call](const grpc::Status& status) {
                                          diagnosis::Probe& probe =
                                              inquiry->evidence.probes.at(call.node.value());
                                          Record(status, call, probe);
                                          if (probe.reach != v1::REACH_ANSWERED)
                                            Disconnect(call.node);
                                          latch->Done();
                                        });
    }
    latch->Done();
  }

  /// A channel that has failed repeats its last error for a while: the next inquiry dials anew.
  void Disconnect(NodeId node) {
    const std::lock_guard lock(mutex_);
    connections_.erase(node);
  }

  Broker& broker_;
  const GrpcTls* const tls_;
  const quotas::Throttle* const throttle_;
  NodeReporter& reporter_;
  const std::function<WatchedGroups()> groups_;

  std::mutex mutex_;
  std::map<NodeId, Connection> connections_;  // under mutex_
  ListenerChecks listener_checks_;
  UnmatchedRules unmatched_rules_;
};

}  // namespace

void AddStatusService(Router& router, ServiceContext& shared,
                      std::function<WatchedGroups()> groups) {
  const auto service = std::make_shared<StatusService>(shared, std::move(groups));
  router.AddService<v1::ClusterStatus>();
  router.AddUnary(service, &StatusService::ServeGetStatus);
  router.AddUnary(service, &StatusService::ServeGetNodeReport);
}

}  // namespace jangada::server::grpc_api
