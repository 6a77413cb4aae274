// FirstTopics: the topics of a GroupConsumer as they were at its first Poll. All records of a
// partition that came later lie behind "the end". Any thread; answers may outlive the consumer.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/group_news.h"
#include "client/core.h"
#include "jangada/group.h"

namespace jangada::client {

class FirstTopics : public std::enable_shared_from_this<FirstTopics> {
 public:
  /// `news` is notified when the last answer has come.
  FirstTopics(Core& core, std::shared_ptr<GroupNews> news);

  /// Does not block, and asks until a node has answered for each topic. Once.
  void Ask(const std::vector<std::string>& topics);
  bool is_asking() const;
  /// Why it still asks; empty: nothing is wrong.
  std::string trouble() const;

  /// Whether the partition did not exist then. False if that is not known.
  bool IsYounger(const GroupOffset& partition) const;

 private:
  struct Topic {
    std::string id;
    size_t partitions = 0;  // 0: it did not exist
  };

  // On the loop.
  void AskFor(const std::string& topic, size_t tries);
  void OnAnswer(const std::string& topic, size_t tries, const std::string& node,
                const Reply<TopicsView>& reply);

  Core& core_;
  const std::shared_ptr<GroupNews> news_;

  // Under mutex_.
  mutable std::mutex mutex_;
  std::set<std::string> unanswered_;
  std::map<std::string, Topic> topics_;  // without those that the user may not describe
  std::string trouble_;
};

}  // namespace jangada::client
