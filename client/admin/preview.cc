#include "client/admin/preview.h"

#include "base/text.h"
#include "client/admin/acl_messages.h"
#include "client/routing/ask.h"
#include "jangada/v1/preview.pb.h"

namespace jangada::client {
namespace {

template <class Response = v1::PreviewResponse>
Result<std::string> AskForWarnings(const PreviewCalls& calls, const Message& request) {
  TRY_ASSIGN(const Response response,
             Ask<Response>(calls.client.core(), CallKind::kSlow, calls.timeout_ms, request));
  std::vector<std::string> texts;
  for (const v1::ChangeWarning& warning : response.warnings()) texts.push_back(warning.text());
  return Joined(texts, " ");
}

}  // namespace

Result<std::string> PreviewCalls::AlterTopicConfigs(const std::string& topic,
                                                    const ConfigChanges& changes) const {
  v1::PreviewAlterTopicConfigsRequest request;
  v1::AlterTopicConfigsRequest& change = *request.mutable_change();
  change.set_topic(topic);
  change.mutable_set()->insert(changes.set.begin(), changes.set.end());
  for (const std::string& key : changes.reset) change.add_reset(key);
  return AskForWarnings<v1::PreviewAlterTopicConfigsResponse>(*this, request);
}

Result<std::string> PreviewCalls::CreatePartitions(const std::string& topic, int32_t total) const {
  v1::PreviewCreatePartitionsRequest request;
  request.mutable_change()->set_topic(topic);
  request.mutable_change()->set_total(total);
  return AskForWarnings(*this, request);
}

Result<std::string> PreviewCalls::MovePartition(const TopicPartition& where,
                                                const std::vector<int32_t>& replicas) const {
  v1::PreviewMovePartitionRequest request;
  request.mutable_change()->set_topic(where.topic);
  request.mutable_change()->set_partition(where.partition);
  request.mutable_change()->mutable_replicas()->Add(replicas.begin(), replicas.end());
  return AskForWarnings(*this, request);
}

Result<std::string> PreviewCalls::DeleteUser(const std::string& name) const {
  v1::PreviewDeleteUserRequest request;
  request.mutable_change()->set_name(name);
  return AskForWarnings(*this, request);
}

Result<std::string> PreviewCalls::CreateAcls(const std::vector<AclView>& acls) const {
  v1::PreviewCreateAclsRequest request;
  WriteAcls(acls, request.mutable_change()->mutable_acls());
  return AskForWarnings(*this, request);
}

Result<std::string> PreviewCalls::DeleteAcls(const std::vector<AclView>& filters) const {
  v1::PreviewDeleteAclsRequest request;
  WriteAcls(filters, request.mutable_change()->mutable_filters());
  return AskForWarnings(*this, request);
}

Result<std::string> PreviewCalls::AlterClusterConfig(const ConfigChanges& changes) const {
  v1::PreviewAlterClusterConfigRequest request;
  request.mutable_change()->mutable_values()->insert(changes.set.begin(), changes.set.end());
  for (const std::string& key : changes.reset) request.mutable_change()->add_unset(key);
  return AskForWarnings(*this, request);
}

Result<std::optional<int64_t>> PreviewCalls::DefaultRetentionMs(const std::string& topic) const {
  v1::PreviewAlterTopicConfigsRequest request;
  request.mutable_change()->set_topic(topic);
  TRY_ASSIGN(const auto response, Ask<v1::PreviewAlterTopicConfigsResponse>(
                                      client.core(), CallKind::kSlow, timeout_ms, request));
  return response.has_default_retention_ms() ? std::optional(response.default_retention_ms())
                                             : std::nullopt;
}

}  // namespace jangada::client
