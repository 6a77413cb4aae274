// The questions are asked on the client's loop.
#include "client/consumer/group_news.h"

#include <chrono>
#include <utility>

#include "base/monotonic_wait.h"

namespace jangada::client {

GroupNews::GroupNews(Core& core, std::string group, Consumer& reader)
    : core_(core), group_(std::move(group)), reader_(&reader) {}

void GroupNews::Detach() {
  const std::lock_guard lock(mutex_);
  reader_ = nullptr;
}

void GroupNews::Notify() {
  const std::lock_guard lock(mutex_);
  has_news_ = true;
  notified_.notify_one();
  if (reader_ != nullptr) reader_->Wakeup();
}

void GroupNews::Await(int64_t timeout_ms) {
  std::unique_lock lock(mutex_);
  MonotonicWaitFor(notified_, lock, std::chrono::milliseconds(timeout_ms),
                   [this] { return has_news_; });
  has_news_ = false;
}

void GroupNews::AskOffsets(std::vector<TopicPartition> partitions) {
  std::unique_lock lock(mutex_);
  offsets_.reset();
  const uint64_t question = ++question_;
  lock.unlock();
  core_.loop.Post([self = shared_from_this(), question, partitions = std::move(partitions)] {
    Core& core = self->core_;
    const std::string node = core.nodes.Next();
    const auto on_answer = [self, question, node](Reply<std::vector<GroupOffset>> reply) {
      if (!reply.ok() && reply.failure().retriable) self->core_.nodes.Failed(node);
      {
        const std::lock_guard answering(self->mutex_);
        if (question == self->question_) self->offsets_ = std::move(reply);
      }
      self->Notify();
    };
    core.wire.FetchOffsets(node, self->group_, partitions, core.options.try_timeout_ms, on_answer);
  });
}

std::optional<Reply<std::vector<GroupOffset>>> GroupNews::TakeOffsets() {
  const std::lock_guard lock(mutex_);
  return std::exchange(offsets_, std::nullopt);
}

void GroupNews::LookFor(const std::string& topic) {
  core_.loop.Post([weak = weak_from_this(), &core = core_, topic] {
    core.wire.DescribeTopic(core.nodes.Next(), topic, core.options.try_timeout_ms,
                            [weak, topic](const Reply<TopicsView>& reply) {
                              if (const auto self = weak.lock()) self->OnTopic(topic, reply);
                            });
  });
}

void GroupNews::OnTopic(const std::string& topic, const Reply<TopicsView>& reply) {
  if (reply.ok()) {
    missing_.erase(topic);
  } else if (reply.error().code == ErrorCode::kUnknownTopic && missing_.insert(topic).second) {
    core_.Warn("there is no topic '" + topic + "'; group '" + group_ +
               "' reads it once it is created");
  }
}

}  // namespace jangada::client
