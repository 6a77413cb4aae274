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

/// "the last 7d", "1 GiB a partition", or both.
std::string LimitsText(const Retention& limits);

}  // namespace jangada::client
