#include "server/cluster/queue_config.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "base/invalid.h"

namespace jangada::server {
namespace queue_keys {
namespace {

struct Setting {
  std::string_view name;
  std::string_view default_value;
  std::string_view wanted;
  bool (*set)(std::string_view text, QueueConfig& config);
  std::string_view documentation;
};

template <int64_t QueueConfig::* kField, int64_t kLeast, int64_t kMost>
bool SetInteger(std::string_view text, QueueConfig& config) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), config.*kField);
  return error == std::errc() && end == text.end() && config.*kField >= kLeast &&
         config.*kField <= kMost;
}

template <bool QueueConfig::* kField>
bool SetBoolean(std::string_view text, QueueConfig& config) {
  config.*kField = text == "true";
  return text == "true" || text == "false";
}

/// ISO 8601's days, hours, minutes and whole seconds: "P1DT12H".
std::optional<int64_t> MillisOfDuration(std::string_view text) {
  constexpr std::array<std::pair<char, int64_t>, 4> kUnits = {
      {{'D', 86'400'000}, {'H', 3'600'000}, {'M', 60'000}, {'S', 1'000}}};
  if (!text.starts_with('P') || text.size() < 3 || text.ends_with('T')) return std::nullopt;
  text.remove_prefix(1);
  int64_t total_ms = 0;
  for (const auto& [letter, unit_ms] : kUnits) {
    if (letter == 'H' && !text.empty()) {
      if (!text.starts_with('T')) return std::nullopt;
      text.remove_prefix(1);
    }
    uint32_t count = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), count);
    if (error != std::errc() || end == text.end() || *end != letter) continue;
    total_ms += count * unit_ms;
    text = {end + 1, text.end()};
  }
  return text.empty() ? std::optional(total_ms) : std::nullopt;
}

bool SetStart(std::string_view text, QueueConfig& config) {
  constexpr std::string_view kByDuration = "by_duration:";
  std::optional<int64_t> ago_ms;
  if (text == "latest") ago_ms = 0;
  if (text == "earliest") ago_ms = INT64_MAX;
  if (text.starts_with(kByDuration)) ago_ms = MillisOfDuration(text.substr(kByDuration.size()));
  config.start_ago_ms = ago_ms.value_or(0);
  return ago_ms.has_value();
}

bool SetIsolation(std::string_view text, QueueConfig& config) {
  config.read_committed = text == "read_committed";
  return config.read_committed || text == "read_uncommitted";
}

bool SetDeadLetterTopic(std::string_view text, QueueConfig& config) {
  config.dead_letter_topic = text;
  return text.empty() || CheckTopicName(text).ok();
}

