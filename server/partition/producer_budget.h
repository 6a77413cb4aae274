// ProducerBudget: the memory in which all replicas of a node remember idempotent producers. A
// replica must apply whatever its leader commits, so only leaders can keep to a budget. Each acts
// on the highest *pressure* among the nodes of its group (producer_pressure.h): the higher that is,
// the sooner it forgets idle producers, and at the highest it takes no new ones. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

#include "base/ids.h"

namespace jangada::server {

class Replica;

class ProducerBudget {
 public:
  /// Pressure is 0 below three quarters of the limit, rises by one with each further 32nd, and is
  /// this at the limit.
  static constexpr int kFull = 9;
  /// No producer is forgotten for the budget's sake before it was idle for so long. Its retries
  /// would be written twice.
  static constexpr int64_t kLeastIdleUs = 900'000'000;
  /// So many producers each partition may always have, so that a crowd in some topics does not keep
  /// producers out of the others.
  static constexpr size_t kReservedProducers = 100;
  /// A peer's pressure counts for so many calls of AgePeers.
  static constexpr int kPeerRounds = 10;

  /// What one table takes of the budget. On that table's thread.
  class Charge {
   public:
    /// `budget` outlives it; null: there is none.
    explicit Charge(ProducerBudget* budget) : budget_(budget) {}
    ~Charge() { Set(0); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    void Set(size_t bytes) {
      if (bytes == bytes_ || budget_ == nullptr) return;
      budget_->used_bytes_ += bytes - std::exchange(bytes_, bytes);
    }

   private:
    ProducerBudget* const budget_;
    size_t bytes_ = 0;
  };

  explicit ProducerBudget(size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  size_t limit_bytes() const { return limit_bytes_; }
  size_t used_bytes() const { return used_bytes_; }
  /// Of this node.
  int pressure() const;
  /// The highest among the members of the replica's group. On the replica's shard.
  int PressureOfGroup(const Replica& replica) const;
  /// After how long a producer is forgotten. Each step of pressure halves it, from 16 hours on, so
  /// the longest idle producers of the whole node go first. REQUIRES: pressure > 0.
  static int64_t IdleUsAt(int pressure);

  void OnPeerPressure(NodeId peer, int pressure);
  /// Forgets the peers that have not repeated their pressure.
  void AgePeers();

 private:
  struct Peer {
    int pressure = 0;
    int rounds_left = 0;
  };

  const size_t limit_bytes_;
  std::atomic<size_t> used_bytes_ = 0;
  std::atomic<bool> has_peers_ = false;
  mutable std::mutex mutex_;
  std::map<NodeId, Peer> peers_;  // under mutex_; those with any pressure
};

}  // namespace jangada::server
