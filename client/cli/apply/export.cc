#include "client/cli/apply/export.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <vector>

#include "base/printable.h"
#include "base/text.h"
#include "client/admin/queues.h"
#include "client/cli/apply/cluster_state.h"
#include "client/cli/apply/manifest.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/commands/quota_command.h"

namespace jangada::client::apply {
namespace {

/// Anything but a simple word gets double quotes, in which Output::Print's escapes are valid too.
std::string Scalar(const std::string& text) {
  const bool is_simple = std::ranges::all_of(text, [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("._-:/").find(c) != std::string_view::npos;
  });
  YAML::Emitter out;
  if (!is_simple) out << YAML::DoubleQuoted;
  out << text;
  return out.c_str();
}

std::string SettingsLines(const Settings& settings) {
  std::string lines = settings.empty() ? "" : "    settings:\n";
  for (const auto& [key, value] : settings) {
    lines += "      " + key + ": " + Scalar(ValueWithUnit(key, value)) + "\n";
  }
  return lines;
}

Result<std::string> ExportTopics(const Context& context) {
  std::string lines = "topics:\n";
  TRY_ASSIGN(const TopicsByName topics, PresentTopics(context));
  for (const auto& [name, topic] : topics) {
    TRY(CheckSettingsAreVisible(topic));
    lines += "  " + Scalar(name) + ":\n";
    lines += "    partitions: " + std::to_string(topic.partitions.size()) + "\n";
    if (HasReplicas(topic, topic.replication_factor)) {
      lines += "    replicas: " + std::to_string(topic.replication_factor) + "\n";
    }
    lines += SettingsLines(topic.configs);
  }
  return lines;
}

Result<std::string> ExportQueues(const Context& context) {
  std::string lines = "queues:\n";
  TRY_ASSIGN(const auto listed, (QueueCalls{context.client, context.timeout_ms}.List()));
  for (const auto& entry : listed.queues()) {
    TRY_ASSIGN(const auto queue, PresentQueue(context, entry.queue()));
    std::string body;
    for (const std::string& topic : TopicsReadBy(queue)) body += "      - " + Scalar(topic) + "\n";
    body = (body.empty() ? "" : "    topics:\n" + body) + SettingsLines(SettingsOf(queue));
    if (!body.empty()) lines += "  " + Scalar(entry.queue()) + ":\n" + body;
  }
  return lines;
}

std::string ItemLine(const std::string& fields, bool can_be_read) {
  return can_be_read ? "  - {" + fields + "}\n"
                     : "  # cannot be applied: {" + Printable(fields) + "}\n";
}

/// All but the operation.
std::string AclFields(const AclView& acl) {
  std::string fields = acl.permission + ": " + Scalar(acl.principal) + ", " + acl.resource_type +
                       ": " + (acl.resource_type == "cluster" ? "true" : Scalar(acl.resource_name));
  if (acl.pattern_type == "prefixed") fields += ", prefixed: true";
  return acl.host == "*" ? fields : fields + ", host: " + Scalar(acl.host);
}

Result<std::string> ExportAcls(const Context& context) {
  TRY_ASSIGN(const auto listed, (SecurityCalls{context.client, context.timeout_ms}.ListAcls({})));
  std::map<std::pair<std::string, bool>, std::vector<std::string>> operations;
  for (const AclView& acl : listed.acls) {
    const std::string fields = AclFields(acl);
    const auto read = ParseManifest("acls: [{" + fields + ", operation: " + acl.operation + "}]");
    const bool is_same =
        read.ok() && read->acls.size() == 1 && AclFields(read->acls[0].acl) == fields;
    operations[{fields, is_same}].push_back(acl.operation);
  }
  std::string lines = "acls:\n";
  for (const auto& [key, words] : operations) {
    lines += ItemLine(key.first + ", operation: [" + Joined(words, ", ") + "]", key.second);
  }
  return lines;
}

std::string QuotaFields(const QuotaView& quota) {
  std::vector<std::string> fields;
  const auto add = [&fields](const std::string& kind, const std::string& name) {
    fields.push_back(name.empty() ? "default-" + kind + ": true"
                                  : "for-" + kind + ": " + Scalar(name));
  };
  if (quota.user) add("user", *quota.user);
  if (quota.client_id) add("client", *quota.client_id);
  if (quota.produce) fields.push_back("produce: " + RateText(quota.produce));
  if (quota.fetch) fields.push_back("fetch: " + RateText(quota.fetch));
  return Joined(fields, ", ");
}

Result<std::string> ExportQuotas(const Context& context) {
  std::string lines = "quotas:\n";
  TRY_ASSIGN(const auto quotas, (QuotaCalls{context.client, context.timeout_ms}.List()));
  for (const QuotaView& quota : quotas) {
    const std::string fields = QuotaFields(quota);
    const auto read = ParseManifest("quotas: [{" + fields + "}]");
    lines += ItemLine(fields, read.ok() && QuotaFields(read->quotas.at(0).quota) == fields);
  }
  return lines;
}

}  // namespace

Result<std::string> ExportManifest(const Context& context) {
  std::string text;
  for (const auto section : {ExportTopics, ExportQueues, ExportAcls, ExportQuotas}) {
    TRY_ASSIGN(const std::string lines, section(context));
    text += lines;
  }
  return text;
}

}  // namespace jangada::client::apply
