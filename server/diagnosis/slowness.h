// Slowness: the nodes and links that work, but are slow (deviation.h), each under the first cause
// that explains it. A node without processor time also has a slow disk and slow links. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "server/diagnosis/deviation.h"

namespace jangada::diagnosis {

struct Slowness {
  using OfNodes = std::map<int32_t, Deviation>;
  using OfLinks = std::map<std::pair<int32_t, int32_t>, Deviation>;  // the lower id first

  OfNodes starved;     // in permille of the time that it waits
  OfNodes overloaded;  // likewise, but it uses that time itself
  std::set<int32_t>
      late;            // those two, and the nodes that are late like their peers under full load
  OfNodes pausing;     // in pauses a minute
  OfNodes slow_disks;  // in microseconds
  OfNodes slow_reads;  // likewise
  OfNodes stalling_disks;  // in stalls a minute
  OfNodes resending;       // in permille of its packets
  OfLinks losing_large;
  OfLinks delayed;  // in microseconds
  OfLinks narrow;   // likewise, of a large echo
  OfLinks erratic;  // in percent of the echoes

  /// Whether a warning here explains that the node lags, or does not answer in time.
  bool Explains(int32_t node) const;
};

/// `reports`: of the nodes that are up.
Slowness FindSlowness(const std::map<int32_t, const v1::NodeReport*>& reports);

}  // namespace jangada::diagnosis
