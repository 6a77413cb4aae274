// NodeRing: the nodes that may be asked, and whom to ask next: the one that answered last, until it
// fails. Safe to share: the client's loop and the callers of blocking calls use it.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace jangada::client {

class NodeRing {
 public:
  /// REQUIRES: bootstrap is not empty.
  explicit NodeRing(std::vector<std::string> bootstrap);

  /// Bootstrap nodes stay; of the others those that the cluster still lists.
  void Learn(const std::vector<std::string>& addresses);

  /// The preferred node: it failed longest ago, or never.
  std::string Next() const;
  /// `address` did not answer: the others are tried before it.
  void Failed(const std::string& address);
  /// Every node failed since its last answer: it is time to pause.
  bool AllFailed() const;
  void Answered(const std::string& address);

  /// The node has shown that it serves the client's cluster, which has this id.
  void Confirm(const std::string& address, const std::string& cluster_id, int64_t now_us);
  /// Whether it did so after `since_us`, and has not failed since.
  bool IsConfirmed(const std::string& address, int64_t since_us) const;
  /// Whether a node with this cluster id is of another cluster. A bootstrap node never is.
  bool IsForeign(const std::string& address, const std::string& cluster_id) const;
  bool IsBootstrap(const std::string& address) const;

  size_t size() const;

 private:
  struct Node {
    std::string address;
    bool bootstrap = false;
    uint64_t failed_at = 0;  // a count of failures, 0: since its last answer, none
    std::optional<int64_t> confirmed_at_us = {};
  };

  mutable std::mutex mutex_;
  std::vector<Node> nodes_;
  uint64_t failures_ = 0;
  std::string cluster_id_;  // empty: no node was confirmed yet
};

}  // namespace jangada::client
