#include "server/cluster/topic_config.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/text.h"
#include "base/utf8.h"

namespace jangada::server {
namespace {

constexpr int64_t kMaxBatchBytes = 16 << 20;  // a batch must fit the window to one follower
constexpr int64_t kInt64Max = std::numeric_limits<int64_t>::max();
constexpr int64_t kInt32Max = std::numeric_limits<int32_t>::max();

/// One key: how its text becomes a part of TopicConfig, and what it means.
struct Key {
  std::string_view name;
  std::string_view default_value;
  std::string_view allowed;  // ends the sentence "... must be"
  bool (*set)(std::string_view value, TopicConfig* config);
  std::string_view documentation;
};

template <class Int>
bool SetNumber(std::string_view text, int64_t low, int64_t high, Int* to) {
  const std::optional<int64_t> value = ParseInteger(text);
  if (!value || *value < low || *value > high) return false;
  *to = static_cast<Int>(*value);
  return true;
}

/// As Kafka reads values: "\tFALSE\r" is false, and is described so.
std::string AsUnderstood(std::string_view text) {
  for (const char* flag : {"true", "false"}) {
    if (EqualsIgnoringCase(Trimmed(text), flag)) return flag;
  }
  return std::string(Trimmed(text));
}

bool SetTimestampType(std::string_view text, TopicConfig* config) {
  if (text == "CreateTime") {
    config->timestamp_type = TimestampType::kCreateTime;
  } else if (text == "LogAppendTime") {
    config->timestamp_type = TimestampType::kLogAppendTime;
  } else {
    return false;
  }
  return true;
}

bool SetCompression(std::string_view text, TopicConfig* config) {
  if (text == "gzip") config->compression = Compression::kGzip;
  if (text == "snappy") config->compression = Compression::kSnappy;
  if (text == "lz4") config->compression = Compression::kLz4;
  if (text == "zstd") config->compression = Compression::kZstd;
  return config->compression != Compression::kNone || text == "producer" || text == "uncompressed";
}

/// nullopt: the text is none.
std::optional<CleanupPolicy> ReadCleanupPolicy(std::string_view text) {
  const size_t comma = std::min(text.find(','), text.size());
  const std::string_view first = Trimmed(text.substr(0, comma));
  const std::string_view second = comma < text.size() ? Trimmed(text.substr(comma + 1)) : first;
  const auto is_known = [](std::string_view one) { return one == "delete" || one == "compact"; };
  if (!text.empty() && !(is_known(first) && is_known(second))) return std::nullopt;
  return CleanupPolicy{.compacts = first == "compact" || second == "compact",
                       .deletes = first == "delete" || second == "delete"};
}

/// Whether the topic compacts is not for its settings alone to say: see TopicInfo::compacts.
bool SetCleanupPolicy(std::string_view text, TopicConfig* config) {
  const std::optional<CleanupPolicy> policy = ReadCleanupPolicy(text);
  if (policy) config->deletes_old = policy->deletes;
  return policy.has_value();
}

bool SetDirtyRatio(std::string_view text, TopicConfig* config) {
  const std::optional<double> ratio = ParseNumber(text);
  if (ratio) config->min_cleanable_dirty_ratio = *ratio;
  return ratio && *ratio >= 0 && *ratio <= 1;
}

bool SetFlag(std::string_view text, bool* to) {
  *to = EqualsIgnoringCase(text, "true");
  return *to || EqualsIgnoringCase(text, "false");
}

/// Kafka's -2 stands for the limit of the whole log, which holds in any case.
bool SetLocalLimit(std::string_view text, int64_t* to) {
  const bool valid = SetNumber(text, -2, kInt64Max, to);
  *to = std::max<int64_t>(*to, -1);
  return valid;
}

// ---- keys of Kafka that tools set, and that change nothing here ----

constexpr std::string_view kNoEffect =
    "Accepted for compatibility with Kafka's tools; changes nothing here.";

constexpr Key IgnoredNumber(std::string_view name, std::string_view default_value) {
  return {name, default_value, "a number of 0 or more",
          [](std::string_view text, TopicConfig*) {
            int64_t ignored = 0;
            return SetNumber(text, 0, kInt64Max, &ignored);
          },
          kNoEffect};
}

constexpr Key IgnoredFlag(std::string_view name, std::string_view default_value = "false") {
  return {name, default_value, "true or false",
          [](std::string_view text, TopicConfig*) {
            return EqualsIgnoringCase(text, "true") || EqualsIgnoringCase(text, "false");
          },
          kNoEffect};
}

constexpr Key IgnoredText(std::string_view name, std::string_view default_value) {
  return {name, default_value, "text", [](std::string_view, TopicConfig*) { return true; },
          kNoEffect};
}

/// Alphabetical. The only place that knows which keys there are.
constexpr std::array kKeys = {
    Key{"cleanup.policy", "delete", "delete, compact, or both with a comma between",
        SetCleanupPolicy,
        "How old records go: delete removes them by age and size, compact when a newer record has "
        "the same key."},
    IgnoredText("compression.gzip.level", "-1"),
    IgnoredText("compression.lz4.level", "9"),
    Key{"compression.type", "producer", "producer, uncompressed, gzip, lz4, snappy or zstd",
        SetCompression,
        "The codec for batches that arrive uncompressed. Compressed ones stay as their producer "
        "sent them."},
    IgnoredText("compression.zstd.level", "3"),
    Key{"delete.retention.ms", "86400000", "a number of milliseconds of 0 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 0, kInt64Max, &config->delete_retention_ms);
        },
        "A compacted topic keeps a tombstone for so long after every replica has removed the "
        "records that it deletes, in milliseconds."},
    IgnoredFlag("errors.deadletterqueue.group.enable"),
    IgnoredNumber("file.delete.delay.ms", "60000"),
    IgnoredNumber("flush.messages", "9223372036854775807"),
    IgnoredNumber("flush.ms", "9223372036854775807"),
    IgnoredText("follower.replication.throttled.replicas", ""),
    IgnoredNumber("index.interval.bytes", "4096"),
    IgnoredText("leader.replication.throttled.replicas", ""),
    Key{"local.retention.bytes", "-2", "a number of bytes per partition, or -2 for retention.bytes",
        [](std::string_view text, TopicConfig* config) {
          return SetLocalLimit(text, &config->local_retention_bytes);
        },
        "With remote.storage.enable, uploaded records beyond this size leave the disk, in bytes."},
    Key{"local.retention.ms", "-2", "a number of milliseconds, or -2 for retention.ms",
        [](std::string_view text, TopicConfig* config) {
          return SetLocalLimit(text, &config->local_retention_ms);
        },
        "With remote.storage.enable, uploaded records older than this leave the disk, in "
        "milliseconds."},
    Key{"max.compaction.lag.ms", "9223372036854775807", "a number of milliseconds of 1 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 1, kInt64Max, &config->max_compaction_lag_ms);
        },
        "A partition is compacted, however little of it is dirty, once a dirty record is so old, "
        "in milliseconds."},
    Key{"max.message.bytes", "1048588", "a number of bytes from 0 to 2147483647",
        [](std::string_view text, TopicConfig* config) {
          const bool valid = SetNumber(text, 0, kInt32Max, &config->max_message_bytes);
          config->max_message_bytes = std::min(config->max_message_bytes, kMaxBatchBytes);
          return valid;
        },
        "Largest record batch that is accepted, in bytes, as it was sent; never more than 16 MiB."},
    IgnoredFlag("message.downconversion.enable", "true"),
    IgnoredText("message.format.version", "3.0-IV1"),
    Key{"message.timestamp.after.max.ms", "3600000", "a number of milliseconds of 0 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 0, kInt64Max, &config->timestamp_after_max_ms);
        },
        "With CreateTime a record is refused that is stamped further ahead of the leader's clock, "
        "in milliseconds."},
    Key{"message.timestamp.before.max.ms", "9223372036854775807",
        "a number of milliseconds of 0 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 0, kInt64Max, &config->timestamp_before_max_ms);
        },
        "With CreateTime a record is refused that is stamped further behind the leader's clock, in "
        "milliseconds."},
    Key{"message.timestamp.difference.max.ms", "9223372036854775807",
        "a number of milliseconds of 0 or more",
        [](std::string_view text, TopicConfig*) {
          int64_t ignored = 0;
          return SetNumber(text, 0, kInt64Max, &ignored);
        },
        "Gone from Kafka 4; accepted for older scripts, changes nothing. Set "
        "message.timestamp.after.max.ms and message.timestamp.before.max.ms."},
    Key{"message.timestamp.type", "CreateTime", "CreateTime or LogAppendTime", SetTimestampType,
        "Whose clock stamps a record: the producer's, or the leader's when it appends it."},
    Key{"min.cleanable.dirty.ratio", "0.5", "a number from 0 to 1, such as 0.5", SetDirtyRatio,
        "A partition is compacted once this share of its bytes came after its last compaction."},
    Key{"min.compaction.lag.ms", "0", "a number of milliseconds of 0 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 0, kInt64Max, &config->min_compaction_lag_ms);
        },
        "Compaction spares records that are younger than this, in milliseconds."},
    Key{"min.insync.replicas", "1", "a number from 1 to 99",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 1, 99, &config->min_insync_replicas);
        },
        "Accepted for compatibility: a record is acknowledged when a majority of the replicas has "
        "synced it, whatever is set here."},
    IgnoredFlag("preallocate"),
    Key{"producer.id.expiration.ms", "86400000", "a number of milliseconds of 1 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 1, kInt64Max, &config->producer_id_expiration_ms);
        },
        "An idempotent producer that sent nothing for so long is forgotten, in milliseconds."},
    IgnoredText("remote.copy.lag.bytes", "-1"),
    IgnoredText("remote.copy.lag.ms", "0"),
    Key{"remote.log.copy.disable", "false", "true or false",
        [](std::string_view text, TopicConfig* config) {
          config->uploads = !EqualsIgnoringCase(text, "true");
          return !config->uploads || EqualsIgnoringCase(text, "false");
        },
        "The topic's records are not uploaded to the bucket, so a restore lacks them."},
    IgnoredFlag("remote.log.delete.on.disable"),
    Key{"remote.storage.enable", "false", "true or false",
        [](std::string_view text, TopicConfig* config) { return SetFlag(text, &config->tiers); },
        "Uploaded records leave the disk by local.retention.ms and local.retention.bytes, and are "
        "read from the bucket."},
    Key{"retention.bytes", "-1", "a number of bytes per partition, or -1 for no limit",
        [](std::string_view text, TopicConfig* config) {
          const bool valid = SetNumber(text, -kInt64Max, kInt64Max, &config->retention_bytes);
          config->retention_bytes = std::max<int64_t>(config->retention_bytes, -1);
          return valid;
        },
        "The oldest records of a partition beyond this size are removed, in bytes; -1: no limit."},
    Key{"retention.ms", "604800000", "a number of milliseconds, or -1 for no limit",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, -1, kInt64Max, &config->retention_ms);
        },
        "Records older than this are removed, in milliseconds; -1: never."},
    IgnoredNumber("segment.bytes", "1073741824"),
    IgnoredNumber("segment.index.bytes", "10485760"),
    IgnoredNumber("segment.jitter.ms", "0"),
    Key{"segment.ms", "604800000", "a number of milliseconds of 1 or more",
        [](std::string_view text, TopicConfig* config) {
          return SetNumber(text, 1, kInt64Max, &config->segment_ms);
        },
        "Less than 1 MiB of dirty records is compacted only once it is so old, and the newest "
        "records are spared for so long, but for a minute at most; in milliseconds."},
    IgnoredFlag("unclean.leader.election.enable"),
};

