#include "server/cluster/queue_view.h"

#include <map>
#include <utility>

namespace jangada::server {

std::vector<QueueBacklog> SumByTopic(std::vector<QueueBacklog> backlogs) {
  std::map<std::pair<std::string, std::string>, QueueBacklog> sums;
  for (const QueueBacklog& one : backlogs) {
    const QueueBacklog none{.queue = one.queue, .topic = one.topic, .partitions = 0};
    sums.try_emplace({one.queue, one.topic}, none).first->second.Add(one);
  }
  backlogs.clear();
  for (auto& [key, sum] : sums) backlogs.push_back(std::move(sum));
  return backlogs;
}

}  // namespace jangada::server
