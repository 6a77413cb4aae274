#include "client/cli/input/retention.h"

#include <algorithm>
#include <vector>

#include "client/cli/input/internal_topics.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Configs = std::map<std::string, std::string>;

/// Nodes describe only the settings that a topic has set. This default is Kafka's, and fixed.
constexpr int64_t kDefaultRetentionMs = 604'800'000;

/// What is no number limits nothing: the node refuses it.
int64_t LimitOf(const Configs& configs, const std::string& key, int64_t by_default) {
  const auto found = configs.find(key);
  return found == configs.end() ? by_default : ParseInteger(Trimmed(found->second)).value_or(-1);
}

}  // namespace

Retention RetentionOf(const Configs& configs) {
  const auto policy = configs.find("cleanup.policy");
  if (policy != configs.end() && policy->second.find("delete") == std::string::npos) return {};
  return {.ms = LimitOf(configs, "retention.ms", kDefaultRetentionMs),
          .bytes = LimitOf(configs, "retention.bytes", -1)};
}

std::optional<Retention> RetentionInEffect(const TopicView& topic) {
  if (topic.configs_hidden || topic.is_mirror || IsInternalTopic(topic.name)) return std::nullopt;
  const Retention limits = RetentionOf(topic.configs);
  return Retention{.ms = std::max<int64_t>(limits.ms, -1),
                   .bytes = std::max<int64_t>(limits.bytes, -1)};
}

std::string RetentionText(const TopicView& topic) {
  TopicView promoted = topic;
  promoted.is_mirror = false;
  const std::optional<Retention> limits = RetentionInEffect(promoted);
  if (!limits) return "";
  std::string text = *limits == Retention() ? "no limit of age or size" : LimitsText(*limits);
  if (limits->ms >= 0 && !topic.configs.contains("retention.ms"))
    text += " (retention.ms is the default)";
  return topic.is_mirror ? "as at the source; after a promotion, " + text : text;
}

std::string LimitsText(const Retention& limits) {
  std::vector<std::string> parts;
  if (limits.ms >= 0) parts.push_back("the last " + DurationText(limits.ms));
  if (limits.bytes >= 0) parts.push_back(BytesText(limits.bytes) + " a partition");
  return Joined(parts, " and ");
}

}  // namespace jangada::client
