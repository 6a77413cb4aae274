// The checked cut-over of `jangada mirror promote`: it waits until nothing is missing and the
// source is quiet, copies the groups' offsets once more, promotes, and then looks at the source
// again. Blocks; the command's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/cli/mirror/mirror_command.h"

namespace jangada::client {

struct CutOverOptions {
  Duration wait{60'000};
  Duration quiet{10'000};
  bool allows_undrained_queues = false;
};

struct CutOver {
  std::vector<std::string> topics;  // also those that were promoted before
  int64_t groups = 0;
  std::vector<std::string> notes;
  std::string listed_notes;  // for people: the first of each kind
};

/// kFailedPrecondition: nothing was promoted, and the obstacles are printed. kDataCorrupt: the
/// topics are promoted, but the source took records meanwhile.
Result<CutOver> PromoteChecked(const Context& context, const MirrorOptions& options,
                               const MirrorSetup& setup, const CutOverOptions& cut_over);

/// Returns once each partition of these topics has the generation of its topic in its log.
Status AwaitGenerations(const Context& context, const MirrorSetup& setup,
                        const std::vector<std::string>& topics, bool as_mirrors);

}  // namespace jangada::client
