#include "client/cli/apply/plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/invalid.h"
#include "client/admin/preview.h"
#include "client/admin/queues.h"
#include "client/cli/apply/cluster_state.h"
#include "client/cli/apply/yaml_fields.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/commands/quota_command.h"
#include "client/cli/parser/values.h"
#include "server/cluster/queue_config.h"
#include "server/cluster/topic_config.h"

namespace jangada::client::apply {
namespace {

constexpr size_t kMaxTopicsOfQueue = 100;  // as the nodes have it

/// "partitions 3 -> 6", or "partitions 6" where there is nothing before.
std::string Detail(const std::string& what, const std::string& before, const std::string& after) {
  return what + " " + (before.empty() ? "" : before + " -> ") + after;
}

/// A setting that is not set differs even from its default, which may change.
Settings MissingSettings(Settings wanted, const Settings& present, Difference& difference) {
  std::erase_if(wanted, [&present](const auto& one) {
    const auto found = present.find(one.first);
    return found != present.end() && found->second == one.second;
  });
  for (const auto& [key, value] : wanted) {
    const auto found = present.find(key);
    const std::string unset = difference.creates ? "" : "(default)";
    difference.details.push_back(
        Detail(key, found == present.end() ? unset : ValueWithUnit(key, found->second),
               value.empty() ? "\"\"" : ValueWithUnit(key, value)));
  }
  return wanted;
}

Settings Overlaid(Settings changes, const Settings& present) {
  changes.insert(present.begin(), present.end());
  return changes;
}

// ---- topics ----

Status PlanNewTopic(const Context& context, const WantedTopic& topic, Plan& plan) {
  NewTopic request = CreationOf(topic);
  request.validate_only = true;
  const auto valid = context.client.CreateTopic(request, context.timeout_ms);
  if (!valid.ok() && valid.error().code != ErrorCode::kAlreadyExists) return valid.error();
  Difference difference{topic.line, true, "topic", topic.name};
  difference.details.push_back(Detail("partitions", "", std::to_string(request.partitions)));
  if (topic.replicas > 0) {
    difference.details.push_back(Detail("replicas", "", std::to_string(topic.replicas)));
  }
  MissingSettings(topic.settings, {}, difference);
  plan.new_topics.push_back(topic);
  plan.differences.push_back(std::move(difference));
  return {};
}

Status CheckTopicChange(const WantedTopic& missing, const TopicView& present) {
  if (present.is_mirror && (missing.partitions > 0 || !missing.settings.empty())) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the topic " + present.name +
                     " is a mirror, whose partitions and settings follow its source; change them "
                     "there"};
  }
  if (missing.partitions > 0 && missing.partitions < std::ssize(present.partitions)) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the topic " + present.name + " has " +
                     Counted(std::ssize(present.partitions), "partition") +
                     ", and their number cannot be reduced; correct the file"};
  }
  TRY(server::CheckSettingsAgree(present.configs,
                                 {missing.settings.begin(), missing.settings.end()}));
  TRY_ASSIGN(const server::TopicConfig config, server::ParseTopicConfig(missing.settings));
  const int32_t replicas = present.replication_factor;  // the settings change first
  return server::CheckMinInsyncReplicas(
      server::EffectiveMinInsyncReplicas(config.min_insync_replicas, replicas), replicas);
}

Status PlanTopicChange(WantedTopic topic, const TopicView& present, bool lacks_replicas,
                       Plan& plan) {
  if (!topic.settings.empty()) TRY(CheckSettingsAreVisible(present));
  Difference difference{topic.line, false, "topic", topic.name};
  if (topic.partitions == std::ssize(present.partitions)) topic.partitions = 0;
  if (HasReplicas(present, topic.replicas) && !lacks_replicas) topic.replicas = 0;
  if (topic.partitions > 0) {
    difference.details.push_back(Detail("partitions", std::to_string(present.partitions.size()),
                                        std::to_string(topic.partitions)));
  }
  if (topic.replicas > 0) {
    const int32_t before = present.replication_factor;
    difference.details.push_back(Detail(
        "replicas", before == topic.replicas ? "(not in all partitions)" : std::to_string(before),
        std::to_string(topic.replicas)));
  }
  topic.settings = MissingSettings(topic.settings, present.configs, difference);
  if (difference.details.empty()) return {};
  TRY(CheckTopicChange(topic, present));
  plan.changed_topics.push_back({std::move(topic), present});
  plan.differences.push_back(std::move(difference));
  return {};
}

// ---- queues ----

/// The settings of every topic that there is after the run.
using FutureTopics = std::map<std::string, Settings>;

Error NoSuchTopic(const std::string& name) {
  return Invalid("there is no topic '" + name + "'; add it to the file's topics");
}

