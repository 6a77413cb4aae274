// The service Mirror: what `jangada mirror` asks of the cluster that holds the copies.
#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/cut_text.h"
#include "base/gather.h"
#include "base/invalid.h"
#include "base/latch.h"
#include "base/random.h"
#include "jangada/v1/mirror.grpc.pb.h"
#include "server/broker/mirror_broker.h"
#include "server/broker/partition_share.h"
#include "server/cluster/mirror_steps.h"
#include "server/cluster/topic_config.h"
#include "server/diagnosis/mirror_processes.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/forwarding/mirror_leaders.h"
#include "server/grpc/log/produce_admission.h"
#include "server/grpc/mirror/import_arguments.h"
#include "server/grpc/services.h"
#include "server/reports/mirror_report.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int kMostImportedPartitions = 10'000;
constexpr size_t kMostClusterIdBytes = 255;
/// Clients compare leader epochs across a change of address, so ours must be the greater ones.
constexpr uint64_t kTermsAboveSource = 100'000;
constexpr int32_t kGreatestSourceEpoch = 1 << 30;
/// The source, the partitions and the settings take one step each.
constexpr int kMostFollowSteps = 4;

// ---- Follow ----

Result<MirrorChange> FollowFrom(const v1::FollowRequest& request) {
  TRY(CheckTopicName(request.topic()));
  const std::optional<Uuid> source_topic =
      request.source_topic_id().empty() ? Uuid() : Uuid::Parse(request.source_topic_id());
  if (!source_topic || request.source_cluster_id().empty() ||
      request.source_cluster_id().size() > kMostClusterIdBytes) {
    return Invalid("source_cluster_id has 1 to 255 bytes, and source_topic_id is a UUID or empty.");
  }
  if (request.partitions() < 1 || request.partitions() > kMaxPartitionsOfTopic) {
    return Invalid("The source has " + std::to_string(request.partitions()) +
                   " partitions, and a topic has from 1 to " +
                   std::to_string(kMaxPartitionsOfTopic) + ".");
  }
  if (request.replication_factor() < 0 || request.source_leader_epoch() > kGreatestSourceEpoch) {
    return Invalid("replication_factor is 0 or more, and source_leader_epoch at most 2^30.");
  }
  std::random_device entropy;
  Random random(uint64_t{entropy()} << 32 | entropy());
  return MirrorChange{
      .topic = request.topic(),
      .source = {request.source_cluster_id(), *source_topic},
      .partitions = request.partitions(),
      .id = Uuid::Make(random),
      .replication_factor = request.replication_factor(),
      .first_term =
          static_cast<uint64_t>(std::max(request.source_leader_epoch(), 0)) + kTermsAboveSource};
}

void TakeFollowSteps(UnaryCall* call, const MirrorChange& follow, int steps_left,
                     v1::FollowResponse* response) {
  const auto topic = call->broker().metadata()->FindTopic(follow.topic);
  const Result<FollowStep> step = NextFollowStep(topic.get(), follow);
  if (!call->Passes(step)) return;
  if (topic != nullptr) response->set_topic_id(topic->id.ToString());
  if (*step == FollowStep::kNone || steps_left < 0) return call->Answer();
  if (steps_left == 0) {
    return call->Fail(
        {ErrorCode::kUnavailable, "The topic is being changed by others; try again."});
  }
  PartitionShare share(call->options().security, call->admission().caller(),
                       call->broker().metadata());
  if (!call->Passes(share.Take(follow.topic, follow.partitions))) return;
  call->broker().mirrors().Change(follow, [=](const Status& changed) {
    if (call->Passes(changed)) TakeFollowSteps(call, follow, steps_left - 1, response);
  });
}

void ServeFollow(UnaryCall* call, const v1::FollowRequest* request, v1::FollowResponse* response) {
  Result<MirrorChange> follow = FollowFrom(*request);
  if (!call->Passes(follow)) return;
  if (follow->source.cluster_id == call->broker().metadata()->cluster_id.ToString()) {
    return call->Fail(Invalid("The source is this cluster itself: check both addresses."));
  }
  if (call->broker().AwaitsRestore()) {
    return call->Fail({ErrorCode::kFailedPrecondition,
                       "This cluster is empty and its bucket holds a backup: restore that first."});
  }
  MirroredSettings settings =
      SortSourceSettings({request->configs().begin(), request->configs().end()});
  follow->configs = std::move(settings.taken);
  response->mutable_refused_configs()->insert(settings.refused.begin(), settings.refused.end());
  TakeFollowSteps(call, *follow, request->validate_only() ? -1 : kMostFollowSteps, response);
}

