#include "server/grpc/admin/maintenance_service.h"

#include <algorithm>
#include <string>

#include "jangada/v1/maintenance.grpc.pb.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/plain_call.h"

namespace jangada::server::grpc_api {
namespace {

/// More than any network carries, and safe to calculate with.
constexpr int64_t kMaxCopyRate = int64_t{1} << 40;

Result<GroupId> GroupToLimit(const v1::LimitCopyRateRequest& request,
                             const ClusterMetadata& metadata) {
  TRY(CheckWhere(request.topic(), request.partition()));
  if (request.bytes_per_second() < 1) {
    return Error{ErrorCode::kInvalidArgument, "bytes_per_second must be 1 or more."};
  }
  const auto topic = metadata.FindTopic(request.topic());
  const auto number = static_cast<size_t>(request.partition());
  if (topic != nullptr && number < topic->partitions.size()) return topic->partitions[number].group;
  return Error{ErrorCode::kUnknownTopic, "There is no partition " + std::to_string(number) +
                                             " of a topic \"" + request.topic() + "\"."};
}

void ToProto(const EraseState& state, v1::EraseResponse* out) {
  out->set_running(state.running);
  out->set_erased_before_ms(state.erased_before_ms);
  out->set_error(state.error);
  for (const std::string& path : state.damaged_stores) out->add_damaged_stores(path);
}

void ToProto(const ScrubView& view, v1::ScrubResponse* out) {
  out->set_running(view.pass.running);
  out->set_checked_bytes(view.pass.checked_bytes);
  out->set_total_bytes(view.pass.total_bytes);
  out->set_damaged_entries(view.pass.damaged_entries);
  out->set_unchecked_replicas(view.pass.unchecked_groups);
  out->set_completed_at_ms(view.pass.completed_at_ms);
  out->set_waiting_entries(view.waiting_entries);
  out->set_lost_entries(view.lost_entries);
  out->set_repaired_entries(view.repaired_entries);
}

class MaintenanceService final : public v1::Maintenance::CallbackService {
 public:
  MaintenanceService(Gate& gate, Broker& broker, Maintenance& maintenance)
      : gate_(gate), broker_(broker), maintenance_(maintenance) {}

  grpc::ServerUnaryReactor* SetDrained(grpc::CallbackServerContext* context,
                                       const v1::SetDrainedRequest* request,
                                       v1::SetDrainedResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      maintenance_.SetDrained(request->drained(),
                              [answer = std::move(answer)]() mutable { answer(Status()); });
    });
  }

  grpc::ServerUnaryReactor* CheckStop(grpc::CallbackServerContext* context,
                                      const v1::CheckStopRequest* request,
                                      v1::CheckStopResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      maintenance_.CheckStop(
          [response, answer = std::move(answer)](const Result<StopVerdict>& verdict) mutable {
            if (!verdict.ok()) return answer(verdict.error());
            for (const std::string& obstacle : verdict->obstacles)
              response->add_obstacles(obstacle);
            response->set_permanent(verdict->permanent);
            answer(Status());
          });
    });
  }

  grpc::ServerUnaryReactor* DescribeReplicas(grpc::CallbackServerContext* context,
                                             const v1::DescribeReplicasRequest* request,
                                             v1::DescribeReplicasResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      const LogDirView disk = broker_.LogDir();
      for (const LogDirView::Replica& replica : disk.replicas) {
        auto* to = response->add_replicas();
        to->set_topic(replica.where.topic);
        to->set_partition(replica.where.partition);
        to->set_log_bytes(replica.bytes);
      }
      const ClusterMetadataPtr metadata = broker_.metadata();
      const NodeInfo* self = metadata->FindNode(broker_.self());
      response->set_removing(self != nullptr && self->removing);
      answer(Status());
    });
  }

  grpc::ServerUnaryReactor* LimitCopyRate(grpc::CallbackServerContext* context,
                                          const v1::LimitCopyRateRequest* request,
                                          v1::LimitCopyRateResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      const Result<GroupId> group = GroupToLimit(*request, *broker_.metadata());
      if (!group.ok()) return answer(group.error());
      maintenance_.LimitCopyRate(*group, std::min(request->bytes_per_second(), kMaxCopyRate),
                                 [answer = std::move(answer)]() mutable { answer(Status()); });
    });
  }

  grpc::ServerUnaryReactor* Scrub(grpc::CallbackServerContext* context,
                                  const v1::ScrubRequest* request,
                                  v1::ScrubResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      maintenance_.Scrub(request->start(),
                         [response, answer = std::move(answer)](const ScrubView& view) mutable {
                           ToProto(view, response);
                           answer(Status());
                         });
    });
  }

  grpc::ServerUnaryReactor* Erase(grpc::CallbackServerContext* context,
                                  const v1::EraseRequest* request,
                                  v1::EraseResponse* response) override {
    return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
      maintenance_.Erase(request->start(),
                         [response, answer = std::move(answer)](const EraseState& state) mutable {
                           ToProto(state, response);
                           answer(Status());
                         });
    });
  }

 private:
  Gate& gate_;
  Broker& broker_;
  Maintenance& maintenance_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeMaintenanceService(Gate& gate, Broker& broker,
                                                      Maintenance& maintenance) {
  return std::make_unique<MaintenanceService>(gate, broker, maintenance);
}

}  // namespace jangada::server::grpc_api
