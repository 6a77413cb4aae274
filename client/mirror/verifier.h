// Verifier: compares mirrored partitions with their source while both are in use. It rides out
// changes of leaders, and a start that retention moves. Blocks; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "client/mirror/comparison.h"
#include "client/mirror/target.h"

namespace jangada::client::mirror {

struct Verified {
  TopicPartition where;
  ComparedRange range;
  int64_t source_start = 0;
  int64_t source_end = 0;
  SourceLeader leader = {};  // when the comparison began
  Comparison comparison = {};
};

class Verifier {
 public:
  /// `source` and `target` outlive it. `cluster` has the topics to compare. `on_read` gets the
  /// number of offsets of each read at the source.
  Verifier(Source* source, const Target& target, NamePattern topics, SourceCluster cluster,
           std::function<void(int64_t)> on_read = nullptr)
      : source_(*source),
        target_(target),
        topics_(std::move(topics)),
        cluster_(std::move(cluster)),
        on_read_(std::move(on_read)) {}

  /// The source's ends, each from a leader that was confirmed afterwards.
  Result<Ends> ConfirmedEnds();
  /// From `from`, or from the later of the two starts, up to the end that `copy` names.
  /// `source_end`: a confirmed one, read after `copy`.
  Result<Verified> Compare(const v1::MirrorPartition& copy, int64_t source_end, bool is_compacted,
                           int64_t from = 0);
  /// Has the partition store a divergence that Compare has found, if its leader is confirmed.
  /// `mirror`: as it was before the comparison.
  Status StoreDivergence(const Verified& verified, const MirroredTopic& mirror);
  /// A sentence for each consumer group that would skip the next records here, because its offset
  /// lies beyond the copy's end and not beyond the source's. `copy_ends` may be outdated.
  Result<std::vector<std::string>> GroupsBeyondCopies(const NamePattern& groups, Ends copy_ends);

  /// For how long a read is repeated while its partition is unavailable.
  void set_patience_us(int64_t patience_us) { patience_us_ = patience_us; }

 private:
  /// `ask` gets the partition's place, again and again while the patience lasts.
  template <class T>
  Result<T> AskSource(const TopicPartition& where,
                      const std::function<Result<T>(SourcePlace)>& ask);
  Status FollowLeaders(Brokers asked);
  Result<int64_t> SourceBound(const TopicPartition& where, Bound bound);
  ComparedLog SourceLog(const TopicPartition& where);
  ComparedLog CopiedLog(const TopicPartition& where) const;

  Source& source_;
  const Target& target_;
  const NamePattern topics_;
  SourceCluster cluster_;
  const std::function<void(int64_t)> on_read_;
  int64_t patience_us_ = 30'000'000;  // long enough for the source to elect a leader
};

}  // namespace jangada::client::mirror