// ---- Import ----

void ImportHere(Broker& broker, const v1::ImportRequest::Partition& asked,
                Callback<Result<v1::ImportResponse::Partition>> done) {
  Result<ImportRequest> import = ImportFrom(asked);
  if (!import.ok()) return done(import.error());
  broker.mirrors().Import(*std::move(import),
                          [done = std::move(done)](const Result<ImportResult>& result) mutable {
                            if (!result.ok()) return done(result.error());
                            v1::ImportResponse::Partition answer;
                            answer.set_accepted(result->accepted);
                            WriteMirrorView(result->state, answer.mutable_state());
                            done(std::move(answer));
                          });
}

void ImportAll(UnaryCall* call, const v1::ImportRequest* request, size_t bytes,
               v1::ImportResponse* response) {
  for (int i = 0; i < request->partitions_size(); ++i) response->add_partitions();
  const auto latch = std::make_shared<Latch>(request->partitions_size() + 1, [call, bytes] {
    call->shared().produce_bytes.Return(bytes);
    call->Answer();
  });
  const MirrorLeaders::Answer answer = [=](int place,
                                           Result<v1::ImportResponse::Partition> result) {
    v1::ImportResponse::Partition& line = *response->mutable_partitions(place);
    const TopicPartition where{request->partitions(place).topic(),
                               request->partitions(place).partition()};
    if (result.ok()) {
      line = *std::move(result);
    } else {
      *line.mutable_error() = DetailOf(result.error(), &where, call->broker());
    }
    latch->Done();
  };
  const MirrorLeaders leaders(call->forwarding(), call->scope());
  for (const int place : leaders.ImportElsewhere(*request, answer)) {
    const v1::ImportRequest::Partition* const asked = &request->partitions(place);
    call->shared().RunByCost(!asked->batches().empty(), call->scope().turn, [=] {
      ImportHere(call->broker(), *asked, std::bind_front(answer, place));
    });
  }
  latch->Done();
}

void ServeImport(UnaryCall* call, const v1::ImportRequest* request, v1::ImportResponse* response) {
  if (request->partitions_size() > kMostImportedPartitions) {
    return call->Fail(Invalid("An import names at most 10,000 partitions."));
  }
  const size_t bytes = request->ByteSizeLong();
  AdmitProduce(call, bytes, [=](int32_t) { ImportAll(call, request, bytes, response); });
}

// ---- ReportProcess ----

std::vector<MirrorProcess::Omission> OmissionsFrom(
    const google::protobuf::RepeatedPtrField<v1::MirrorProcess::Omission>& reported) {
  constexpr size_t kMostOmissionBytes = 1024;
  std::vector<MirrorProcess::Omission> omissions;
  for (const v1::MirrorProcess::Omission& one : reported) {
    omissions.push_back({CutText(one.name(), kMostOmissionBytes),
                         CutText(one.text(), kMostOmissionBytes), one.is_fault()});
  }
  return omissions;
}

void ServeReportProcess(UnaryCall* call, const v1::ReportProcessRequest* request,
                        v1::ReportProcessResponse*) {
  const v1::MirrorProcess& process = request->process();
  if (std::max(process.topics_size(), process.groups_size()) > diagnosis::kMostOmissions) {
    return call->Fail(Invalid("A report names at most 50 topics and 50 groups."));
  }
  const Status noted = call->broker().mirrors().processes().Note(
      {process.id(), OmissionsFrom(process.topics()), OmissionsFrom(process.groups())},
      call->broker().DateMs());
  if (call->Passes(noted)) call->Answer();
}

// ---- DescribeMirrors ----

/// A leader that was replaced without knowing it may have answered too.
std::vector<MirrorView> OfLatestLeaders(std::vector<MirrorView> views) {
  std::ranges::sort(views, [](const MirrorView& a, const MirrorView& b) {
    return std::tie(a.topic, a.partition, b.leader_epoch) <
           std::tie(b.topic, b.partition, a.leader_epoch);
  });
  const auto repeated = std::ranges::unique(
      views, {}, [](const MirrorView& view) { return std::tie(view.topic, view.partition); });
  views.erase(repeated.begin(), repeated.end());
  return views;
}