std::string KnownKeys() {
  std::string names;
  for (const Key& key : kKeys) {
    if (!names.empty()) names += ", ";
    names += key.name;
  }
  return names;
}

Status SetOne(std::string_view name, std::string_view value, TopicConfig* config) {
  for (const Key& key : kKeys) {
    if (key.name != name) continue;
    if (key.set(Trimmed(value), config)) return Status();
    return Error{ErrorCode::kInvalidArgument, "topic config " + std::string(name) + " is '" +
                                                  std::string(value) + "' but must be " +
                                                  std::string(key.allowed)};
  }
  return Error{ErrorCode::kInvalidArgument,
               "unknown topic config '" + std::string(name) + "'; there are: " + KnownKeys()};
}

}  // namespace

Status CheckTopicName(std::string_view name) {
  const auto is_legal = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (name.empty() || name.size() > kMaxTopicNameBytes || name == "." || name == ".." ||
      !std::all_of(name.begin(), name.end(), is_legal)) {
    return Error{ErrorCode::kInvalidArgument,
                 "'" + ToUtf8(name.substr(0, kMaxTopicNameBytes)) +
                     "' is not a valid topic name: use 1 to 249 of the letters a-z and A-Z, "
                     "digits, '.', '_' and '-', but not '.' or '..' alone"};
  }
  return {};
}

