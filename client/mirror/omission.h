// Omission: something that a mirroring process has selected and does not copy. See MirrorProcess in
// mirror.proto. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/mirror/source/source.h"

namespace jangada::client::mirror {

struct Omission {
  std::string name;
  std::string text;
  bool is_fault = true;
};

struct Omissions {
  std::vector<Omission> topics;
  std::vector<Omission> groups;
};

inline void SortFaultsFirst(std::vector<Omission>& omissions) {
  std::ranges::sort(omissions, [](const Omission& a, const Omission& b) {
    return a.is_fault != b.is_fault ? a.is_fault : a.text < b.text;
  });
}

inline std::string RefusedSetting(const std::string& topic, const std::string& key,
                                  const std::string& why) {
  return topic + " does not get the setting " + key + ": " + why;
}

inline std::string KeptRecords(const TopicPartition& where, int64_t kept_end) {
  return NameOf(where) + " keeps the records below offset " + std::to_string(kept_end) +
         ", which the source may have lost; they expire by the topic's retention, or run: jangada "
         "mirror trim --topics " +
         where.topic;
}

inline std::string LateStart(const TopicPartition& where, int64_t start, int64_t source_start) {
  return NameOf(where) + " begins at " + std::to_string(start) + " here, and at " +
         std::to_string(source_start) +
         " at the source, so only the source has the records between";
}

/// Whether the same call may succeed later, though nobody acts.
inline bool IsPassing(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kTimeout ||
         code == ErrorCode::kShuttingDown || code == ErrorCode::kNotLeader ||
         code == ErrorCode::kThrottled;
}

}  // namespace jangada::client::mirror