void FillMirrors(const v1::DescribeMirrorsRequest& request, const ClusterMetadata& metadata,
                 std::vector<MirrorView> views, v1::DescribeMirrorsResponse* response) {
  const std::set<std::string> named(request.topics().begin(), request.topics().end());
  const auto is_asked = [&named](const std::string& name) {
    return named.empty() || named.contains(name);
  };
  std::erase_if(views, [&](const MirrorView& view) { return !is_asked(view.topic); });
  views = OfLatestLeaders(std::move(views));
  const std::vector<MirrorSum> sums = SumMirrors(views, metadata);
  response->set_cluster_id(metadata.cluster_id.ToString());
  for (const auto& [name, topic] : metadata.topics) {
    const MirrorState& state = topic->mirror;
    if (state.generation == 0 || !is_asked(name)) continue;
    v1::DescribeMirrorsResponse::Topic& out = *response->add_topics();
    out.set_name(name);
    out.set_topic_id(topic->id.ToString());
    out.set_partitions(static_cast<int32_t>(topic->partitions.size()));
    out.set_is_mirror(state.is_mirror());
    out.set_generation(state.generation);
    out.set_source_cluster_id(state.source.cluster_id);
    if (!state.source.topic_id.IsZero()) out.set_source_topic_id(state.source.topic_id.ToString());
    const auto sum = std::ranges::lower_bound(sums, name, {}, &MirrorSum::topic);
    if (sum != sums.end() && sum->topic == name) WriteMirrorSum(*sum, out.mutable_sum());
  }
  if (!request.with_partitions()) return;
  for (const MirrorView& view : views) WriteMirrorView(view, response->add_partitions());
}

void ServeDescribeMirrors(UnaryCall* call, const v1::DescribeMirrorsRequest* request,
                          v1::DescribeMirrorsResponse* response) {
  using Views = std::vector<MirrorView>;
  if (!call->scope().local_only() && !call->broker().LiveController()) {
    return call->Fail({ErrorCode::kUnavailable,
                       "This node has not heard from the cluster's controller; try again."});
  }
  const auto processes = std::make_shared<std::vector<v1::MirrorProcess>>();
  for (const MirrorProcess& one :
       call->broker().mirrors().processes().List(call->broker().DateMs()))
    WriteMirrorProcess(one, &processes->emplace_back());
  auto replies =
      Gather<Views>(2, call->ContinueWith<std::vector<Views>>([=](std::vector<Views> parts) {
        std::ranges::move(parts.back(), std::back_inserter(parts.front()));
        FillMirrors(*request, *call->broker().metadata(), std::move(parts.front()), response);
        for (v1::MirrorProcess& one : diagnosis::LastReports(std::move(*processes)))
          *response->add_processes() = std::move(one);
        call->Answer();
      }));
  MirrorLeaders(call->forwarding(), call->scope())
      .DescribeElsewhere(*request, [processes, reply = std::move(replies[0])](
                                       const v1::DescribeMirrorsResponse& others) mutable {
        std::ranges::copy(others.processes(), std::back_inserter(*processes));
        Views views;
        std::ranges::transform(others.partitions(), std::back_inserter(views), ReadMirrorView);
        reply(std::move(views));
      });
  call->broker().mirrors().DescribeHere(std::move(replies[1]));
}

// ---- Promote and Demote ----

void ChangeGeneration(UnaryCall* call, MirrorChange::Kind kind, const std::string& topic) {
  if (!call->Passes(CheckTopicName(topic))) return;
  call->broker().mirrors().Change({.kind = kind, .topic = topic}, AnswerTo(call));
}

void ServePromote(UnaryCall* call, const v1::PromoteRequest* request, v1::PromoteResponse*) {
  ChangeGeneration(call, MirrorChange::Kind::kPromote, request->topic());
}

void ServeDemote(UnaryCall* call, const v1::DemoteRequest* request, v1::DemoteResponse*) {
  ChangeGeneration(call, MirrorChange::Kind::kDemote, request->topic());
}

}  // namespace

void AddMirrorService(Router& router) {
  router.AddService<v1::Mirror>();
  router.AddUnary(ServeFollow);
  router.AddUnary(ServeImport);
  router.AddUnary(ServeReportProcess);
  router.AddUnary(ServeDescribeMirrors);
  router.AddUnary(ServePromote);
  router.AddUnary(ServeDemote);
}

}  // namespace jangada::server::grpc_api
