#include "client/routing/metadata.h"

#include <algorithm>
#include <utility>

namespace jangada::client {
namespace {

/// Metadata are answered from memory: a node that takes longer than a quarter of a try hangs, and
/// another is asked.
constexpr int64_t kShortestAskTimeoutMs = 500;
/// A topic that was not asked for so long is asked for at once.
constexpr int64_t kQuietUs = 1'000'000;
/// A node may not have heard yet of a topic that was made a moment ago.
constexpr int64_t kUnknownTopicGraceUs = 1'000'000;
/// A leader that failed is tried directly again after so long.
constexpr int64_t kDetourUs = 30'000'000;

/// The node that answered hears no controller. Or it is in a minority with the controller, and so
/// may not know the leaders on the other side.
bool MayBeOutdated(const TopicsView& view) {
  if (view.controller == 0) return true;
  if (2 * std::ranges::count_if(view.nodes, &NodeView::live) > std::ssize(view.nodes)) return false;
  const auto lacks_leader = [&view](const TopicView::Partition& partition) {
    const auto leader = std::ranges::find(view.nodes, partition.leader, &NodeView::id);
    return leader == view.nodes.end() || !leader->live;
  };
  return !view.topics.empty() && std::ranges::any_of(view.topics.front().partitions, lacks_leader);
}

}  // namespace

Metadata::Metadata(Executor& loop, Wire& wire, NodeRing& nodes, const ClientOptions& options)
    : loop_(loop), wire_(wire), nodes_(nodes), options_(options) {}

std::optional<int32_t> Metadata::PartitionCount(const std::string& topic) const {
  const auto it = topics_.find(topic);
  if (it == topics_.end() || !it->second.known) return std::nullopt;
  return static_cast<int32_t>(it->second.leaders.size());
}

std::string Metadata::LeaderOf(const TopicPartition& where) const {
  const auto it = topics_.find(where.topic);
  if (it == topics_.end()) return {};
  const auto& leaders = it->second.leaders;
  const auto partition = static_cast<size_t>(where.partition);
  return partition < leaders.size() ? leaders[partition] : std::string();
}

int64_t Metadata::AsOfUs(const std::string& topic) const {
  const auto it = topics_.find(topic);
  return it == topics_.end() ? 0 : it->second.as_of_us;
}

std::string Metadata::TopicId(const std::string& topic) const {
  const auto it = topics_.find(topic);
  return it == topics_.end() ? std::string() : it->second.id;
}

int64_t Metadata::UnknownSinceUs(const std::string& topic) const {
  const auto it = topics_.find(topic);
  if (it == topics_.end() || IsStale(it->second)) return 0;
  return it->second.unknown_since_us;
}

std::string Metadata::TroubleOf(const std::string& topic) const {
  const auto it = topics_.find(topic);
  return it == topics_.end() ? std::string() : it->second.trouble;
}

std::optional<Error> Metadata::RefusalOf(const std::string& topic) const {
  const auto it = topics_.find(topic);
  if (it == topics_.end() || !it->second.refused) return std::nullopt;
  return Error{ErrorCode::kPermissionDenied, it->second.trouble};
}

bool Metadata::IsGone(const std::string& topic) const {
  const int64_t since_us = UnknownSinceUs(topic);
  return since_us != 0 && loop_.NowUs() - since_us > kUnknownTopicGraceUs;
}

bool Metadata::IsStale(const Topic& topic) const {
  return loop_.NowUs() - topic.asked_at_us > kQuietUs;
}

void Metadata::Want(const std::string& name) {
  Topic& topic = topics_[name];
  if (topic.asking || topic.timer != 0) return;
  if (IsStale(topic)) {
    topic.backoff.Reset();
    topic.unknown_since_us = 0;  // it may exist by now
  }
  const int64_t wait_us = topic.backoff.NextUs(options_);
  if (wait_us == 0) return Ask(name);
  topic.timer = loop_.After(wait_us, [this, name] {
    topics_[name].timer = 0;
    Ask(name);
  });
}

void Metadata::Refresh(const std::string& name) {
  const Topic& topic = topics_[name];
  if (!topic.asking && topic.timer == 0 && !topic.refused) Ask(name);
}

void Metadata::Follow(const std::string& name) {
  if (topics_[name].followers++ == 0) RefreshLater(name);
}

void Metadata::Unfollow(const std::string& name) {
  Topic& topic = topics_[name];
  if (--topic.followers == 0) loop_.Cancel(topic.refresh);
}

void Metadata::RefreshLater(const std::string& name) {
  topics_[name].refresh = loop_.After(options_.metadata_refresh_ms * 1000, [this, name] {
    Refresh(name);
    RefreshLater(name);
  });
}

void Metadata::Ask(const std::string& name) {
  Topic& topic = topics_[name];
  topic.asking = true;
  topic.asked_at_us = loop_.NowUs();
  const std::string node = nodes_.Next();
  const int64_t timeout_ms = std::max(kShortestAskTimeoutMs, options_.try_timeout_ms / 4);
  wire_.DescribeTopic(node, name, timeout_ms, [this, name, node](Reply<TopicsView> reply) {
    OnAnswer(name, node, std::move(reply));
  });
}

void Metadata::OnAnswer(const std::string& name, const std::string& node, Reply<TopicsView> reply) {
  Topic& topic = topics_[name];
  topic.asking = false;
  topic.trouble = reply.ok() ? std::string() : reply.failure().error.message;
  topic.refused = !reply.ok() && IsRefusal(reply.failure());
  if (reply.ok()) {
    const bool hears = !MayBeOutdated(reply.value());
    hears ? nodes_.Answered(node) : nodes_.Failed(node);
    topic.old_answers = hears ? 0 : topic.old_answers + 1;
    // A node that is cut off from the others says what it remembers: rather another's word.
    if (!hears && topic.old_answers < nodes_.size() && !nodes_.AllFailed()) return Ask(name);
    Adopt(&topic, reply.value());
    DetourFailedLeaders(&topic, reply.value(), node);
  } else if (topic.refused || reply.failure().error.code == ErrorCode::kUnknownTopic) {
    nodes_.Answered(node);
    topic.known = false;
    topic.as_of_us = topic.asked_at_us;
    topic.leaders.clear();
    if (topic.unknown_since_us == 0 && !topic.refused) topic.unknown_since_us = loop_.NowUs();
  } else {
    nodes_.Failed(node);
    if (!nodes_.AllFailed()) {
      Ask(name);  // another node, at once
      return;
    }
  }
  Tell(name);
}

void Metadata::Adopt(Topic* topic, const TopicsView& view) {
  std::map<int32_t, std::string> addresses;
  std::vector<std::string> all;
  for (const NodeView& node : view.nodes) {
    addresses[node.id] = node.grpc_address;
    all.push_back(node.grpc_address);
  }
  nodes_.Learn(all);
  if (view.topics.empty()) return;
  topic->known = true;
  topic->unknown_since_us = 0;
  topic->id = view.topics.front().id;
  topic->as_of_us = topic->asked_at_us;
  topic->leaders.clear();
  topic->last_named.resize(view.topics.front().partitions.size());
  for (const TopicView::Partition& partition : view.topics.front().partitions) {
    // A node that stops hands its partitions over one after the other. The last of them must not
    // pay with a long backoff for the questions about the first.
    int32_t& named = topic->last_named[topic->leaders.size()];
    if (partition.leader != 0 && std::exchange(named, partition.leader) != partition.leader) {
      topic->backoff.Reset();
    }
    const auto leader = addresses.find(partition.leader);
    topic->leaders.push_back(leader == addresses.end() ? std::string() : leader->second);
  }
}

void Metadata::DetourFailedLeaders(Topic* topic, const TopicsView& view,
                                   const std::string& answerer) {
  std::erase_if(failed_at_us_,
                [this](const auto& entry) { return loop_.NowUs() - entry.second > kDetourUs; });
  if (std::ranges::count(view.nodes, answerer, &NodeView::grpc_address) > 0) return;
  for (std::string& leader : topic->leaders) {
    if (!failed_at_us_.contains(leader)) continue;
    wire_.UseAsGateway(answerer);
    leader = answerer;
  }
}

void Metadata::LearnLeader(const TopicPartition& where, const std::string& address) {
  const auto it = topics_.find(where.topic);
  if (it == topics_.end()) return;
  const auto partition = static_cast<size_t>(where.partition);
  if (partition < it->second.leaders.size()) it->second.leaders[partition] = address;
}

void Metadata::NodeFailed(const std::string& address) {
  nodes_.Failed(address);
  failed_at_us_[address] = loop_.NowUs();
  for (auto& [name, topic] : topics_) {
    for (std::string& leader : topic.leaders) {
      if (leader == address) leader.clear();
    }
  }
}

Metadata::ListenerId Metadata::Listen(Callback<const std::string&> listener) {
  listeners_.emplace(++last_listener_, std::move(listener));
  return last_listener_;
}

void Metadata::StopListening(ListenerId id) { listeners_.erase(id); }

void Metadata::Tell(const std::string& name) {
  for (auto& [id, listener] : listeners_) listener(name);
}

}  // namespace jangada::client