using C = QueueConfig;
constexpr std::string_view kBoolean = "true or false";
constexpr auto kSettings = std::to_array<Setting>({
    {"errors.deadletterqueue.copy.record.enable", "false", kBoolean,
     SetBoolean<&C::copies_dead_records>,
     "Whether a dead letter has the key, value and headers of its record."},
    {kDeadLetterTopicKey, "", "the name of a topic, or nothing", SetDeadLetterTopic,
     "The topic that gets a letter for each dead record."},
    {kQueueStartKey, "latest", "latest, earliest, or a duration such as by_duration:PT12H",
     SetStart, "Where the queue begins in a topic that it reads for the first time."},
    {"share.deliver.at.enable", "true", kBoolean, SetBoolean<&C::heeds_deliver_at>,
     "Whether records wait for the time in their header jangada-deliver-at."},
    {"share.delivery.count.limit", "5", "a number from 1 to 10000",
     SetInteger<&C::delivery_limit, 1, 10'000>, "A record is dead after so many deliveries."},
    {"share.heartbeat.interval.ms", "5000", "milliseconds from 100 to 60000",
     SetInteger<&C::heartbeat_interval_ms, 100, 60'000>, "Between a worker's heartbeats."},
    {kQueueIsolationKey, "read_uncommitted", "read_committed or read_uncommitted", SetIsolation,
     "Whether the records of open and aborted transactions are delivered."},
    {kKeyOrderKey, "false", kBoolean, SetBoolean<&C::keeps_key_order>,
     "Whether a record waits until all earlier records of its key are finished."},
    {"share.partition.max.record.locks", "2000", "a number from 1 to 10000",
     SetInteger<&C::max_locks, 1, 10'000>, "So many records of a partition may be in flight."},
    {"share.record.lock.duration.ms", "30000", "milliseconds from 1000 to 3600000",
     SetInteger<&C::lock_ms, 1'000, 3'600'000>,
     "A record that is neither settled nor renewed for so long is delivered again."},
    {"share.renew.acknowledge.enable", "true", kBoolean, SetBoolean<&C::allows_renewal>,
     "Whether workers may renew their locks."},
    {"share.retry.backoff.max.ms", "300000", "milliseconds from 0 to a year",
     SetInteger<&C::max_backoff_ms, 0, kMaxQueueDelayMs>, "The back-off doubles up to this."},
    {"share.retry.backoff.ms", "0", "milliseconds from 0 to a year",
     SetInteger<&C::backoff_ms, 0, kMaxQueueDelayMs>,
     "The wait after a record's first failed delivery."},
    {"share.session.timeout.ms", "45000", "milliseconds from 1000 to 1800000",
     SetInteger<&C::session_timeout_ms, 1'000, 1'800'000>,
     "A worker that is silent for so long is no longer listed."},
});

Error UnknownSetting(const std::string& name) {
  constexpr size_t kShownBytes = 100;
  if (name.starts_with("consumer.")) {
    return Invalid("'" + name.substr(0, kShownBytes) +
                   "' cannot be set for one group; the nodes' options groups.consumer_* hold for "
                   "all consumer groups");
  }
  std::string known;
  for (const Setting& setting : kSettings) {
    known += (known.empty() ? "" : ", ") + std::string(setting.name);
  }
  return Invalid("a queue has no setting '" + name.substr(0, kShownBytes) + "'; it has " + known);
}

}  // namespace
}  // namespace queue_keys

int64_t QueueConfig::BackoffAfter(int32_t deliveries) const {
  constexpr int32_t kMostDoublings = 27;  // of a year, without an overflow
  const int64_t doubled = backoff_ms << std::clamp(deliveries - 1, 0, kMostDoublings);
  return std::min(doubled, std::max(backoff_ms, max_backoff_ms));
}

Result<QueueConfig> ParseQueueConfig(const std::map<std::string, std::string>& overrides) {
  using queue_keys::kSettings;
  QueueConfig config;
  for (const auto& [name, value] : overrides) {
    const auto* setting = std::ranges::find(kSettings, name, &queue_keys::Setting::name);
    if (setting == kSettings.end()) return queue_keys::UnknownSetting(name);
    if (value.size() > kMaxTopicNameBytes || !setting->set(value, config)) {
      return Invalid(name + " must be " + std::string(setting->wanted));
    }
  }
  if (config.heartbeat_interval_ms >= config.session_timeout_ms) {
    return Invalid("share.heartbeat.interval.ms must be less than share.session.timeout.ms");
  }
  // A maximum that was asked for also bounds the back-off that a new queue gets unasked.
  if (overrides.contains("share.retry.backoff.max.ms"))
    config.backoff_ms = std::min(config.backoff_ms, config.max_backoff_ms);
  return config;
}

std::vector<TopicConfigRow> DescribeQueueConfig(
    const std::map<std::string, std::string>& overrides) {
  std::vector<TopicConfigRow> rows;
  for (const queue_keys::Setting& setting : queue_keys::kSettings) {
    const auto found = overrides.find(std::string(setting.name));
    const bool is_default = found == overrides.end();
    rows.push_back({.name = std::string(setting.name),
                    .value = is_default ? std::string(setting.default_value) : found->second,
                    .default_value = std::string(setting.default_value),
                    .is_default = is_default,
                    .documentation = std::string(setting.documentation)});
  }
  return rows;
}

}  // namespace jangada::server
