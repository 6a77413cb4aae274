// The service ClusterConfig: lists and changes the options that need no restart. Also the preview
// of such a change.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "base/quantity_text.h"
#include "jangada/v1/cluster_config.grpc.pb.h"
#include "server/broker/config_admin.h"
#include "server/grpc/groups/group_service.h"
#include "server/grpc/preview/preview_service.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

void ServeListClusterConfig(UnaryCall* call, const v1::ListClusterConfigRequest*,
                            v1::ListClusterConfigResponse* response) {
  if (!call->Passes(call->options().config_admin->CheckCurrent())) return;
  for (const auto& [option, source] : call->options().config_admin->DynamicOptions()) {
    auto* to = response->add_options();
    to->set_key(option.key);
    to->set_value(option.value);
    to->set_source(source);
    to->set_unit(option.unit);
    to->set_help(option.help);
  }
  call->Answer();
}

Result<OptionChanges> OptionChangesFrom(const v1::AlterClusterConfigRequest& request) {
  OptionChanges changes;
  for (const std::string& key : request.unset()) changes[key] = std::nullopt;
  for (const auto& [key, value] : request.values()) {
    if (changes.emplace(key, value).second) continue;
    return Error{ErrorCode::kInvalidArgument, key + " is both set and unset; name it once"};
  }
  return changes;
}

void ServeAlterClusterConfig(UnaryCall* call, const v1::AlterClusterConfigRequest* request,
                             v1::AlterClusterConfigResponse*) {
  const Result<OptionChanges> changes = OptionChangesFrom(*request);
  if (!call->Passes(changes)) return;
  call->options().config_admin->AlterClusterConfig(*changes, AnswerTo(call));
}

/// Nodes do not report since when a group is unused, so every group without members counts.
void WarnOfErasedOffsets(const v1::ListGroupsResponse& listed, v1::PreviewResponse* response) {
  const int64_t idle = std::ranges::count(listed.groups(), v1::GROUP_STATE_EMPTY,
                                          [](const auto& one) { return one.state(); });
  const bool is_complete = listed.unanswered_node_ids().empty();
  if (is_complete && idle == 0) return;
  AddWarning(response, v1::ChangeWarning::OFFSETS_ERASED,
             "This may erase the offsets of " + (is_complete ? Counted(idle, "group") : "groups") +
                 " without members permanently.");
}

void ServePreviewAlterClusterConfig(UnaryCall* call,
                                    const v1::PreviewAlterClusterConfigRequest* request,
                                    v1::PreviewResponse* response) {
  const Result<OptionChanges> changes = OptionChangesFrom(request->change());
  if (!call->Passes(changes)) return;
  const auto losses = call->options().config_admin->LossesOf(*changes, kExpiresSoonMs);
  if (!call->Passes(losses)) return;
  if (losses->trashed_topics > 0) {
    AddWarning(response, v1::ChangeWarning::TRASH_ERASED,
               (losses->is_certain ? "This erases " : "This may erase ") +
                   Counted(losses->trashed_topics, "deleted topic") +
                   " from the trash permanently.");
  }
  if (!losses->shortens_offsets) return call->Answer();
  const auto listed = std::make_shared<v1::ListGroupsResponse>();
  ListAllGroups(call, ScopeOfNode(*call), listed.get(), [call, response, listed] {
    WarnOfErasedOffsets(*listed, response);
    call->Answer();
  });
}

}  // namespace

void AddClusterConfigService(Router& router) {
  router.AddService<v1::ClusterConfig>();
  router.AddUnary(ServeListClusterConfig);
  router.AddUnary(ServeAlterClusterConfig);
  router.AddUnary(ServePreviewAlterClusterConfig);
}

}  // namespace jangada::server::grpc_api
