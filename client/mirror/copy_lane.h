// CopyLane: one thread that fetches from one broker of the source and imports what it gets, round
// after round. It holds one answer at a time, so its memory does not grow with the backlog.
#pragma once

#include <cstdint>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "client/mirror/clock.h"
#include "client/mirror/copy_table.h"

namespace jangada::client::mirror {

/// What the threads of one mirroring process share. All outlive them.
struct MirrorParts {
  const SourceOptions& source;
  const Target& target;
  const NamePattern& topics;
  const NamePattern& groups;
  CopyTable& table;
  const Stop& stop;
};

class CopyLane {
 public:
  CopyLane(const MirrorParts& parts, int32_t broker, int lane)
      : parts_(parts), broker_(broker), lane_(lane) {}

 private:
  using Taken = std::vector<TakenPartition>;
  using Imports = std::vector<std::pair<const TakenPartition*, ImportPart>>;

  void Run();
  /// Returns how many bytes it has imported.
  size_t CopyOnce(Taken& taken);
  void Resume(const Taken& taken);
  void ConfirmDivergences(const Taken& taken);
  Result<std::optional<Record>> LastRecordOf(const TopicPartition& where,
                                             const v1::MirrorPartition& copy) const;
  /// One answer for each, in their order.
  std::vector<ImportAnswer> Send(Imports& imports) const;
  void Fail(const TakenPartition& partition, const Error& error) const;

  const MirrorParts parts_;
  const int32_t broker_;
  const int lane_;
  Source source_{parts_.source, parts_.stop.requested()};
  int32_t fetch_bytes_ = 0;
  TopicPartition first_;  // of the next fetch, so that all partitions get their turn
  std::jthread thread_{[this] { Run(); }};  // last; it ends once a stop is requested
};

}  // namespace jangada::client::mirror