Result<TopicConfig> ParseTopicConfig(const std::map<std::string, std::string>& overrides) {
  TopicConfig config;
  for (const auto& [name, value] : overrides) TRY(SetOne(name, value, &config));
  if (!config.deletes_old) config.retention_ms = config.retention_bytes = -1;
  return config;
}

std::map<std::string, std::string> ValidOverrides(std::map<std::string, std::string> stored) {
  std::erase_if(stored,
                [](const auto& one) { return !ValidateTopicConfig(one.first, one.second).ok(); });
  return stored;
}

CleanupPolicy CleanupPolicyOf(const std::map<std::string, std::string>& overrides) {
  const auto found = overrides.find("cleanup.policy");
  if (found == overrides.end()) return {};
  return ReadCleanupPolicy(Trimmed(found->second)).value_or(CleanupPolicy());
}

Status CheckSettingsAgree(const std::map<std::string, std::string>& stored,
                          const std::map<std::string, std::optional<std::string>>& changes) {
  const bool of_lags =
      changes.contains("min.compaction.lag.ms") || changes.contains("max.compaction.lag.ms");
  if (!of_lags && !changes.contains("remote.storage.enable") &&
      !changes.contains("cleanup.policy")) {
    return {};
  }
  std::map<std::string, std::string> after = ValidOverrides(stored);
  for (const auto& [key, value] : changes) {
    after.erase(key);
    if (value) after[key] = *value;
  }
  TRY_ASSIGN(const TopicConfig config, ParseTopicConfig(after));
  if (config.tiers && CleanupPolicyOf(after).compacts) {
    return Error{ErrorCode::kInvalidArgument,
                 "remote.storage.enable does not go with cleanup.policy=compact: a compacted topic "
                 "is backed up, and stays on the disks"};
  }
  if (!of_lags || config.min_compaction_lag_ms <= config.max_compaction_lag_ms) return {};
  return Error{ErrorCode::kInvalidArgument,
               "min.compaction.lag.ms would be " + std::to_string(config.min_compaction_lag_ms) +
                   " and max.compaction.lag.ms " + std::to_string(config.max_compaction_lag_ms) +
                   ": the first must not be greater than the second"};
}

