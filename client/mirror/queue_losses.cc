#include "client/mirror/queue_losses.h"

#include <algorithm>

namespace jangada::client::mirror {
namespace {

std::string CountOfJobs(int64_t count, const std::string& state) {
  return std::to_string(count) + " " + state + (count == 1 ? " job" : " jobs");
}

}  // namespace

void SkipFinishedJobs(SourceGroup& queue, const std::map<TopicPartition, int64_t>& ends) {
  for (auto& [where, position] : queue.positions) {
    const auto end = ends.find(where);
    if (end != ends.end() && position.offset >= 0 && position.unfinished == 0) {
      position.offset = end->second;
    }
  }
}

std::vector<std::string> LossesOfQueue(const SourceGroup& queue,
                                       const std::map<TopicPartition, int64_t>& ends) {
  int64_t repeated = 0;  // an upper bound: offsets without a job count too
  int64_t dead = 0;
  bool may_hide_dead = false;
  for (const auto& [where, position] : queue.positions) {
    const auto end = ends.find(where);
    if (end == ends.end() || position.offset < 0) continue;
    repeated += std::max<int64_t>(
        end->second - position.offset - std::max<int64_t>(position.unfinished, 0), 0);
    dead += position.dead.value_or(0);
    may_hide_dead |= !position.dead && position.offset > 0 && AreOfJangada(queue.settings);
  }
  const std::string subject = "queue '" + queue.name + "' ";
  std::vector<std::string> losses;
  if (repeated > 0) {
    losses.push_back(subject + "may repeat up to " + CountOfJobs(repeated, "finished"));
  }
  if (dead > 0) losses.push_back(subject + "loses " + CountOfJobs(dead, "dead"));
  if (may_hide_dead) {
    losses.push_back(subject + "loses any dead jobs that it has, which the source's older " +
                     "version does not count");
  }
  return losses;
}

}  // namespace jangada::client::mirror
