// Retention: what the settings of a topic say about how long it keeps its records. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "jangada/cluster.h"

namespace jangada::client {

/// -1: no limit.
struct Retention {
  int64_t ms = -1;
  int64_t bytes = -1;  // of each partition
  friend bool operator==(const Retention&, const Retention&) = default;
};

/// The limits in force for a topic that has set `configs`.
Retention RetentionOf(const std::map<std::string, std::string>& configs);

/// The limits by which the topic deletes records now. nullopt: its settings are hidden, or do not
/// apply, as in a mirror or an internal topic.
std::optional<Retention> RetentionInEffect(const TopicView& topic);
/// The same for people: "the last 7d (retention.ms is the default)". Empty: there is nothing to
/// say.
std::string RetentionText(const TopicView& topic);

/// Those limits that are tighter after the changes than before; nullopt: none is. A topic whose
/// settings are hidden is taken to have had no limits.
std::optional<Retention> TightenedLimits(const TopicView& topic, const ConfigChanges& changes);

/// Whether the changes make a topic compact that does not yet. Where its settings are hidden:
/// whether they may.
bool StartsCompaction(const TopicView& topic, const ConfigChanges& changes);

/// How many of a partition's records lie beyond `limit_bytes`, if all are equally large.
int64_t RecordsBeyond(int64_t limit_bytes, int64_t records, int64_t bytes);

/// "the last 7d", "1 GiB a partition", or both.
std::string LimitsText(const Retention& limits);

}  // namespace jangada::client
