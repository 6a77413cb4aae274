#include "client/cli/input/retention.h"

#include <algorithm>
#include <cmath>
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

int64_t IfTighter(int64_t after, int64_t before) {
  return after >= 0 && (before < 0 || after < before) ? after : -1;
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

std::optional<Retention> TightenedLimits(const TopicView& topic, const ConfigChanges& changes) {
  Configs configs = topic.configs;
  if (topic.configs_hidden) configs = {{"retention.ms", "-1"}};
  const Retention before = RetentionOf(configs);
  for (const std::string& key : changes.reset) configs.erase(key);
  for (const auto& [key, value] : changes.set) configs[key] = value;
  const Retention after = RetentionOf(configs);
  const Retention tighter{IfTighter(after.ms, before.ms), IfTighter(after.bytes, before.bytes)};
  return tighter == Retention() ? std::nullopt : std::optional(tighter);
}

bool StartsCompaction(const TopicView& topic, const ConfigChanges& changes) {
  const auto after = changes.set.find("cleanup.policy");
  if (topic.compacted || after == changes.set.end()) return false;
  if (after->second.find("compact") == std::string::npos) return false;
  const auto before = topic.configs.find("cleanup.policy");
  if (!topic.awaits_compaction || before == topic.configs.end()) return true;
  const auto deletes = [](const std::string& policy) {
    return policy.find("delete") != std::string::npos;
  };
  return deletes(before->second) != deletes(after->second);
}

int64_t RecordsBeyond(int64_t limit_bytes, int64_t records, int64_t bytes) {
  if (bytes <= limit_bytes) return 0;
  const double share = static_cast<double>(bytes - limit_bytes) / static_cast<double>(bytes);
  return static_cast<int64_t>(std::ceil(share * static_cast<double>(records)));
}

std::string LimitsText(const Retention& limits) {
  std::vector<std::string> parts;
  if (limits.ms >= 0) parts.push_back("the last " + DurationText(limits.ms));
  if (limits.bytes >= 0) parts.push_back(BytesText(limits.bytes) + " a partition");
  return Joined(parts, " and ");
}

}  // namespace jangada::client
