#include "client/routing/node_ring.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace jangada::client {

NodeRing::NodeRing(std::vector<std::string> bootstrap) {
  CHECK(!bootstrap.empty());
  for (std::string& address : bootstrap) nodes_.push_back({std::move(address), true, 0});
}

void NodeRing::Learn(const std::vector<std::string>& addresses) {
  const std::lock_guard lock(mutex_);
  const auto listed = [&](const std::string& address) {
    return std::find(addresses.begin(), addresses.end(), address) != addresses.end();
  };
  std::erase_if(nodes_, [&](const Node& node) { return !node.bootstrap && !listed(node.address); });
  for (const std::string& address : addresses) {
    const bool known = std::any_of(nodes_.begin(), nodes_.end(),
                                   [&](const Node& node) { return node.address == address; });
    if (!known && !address.empty()) nodes_.push_back({address, false, 0});
  }
}

std::string NodeRing::Next() const {
  const std::lock_guard lock(mutex_);
  return std::min_element(nodes_.begin(), nodes_.end(),
                          [](const Node& a, const Node& b) { return a.failed_at < b.failed_at; })
      ->address;
}

void NodeRing::Failed(const std::string& address) {
  const std::lock_guard lock(mutex_);
  for (Node& node : nodes_) {
    if (node.address != address) continue;
    node.failed_at = ++failures_;
    node.confirmed_at_us.reset();
  }
}

bool NodeRing::AllFailed() const {
  const std::lock_guard lock(mutex_);
  return std::all_of(nodes_.begin(), nodes_.end(),
                     [](const Node& node) { return node.failed_at != 0; });
}

void NodeRing::Answered(const std::string& address) {
  const std::lock_guard lock(mutex_);
  for (Node& node : nodes_) {
    if (node.address == address) node.failed_at = 0;
  }
}

void NodeRing::Confirm(const std::string& address, const std::string& cluster_id, int64_t now_us) {
  const std::lock_guard lock(mutex_);
  cluster_id_ = cluster_id;
  for (Node& node : nodes_) {
    if (node.address == address) node.confirmed_at_us = now_us;
  }
}

bool NodeRing::IsConfirmed(const std::string& address, int64_t since_us) const {
  const std::lock_guard lock(mutex_);
  const auto node = std::ranges::find(nodes_, address, &Node::address);
  return node != nodes_.end() && node->confirmed_at_us > since_us;
}

bool NodeRing::IsForeign(const std::string& address, const std::string& cluster_id) const {
  if (IsBootstrap(address)) return false;
  const std::lock_guard lock(mutex_);
  return !cluster_id_.empty() && cluster_id != cluster_id_;
}

bool NodeRing::IsBootstrap(const std::string& address) const {
  const std::lock_guard lock(mutex_);
  const auto node = std::ranges::find(nodes_, address, &Node::address);
  return node != nodes_.end() && node->bootstrap;
}

size_t NodeRing::size() const {
  const std::lock_guard lock(mutex_);
  return nodes_.size();
}

}  // namespace jangada::client