Status ValidateTopicConfig(std::string_view key, std::string_view value) {
  TopicConfig ignored;
  return SetOne(key, value, &ignored);
}

bool HasKafkasEffect(std::string_view key, std::string_view value) {
  if (key == "compression.type") return Trimmed(value) != "uncompressed";
  if (key == "max.message.bytes") return ParseInteger(Trimmed(value)) <= kMaxBatchBytes;
  if (key == "min.insync.replicas") return false;
  const auto* const known = std::ranges::find(kKeys, key, &Key::name);
  return known == kKeys.end() || known->documentation != kNoEffect;
}

Status CheckMinInsyncReplicas(int32_t wanted, int32_t replication_factor) {
  const int32_t majority = replication_factor / 2 + 1;
  if (wanted <= majority) return {};
  return Error{ErrorCode::kInvalidArgument,
               "min.insync.replicas is " + std::to_string(wanted) +
                   ", but records are acknowledged when a majority of the " +
                   std::to_string(replication_factor) + " replicas has them: set at most " +
                   std::to_string(majority)};
}

int32_t EffectiveMinInsyncReplicas(int32_t wanted, int32_t replication_factor) {
  return wanted == 2 && replication_factor == 1 ? 1 : wanted;
}

std::vector<TopicConfigRow> DescribeTopicConfig(
    const std::map<std::string, std::string>& overrides) {
  std::vector<TopicConfigRow> rows;
  for (const Key& key : kKeys) {
    TopicConfigRow row{.name = std::string(key.name),
                       .value = std::string(key.default_value),
                       .default_value = std::string(key.default_value),
                       .is_default = true,
                       .documentation = std::string(key.documentation)};
    if (auto it = overrides.find(row.name);
        it != overrides.end() && ValidateTopicConfig(it->first, it->second).ok()) {
      row.value = AsUnderstood(it->second);
      row.is_default = false;
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace jangada::server