Status CheckQueueChange(const WantedQueue& missing, const v1::DescribeQueueResponse& present,
                        const FutureTopics& topics) {
  std::set<std::string> read = TopicsReadBy(present);
  for (const std::string& topic : missing.topics) {
    if (!topics.contains(topic)) return NoSuchTopic(topic);
    read.insert(topic);
  }
  if (read.size() > kMaxTopicsOfQueue) {
    return Invalid("a queue reads 100 topics at most; use another queue for some");
  }
  TRY_ASSIGN(const server::QueueConfig config,
             server::ParseQueueConfig(Overlaid(missing.settings, SettingsOf(present))));
  const std::string& letters = config.dead_letter_topic;
  if (read.contains(letters)) {
    return Invalid("dead letters would circle in a topic that the queue reads; name another one");
  }
  if (letters.empty() || !missing.settings.contains(server::kDeadLetterTopicKey)) return {};
  if (!topics.contains(letters)) return NoSuchTopic(letters);
  if (!server::CleanupPolicyOf(topics.at(letters)).compacts) return {};
  return Invalid("the topic " + letters + " is compacted, and would lose dead letters");
}

Status PlanQueue(WantedQueue queue, const v1::DescribeQueueResponse& present,
                 const FutureTopics& topics, Plan& plan) {
  Difference difference{queue.line, present.settings().empty(), "queue", queue.name};
  std::set<std::string> read = TopicsReadBy(present);
  std::erase_if(queue.topics, [&read](const std::string& one) { return !read.insert(one).second; });
  for (const std::string& topic : queue.topics) difference.details.push_back("reads " + topic);
  QueueSettingChanges changes{.set = queue.settings, .reset = {}};
  if (queue.copies_dead_records) CopyDeadRecords(present, changes);
  // Nodes store no empty name for the dead letters.
  const Settings set = Overlaid(SettingsOf(present), {{server::kDeadLetterTopicKey, ""}});
  queue.settings = MissingSettings(changes.set, set, difference);
  if (difference.details.empty()) return {};
  TRY(CheckQueueChange(queue, present, topics));
  plan.queues.push_back(std::move(queue));
  plan.differences.push_back(std::move(difference));
  return {};
}

/// Only the groups that can be seen now; a node refuses the names of the others later.
Status CheckNoGroupHasTheirName(const Context& context, const std::vector<WantedQueue>& queues) {
  if (queues.empty()) return {};
  const auto listed = context.client.ListGroups(context.timeout_ms);
  if (!listed.ok()) return {};
  for (const WantedQueue& queue : queues) {
    if (queue.topics.empty()) continue;
    if (!std::ranges::binary_search(listed->groups, queue.name, {}, &GroupEntry::group)) continue;
    return AtLine(queue.line, {ErrorCode::kFailedPrecondition,
                               "a consumer group has the name '" + queue.name +
                                   "'; choose another for the queue, or delete that group"});
  }
  return {};
}

Status PlanQueues(const Context& context, const Manifest& manifest, const FutureTopics& topics,
                  Plan& plan) {
  if (manifest.queues.empty()) return {};
  // A node takes half a second to say that it has no such queue.
  TRY_ASSIGN(const auto listed, (QueueCalls{context.client, context.timeout_ms}.List()));
  std::set<std::string> names;
  for (const auto& entry : listed.queues()) names.insert(entry.queue());
  for (const WantedQueue& queue : manifest.queues) {
    Result<v1::DescribeQueueResponse> present = v1::DescribeQueueResponse();
    if (names.contains(queue.name)) present = PresentQueue(context, queue.name);
    if (!present.ok()) return AtLine(queue.line, present.error());
    const Status planned = PlanQueue(queue, *present, topics, plan);
    if (!planned.ok()) return AtLine(queue.line, planned.error());
  }
  return CheckNoGroupHasTheirName(context, plan.queues);
}

Status PlanTopicsAndQueues(const Context& context, const Manifest& manifest, Plan& plan) {
  if (manifest.topics.empty() && manifest.queues.empty()) return {};
  TRY_ASSIGN(const TopicsByName present, PresentTopics(context));
  std::vector<std::string> with_replicas;
  for (const WantedTopic& topic : manifest.topics) {
    if (topic.replicas > 0 && present.contains(topic.name)) with_replicas.push_back(topic.name);
  }
  TRY_ASSIGN(const auto unfinished, TopicsWithUnfinishedReplicas(context, with_replicas));
  FutureTopics future;
  for (const auto& [name, topic] : present) future[name] = topic.configs;
  for (const WantedTopic& topic : manifest.topics) {
    const auto found = present.find(topic.name);
    const Status planned =
        found == present.end()
            ? PlanNewTopic(context, topic, plan)
            : PlanTopicChange(topic, found->second, unfinished.contains(topic.name), plan);
    if (!planned.ok()) return AtLine(topic.line, planned.error());
    future[topic.name] = Overlaid(topic.settings, future[topic.name]);
  }
  return PlanQueues(context, manifest, future, plan);
}

// ---- ACLs and quotas ----

