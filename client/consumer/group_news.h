// GroupNews: what reaches a GroupConsumer from other threads while it polls: wake-ups, and the
// answers to the questions that it asks without waiting. Any thread; answers may outlive the
// consumer.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/core.h"
#include "jangada/consumer.h"
#include "jangada/group.h"

namespace jangada::client {

class GroupNews : public std::enable_shared_from_this<GroupNews> {
 public:
  /// `reader` is woken with each piece of news, until Detach.
  GroupNews(Core& core, std::string group, Consumer& reader);
  void Detach();

  void Notify();
  /// Waits for a Notify since the last wait.
  void Await(int64_t timeout_ms);

  /// One try. It replaces an earlier question, whose answer is dropped.
  void AskOffsets(std::vector<TopicPartition> partitions);
  /// nullopt: there is no answer yet. An offset of -1: nothing is committed.
  std::optional<Reply<std::vector<GroupOffset>>> TakeOffsets();

  /// Warns of a topic that does not exist, once each time that it is gone.
  void LookFor(const std::string& topic);

 private:
  void OnTopic(const std::string& topic, const Reply<TopicsView>& reply);

  Core& core_;
  const std::string group_;
  std::set<std::string> missing_;  // the loop's

  // Under mutex_.
  std::mutex mutex_;
  std::condition_variable notified_;
  Consumer* reader_;
  bool has_news_ = false;
  uint64_t question_ = 0;
  std::optional<Reply<std::vector<GroupOffset>>> offsets_;
};

}  // namespace jangada::client
