// What a switch would cost a queue. Its copy has only a start offset in each partition, so the
// finished jobs after that offset run again, and no job is dead there. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/mirror/source/groups.h"

namespace jangada::client::mirror {

/// A start offset may trail what its queue has finished. Where a partition has no unfinished job,
/// this moves it to the end. REQUIRES: the source is quiet.
void SkipFinishedJobs(SourceGroup& queue, const std::map<TopicPartition, int64_t>& ends);

/// One sentence for each kind of loss; none if the queue goes on exactly where it was.
/// REQUIRES: SkipFinishedJobs has run.
std::vector<std::string> LossesOfQueue(const SourceGroup& queue,
                                       const std::map<TopicPartition, int64_t>& ends);

}  // namespace jangada::client::mirror