/// "allow User:alice read on topic orders"
std::string AclText(const AclView& acl) {
  const std::string name = (acl.pattern_type == "prefixed" ? " prefix " : " ") + acl.resource_name;
  return acl.permission + " " + acl.principal + " " + acl.operation + " on " + acl.resource_type +
         (acl.resource_type == "cluster" ? "" : name) +
         (acl.host == "*" ? "" : " from " + acl.host);
}

std::vector<std::string> IdentityOf(const AclView& acl) {
  return {acl.resource_name, acl.principal,     acl.operation,   acl.permission,
          acl.host,          acl.resource_type, acl.pattern_type};
}

Status PlanAcls(const Context& context, const Manifest& manifest, Plan& plan) {
  if (manifest.acls.empty()) return {};
  TRY_ASSIGN(const auto listed, (SecurityCalls{context.client, context.timeout_ms}.ListAcls({})));
  plan.acls_are_enforced = listed.enforced;
  std::set<std::vector<std::string>> known;
  for (const AclView& acl : listed.acls) known.insert(IdentityOf(acl));
  for (const WantedAcl& wanted : manifest.acls) {
    if (!known.insert(IdentityOf(wanted.acl)).second) continue;
    plan.acls.push_back(wanted);
    plan.differences.push_back({wanted.line, true, "acl", AclText(wanted.acl)});
  }
  return {};
}

Status PlanQuotas(const Context& context, const Manifest& manifest, Plan& plan) {
  if (manifest.quotas.empty()) return {};
  TRY_ASSIGN(const auto listed, (QuotaCalls{context.client, context.timeout_ms}.List()));
  std::map<std::pair<std::optional<std::string>, std::optional<std::string>>, QuotaView> known;
  for (const QuotaView& quota : listed) known[{quota.user, quota.client_id}] = quota;
  for (const WantedQuota& wanted : manifest.quotas) {
    const QuotaView& quota = wanted.quota;
    const QuotaView& present = known[{quota.user, quota.client_id}];
    Difference difference{wanted.line, !present.produce && !present.fetch, "quota",
                          WhomText(quota)};
    if (quota.produce && quota.produce != present.produce) {
      difference.details.push_back(
          Detail("produce", RateText(present.produce), RateText(quota.produce)));
    }
    if (quota.fetch && quota.fetch != present.fetch) {
      difference.details.push_back(Detail("fetch", RateText(present.fetch), RateText(quota.fetch)));
    }
    if (difference.details.empty()) continue;
    plan.quotas.push_back(wanted);
    plan.differences.push_back(std::move(difference));
  }
  return {};
}

// ---- the nodes' rules ----

/// Other failures, such as that of an older node or of a user who may only look, say nothing of the
/// file.
template <class T>
Status RefusalIn(const Result<T>& preview) {
  if (preview.ok() || preview.error().code != ErrorCode::kInvalidArgument) return {};
  return preview.error();
}

/// Halves a list that is refused, to find the line.
Status CheckAclsAtNode(const PreviewCalls& preview, std::span<const WantedAcl> acls) {
  if (acls.empty()) return {};
  const Status all = RefusalIn(preview.CreateAcls(ViewsOf(acls)));
  if (all.ok()) return {};
  while (acls.size() > 1) {
    const auto first = acls.first(acls.size() / 2);
    acls = RefusalIn(preview.CreateAcls(ViewsOf(first))).ok() ? acls.subspan(first.size()) : first;
  }
  return AtLine(acls.front().line, all.error());
}

Status CheckAtNode(const Context& context, const Plan& plan) {
  const PreviewCalls preview{context.client, context.timeout_ms};
  for (const auto& [topic, present] : plan.changed_topics) {
    if (topic.settings.empty()) continue;
    const Status valid = RefusalIn(preview.AlterTopicConfigs(topic.name, {.set = topic.settings}));
    if (!valid.ok()) return AtLine(topic.line, valid.error());
  }
  const QuotaCalls quotas{context.client, context.timeout_ms};
  for (const WantedQuota& wanted : plan.quotas) {
    const Status valid = RefusalIn(quotas.Preview(wanted.quota));
    if (!valid.ok()) return AtLine(wanted.line, valid.error());
  }
  return CheckAclsAtNode(preview, plan.acls);
}

}  // namespace

Result<Plan> MakePlan(const Context& context, const Manifest& manifest) {
  Plan plan;
  TRY(PlanTopicsAndQueues(context, manifest, plan));
  TRY(PlanAcls(context, manifest, plan));
  TRY(PlanQuotas(context, manifest, plan));
  TRY(CheckAtNode(context, plan));
  return plan;
}

std::vector<AclView> ViewsOf(std::span<const WantedAcl> acls) {
  std::vector<AclView> views;
  views.reserve(acls.size());
  for (const WantedAcl& one : acls) views.push_back(one.acl);
  return views;
}

NewTopic CreationOf(const WantedTopic& topic) {
  return {.name = topic.name,
          .partitions = std::max(topic.partitions, 1),
          .replication_factor = topic.replicas,
          .configs = topic.settings};
}

}  // namespace jangada::client::apply
