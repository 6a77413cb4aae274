#include "client/cli/apply/manifest.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/invalid.h"
#include "client/cli/apply/yaml_fields.h"
#include "client/cli/commands/quota_command.h"
#include "client/cli/input/acl_arguments.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/parser/values.h"
#include "server/cluster/queue_config.h"
#include "server/cluster/topic_config.h"

namespace jangada::client::apply {
namespace {

// The nodes' limits. They would refuse more too, but only after earlier changes were made.
constexpr size_t kMaxAclsOfFile = 50'000;
constexpr size_t kMaxQuotaNameBytes = 255;

/// The keys of the file are the commands' options without their dashes, and so are its messages.
Error WithKeysForOptions(Error error) {
  std::string text = " " + error.message;
  for (size_t at = text.find(" --"); at != std::string::npos; at = text.find(" --", at + 1)) {
    text.erase(at + 1, 2);
  }
  return {error.code, text.substr(1)};
}

Option Key(const char* name, Target target) {
  return {.names = name, .target = target, .at_least = 1, .refuses_empty = true};
}

/// For values that have no comma in them.
Option KeyWithCommas(const char* name, Target target) {
  Option option = Key(name, target);
  option.comma_separated = true;
  return option;
}

Status CheckTopicSetting(const Settings& one) {
  return server::ValidateTopicConfig(one.begin()->first, one.begin()->second);
}

/// Settings that depend on each other are judged with those that the queue has already.
Status CheckQueueSetting(Settings one) {
  one.emplace("share.heartbeat.interval.ms", "100");
  one.emplace("share.session.timeout.ms", "1800000");
  TRY(server::ParseQueueConfig(one));
  return {};
}

Result<Settings> ReadSettings(const std::vector<Field>& fields, const auto& check) {
  Settings settings;
  for (const Field& field : fields) {
    TRY_ASSIGN(const std::string text, TextOf(field));
    const Result<Settings> one = WithoutUnits({{field.key, CanonicalValue(field.key, text)}});
    const Status valid = one.ok() ? check(*one) : one.error();
    if (!valid.ok()) return AtLine(field.line, valid.error());
    settings.insert(*one->begin());
  }
  return settings;
}

Status CheckTopic(const WantedTopic& topic) {
  TRY(server::CheckTopicName(topic.name));
  if (IsInternalTopic(topic.name)) {
    return Invalid("the topic " + topic.name + " is internal; leave it out");
  }
  if (topic.partitions <= server::kMaxPartitionsOfTopic) return {};
  return Invalid("a topic can have at most " + Grouped(server::kMaxPartitionsOfTopic) +
                 " partitions; give a smaller number");
}

Status ReadTopics(const Field& section, Manifest& manifest) {
  TRY_ASSIGN(const std::vector<Field> fields, FieldsOf(section));
  for (const Field& field : fields) {
    WantedTopic topic{.line = field.line, .name = field.key};
    const std::vector<Option> keys = {Key("partitions", &topic.partitions),
                                      Key("replicas", &topic.replicas)};
    TRY_ASSIGN(const std::vector<Field> settings, ReadOptions(field, keys, "settings"));
    TRY_ASSIGN(topic.settings, ReadSettings(settings, CheckTopicSetting));
    const Status valid = CheckTopic(topic);
    if (!valid.ok()) return AtLine(field.line, valid.error());
    manifest.topics.push_back(std::move(topic));
  }
  return {};
}

Status ReadQueues(const Field& section, Manifest& manifest) {
  TRY_ASSIGN(const std::vector<Field> fields, FieldsOf(section));
  for (const Field& field : fields) {
    WantedQueue queue{.line = field.line, .name = field.key};
    std::string letters;
    const std::vector<Option> keys = {KeyWithCommas("topics", &queue.topics),
                                      Key("dead-letters", &letters)};
    TRY_ASSIGN(const std::vector<Field> settings, ReadOptions(field, keys, "settings"));
    TRY_ASSIGN(queue.settings, ReadSettings(settings, CheckQueueSetting));
    queue.copies_dead_records = !letters.empty();
    if (!letters.empty() && !queue.settings.emplace(server::kDeadLetterTopicKey, letters).second) {
      return AtLine(field.line, Invalid(std::string("dead-letters sets ") +
                                        server::kDeadLetterTopicKey + "; give one of them"));
    }
    if (queue.name.empty() || (queue.topics.empty() && queue.settings.empty())) {
      return AtLine(field.line, Invalid("a queue needs a name, and topics or settings"));
    }
    manifest.queues.push_back(std::move(queue));
  }
  return {};
}

Result<AclArguments> ReadAclArguments(const Field& item) {
  AclArguments given;
  std::vector<std::string> denied;
  TRY(ReadOptions(item,
                  {Key("allow", &given.principals), Key("deny", &denied),
                   KeyWithCommas("operation", &given.operations), Key("producer", &given.producer),
                   Key("consumer", &given.consumer), KeyWithCommas("topic", &given.topics),
                   Key("group", &given.groups), Key("transactional-id", &given.transactional_ids),
                   Key("cluster", &given.cluster), Key("prefixed", &given.prefixed),
                   KeyWithCommas("host", &given.hosts)}));
  if (given.principals.empty() == denied.empty()) {
    return AtLine(item.line, Invalid("an ACL names its principals with either allow or deny"));
  }
  if (!denied.empty() && (given.producer || given.consumer)) {
    return AtLine(item.line, Invalid("producer and consumer go with allow; use operation"));
  }
  given.permission = denied.empty() ? "allow" : "deny";
  if (!denied.empty()) given.principals = denied;
  return given;
}

Status ReadAcls(const Field& section, Manifest& manifest) {
  const Error too_many =
      Invalid("a cluster holds at most " + Grouped(kMaxAclsOfFile) + " ACLs; use prefixes");
  TRY_ASSIGN(const std::vector<Field> items, ItemsOf(section));
  for (const Field& item : items) {
    TRY_ASSIGN(const AclArguments given, ReadAclArguments(item));
    // Before the combinations are made, since three long lists have billions.
    const size_t at_least = given.principals.size() * std::max<size_t>(given.hosts.size(), 1) *
                            (given.topics.size() + given.groups.size() +
                             given.transactional_ids.size() + given.cluster);
    if (at_least > kMaxAclsOfFile) return AtLine(item.line, too_many);
    const Result<std::vector<AclView>> acls = AclsOf(given);
    if (!acls.ok()) return AtLine(item.line, WithKeysForOptions(acls.error()));
    for (const AclView& acl : *acls) manifest.acls.push_back({item.line, acl});
    if (manifest.acls.size() > kMaxAclsOfFile) return AtLine(item.line, too_many);
  }
  return {};
}

Status ReadQuotas(const Field& section, Manifest& manifest) {
  std::set<std::pair<std::optional<std::string>, std::optional<std::string>>> seen;
  TRY_ASSIGN(const std::vector<Field> items, ItemsOf(section));
  for (const Field& item : items) {
    QuotaArguments given;
    TRY(ReadOptions(
        item, {Key("for-user", &given.user), Key("default-user", &given.default_user),
               Key("for-client", &given.client_id), Key("default-client", &given.default_client),
               Key("produce", &given.produce), Key("fetch", &given.fetch)}));
    const Result<QuotaView> quota = QuotaOf(given);
    if (!quota.ok()) return AtLine(item.line, WithKeysForOptions(quota.error()));
    if (std::max(quota->user.value_or("").size(), given.client_id.size()) > kMaxQuotaNameBytes) {
      return AtLine(item.line, Invalid("the names in a quota have at most 255 bytes"));
    }
    if (!seen.emplace(quota->user, quota->client_id).second) {
      return AtLine(item.line, Invalid(WhomText(*quota) + " has two quotas; keep one"));
    }
    manifest.quotas.push_back({item.line, *quota});
  }
  return {};
}

Status ReadSection(const Field& section, Manifest& manifest) {
  if (section.key == "topics") return ReadTopics(section, manifest);
  if (section.key == "queues") return ReadQueues(section, manifest);
  if (section.key == "acls") return ReadAcls(section, manifest);
  if (section.key == "quotas") return ReadQuotas(section, manifest);
  return UnknownKey(section, {"topics", "queues", "acls", "quotas"});
}

}  // namespace

Result<Manifest> ParseManifest(const std::string& text) {
  TRY_ASSIGN(const Field document, ParseDocument(text));
  TRY_ASSIGN(const std::vector<Field> sections, FieldsOf(document));
  // A script that failed to write the file must not be told that the cluster matches it.
  if (sections.empty()) {
    return AtLine(1, Invalid("the file is empty; give topics, queues, acls or quotas"));
  }
  Manifest manifest;
  for (const Field& section : sections) TRY(ReadSection(section, manifest));
  return manifest;
}

std::string CanonicalValue(const std::string& key, const std::string& value) {
  const std::string lower = LowerCase(Trimmed(value));
  const bool is_flag = (lower == "true" || lower == "false") && key != server::kDeadLetterTopicKey;
  return is_flag ? lower : std::string(Trimmed(value));
}

std::string ValueWithUnit(const std::string& key, const std::string& value) {
  const int64_t number = ParseInteger(value).value_or(0);
  if (number <= 0) return value;
  std::string text = key.ends_with(".bytes") ? BytesText(number) : DurationText(number);
  std::erase(text, ' ');
  const Result<Settings> read = WithoutUnits({{key, text}});
  return read.ok() && read->at(key) == value ? text : value;
}

}  // namespace jangada::client::apply
