// Whether mirrors may be promoted: one look at both clusters, and what it shows to be missing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/mirror/target.h"

namespace jangada::client::mirror {

struct CutOverView {
  SourceCluster cluster;  // without the topics that are promoted already
  v1::DescribeMirrorsResponse mirrors;
  std::map<TopicPartition, int64_t> ends;  // at the source
  std::map<TopicPartition, int64_t> stable_ends;
  SourceGroups groups;
  Status confirmed;  // that the ends are all there, and from leaders who still lead
};

/// Blocks.
Result<CutOverView> LookAtCutOver(Source& source, const Target& target, const NamePattern& topics,
                                  const NamePattern& groups);

/// Blocks. The error names the first partition that has no answer.
Result<std::map<TopicPartition, int64_t>> ReadBounds(Source& source, const SourceCluster& cluster,
                                                     Bound bound);

/// Blocks. Whether the leaders in `cluster` still lead: see Source::ConfirmLeaders. The error names
/// the first partition of which that is not known.
Status ConfirmAllLeaders(Source& source, const NamePattern& topics, const SourceCluster& cluster);

struct Obstacle {
  std::string text;
  bool may_pass = true;  // by waiting
};

/// Empty: the copies are complete, and nobody uses the source. Pure.
std::vector<Obstacle> ObstaclesOf(const CutOverView& view);

}  // namespace jangada::client::mirror
