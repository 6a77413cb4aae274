// OffsetRace: eight idempotent writers append at the same expected offset, round after round. Each
// asks until it is answered. Exactly one may be told that it has won, and the committed log must
// hold its batch at that offset and no batch anywhere else. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class OffsetRace {
 public:
  /// Before the first node starts.
  OffsetRace(ClientContext& context, Cluster& cluster);

  void Start();
  /// No further round begins.
  void Finish() { finishing_ = true; }
  bool IsIdle() const { return unanswered_ == 0; }

 private:
  static constexpr size_t kWriters = 8;

  struct Attempt {
    size_t writer = 0;
    int64_t offset = 0;
    int32_t records = 0;
    Bytes batch = {};
  };

  void BeginRound();
  void Send(const Attempt& attempt);
  void OnAnswer(const Attempt& attempt, const server::ProduceResult& answer);
  void OnCommitted(const raft::Entry& entry);

  ClientContext& context_;
  Random random_;
  Routes routes_;
  const server::TopicPartition where_{kRaceTopic, 0};
  std::array<int32_t, kWriters> sequences_{};
  std::map<int64_t, size_t> winners_;  // by offset, as the committed log has them
  int64_t end_ = 0;                    // of the committed log
  size_t unanswered_ = 0;
  bool finishing_ = false;
};

}  // namespace jangada::sim
