// KnownDates: up to which dates a restore point knows of all topics and of all commits. Its
// partitions may be complete up to a later date, and it still lacks a topic that is in no image
// yet, or aborts a transaction whose commit is in no tail yet. A plain value.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "server/backup/tail.h"

namespace jangada::server::backup {

class KnownDates {
 public:
  /// Takes the tails from the newest backwards. `next_group` is that of the point's image.
  void Add(int64_t date_ms, const TailDirectory& directory, uint64_t next_group);

  /// The image of that date has every partition that was created before the answer.
  int64_t TopicsMs(int64_t image_ms) const;
  /// The tails have the decision of every pending commit that was acknowledged before the answer.
  int64_t CommitsMs() const;
  /// The coordinator acknowledged no commit before the answer that only the tail of this date and
  /// later ones have.
  int64_t DecisionsBefore(uint64_t coordinator, int64_t tail_ms) const;

 private:
  /// The tails up to the one of `tail_ms` have what a coordinator acknowledged before `known_ms`.
  struct Decisions {
    int64_t tail_ms = 0;
    int64_t known_ms = 0;
  };

  /// Of the tail before the first one that knows more groups than the image; 0: not found yet.
  int64_t topics_ms_ = std::numeric_limits<int64_t>::max();
  std::map<uint64_t, std::vector<Decisions>> decisions_;  // by coordinator, the newest first
  int32_t coordinators_ = 0;
  /// Of the newest tail that was written before there were coordinators, or by an older program.
  std::optional<int64_t> without_coordinators_ms_;
  int64_t oldest_ms_ = 0;
};

}  // namespace jangada::server::backup
