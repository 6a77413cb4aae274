// The questions are asked on the client's loop.
#include "client/consumer/first_topics.h"

#include <utility>

namespace jangada::client {

FirstTopics::FirstTopics(Core& core, std::shared_ptr<GroupNews> news)
    : core_(core), news_(std::move(news)) {}

void FirstTopics::Ask(const std::vector<std::string>& topics) {
  const std::lock_guard lock(mutex_);
  for (const std::string& topic : topics) {
    if (!unanswered_.insert(topic).second) continue;
    core_.loop.Post([self = shared_from_this(), topic] { self->AskFor(topic, 1); });
  }
}

bool FirstTopics::is_asking() const {
  const std::lock_guard lock(mutex_);
  return !unanswered_.empty();
}

std::string FirstTopics::trouble() const {
  const std::lock_guard lock(mutex_);
  return unanswered_.empty() ? "" : trouble_;
}

bool FirstTopics::IsYounger(const GroupOffset& partition) const {
  const std::lock_guard lock(mutex_);
  const auto found = topics_.find(partition.where.topic);
  if (found == topics_.end()) return false;
  if (std::cmp_greater_equal(partition.where.partition, found->second.partitions)) return true;
  return !partition.topic_id.empty() && partition.topic_id != found->second.id;
}

void FirstTopics::AskFor(const std::string& topic, size_t tries) {
  const std::string node = core_.nodes.Next();
  const auto on_answer = [weak = weak_from_this(), topic, tries,
                          node](const Reply<TopicsView>& reply) {
    if (const auto self = weak.lock()) self->OnAnswer(topic, tries, node, reply);
  };
  core_.wire.DescribeTopic(node, topic, core_.options.try_timeout_ms, on_answer);
}

void FirstTopics::OnAnswer(const std::string& topic, size_t tries, const std::string& node,
                           const Reply<TopicsView>& reply) {
  const bool is_missing = !reply.ok() && reply.error().code == ErrorCode::kUnknownTopic;
  // A node that hears of no controller says what it remembers, so the others are asked first.
  const bool asks_again = reply.ok() ? reply.value().controller == 0 && tries < core_.nodes.size()
                                     : !is_missing && reply.failure().retriable;
  std::unique_lock lock(mutex_);
  if (asks_again) {
    if (!reply.ok()) trouble_ = reply.error().message;
    core_.nodes.Failed(node);
    const auto again = [weak = weak_from_this(), topic, tries] {
      if (const auto self = weak.lock()) self->AskFor(topic, tries + 1);
    };
    core_.loop.After(core_.options.max_retry_backoff_ms * 1000, again);
    return;
  }
  if (is_missing) topics_[topic] = {};
  if (reply.ok() && !reply.value().topics.empty()) {
    const TopicView& view = reply.value().topics.front();
    topics_[topic] = {.id = view.id, .partitions = view.partitions.size()};
  }
  unanswered_.erase(topic);
  if (!unanswered_.empty()) return;
  lock.unlock();
  news_->Notify();
}

}  // namespace jangada::client
