// TurnClock: measures the processor time of each turn on the threads that Raft needs, the shards
// and gRPC's callback threads. Heartbeats and votes wait while a turn runs, so a long one is a
// trouble. The thread's clock costs a system call and is read every few milliseconds at most; a
// turn may therefore seem longer by that much. Each function concerns the calling thread.
#pragma once

#include <cstdint>

namespace jangada {

class TurnClock {
 public:
  enum class Thread : uint8_t { kShard, kGrpc };

  /// Half of the default election timeout.
  static constexpr int64_t kLongTurnUs = 250'000;
  /// After so long a turn starts no costly work that workers can do.
  static constexpr int64_t kBudgetUs = 10'000;

  /// Measures a callback of gRPC. It does nothing inside another turn.
  class GrpcTurn {
   public:
    GrpcTurn();
    ~GrpcTurn();
    GrpcTurn(const GrpcTurn&) = delete;
    GrpcTurn& operator=(const GrpcTurn&) = delete;

   private:
    bool is_outermost_;
  };

  /// A shard calls it before its first turn and after each. Waiting takes no processor time.
  static void BeginShardTurn();
  /// Names the request that the turn serves, for the report. `name` lives for ever.
  static void NoteRequest(const char* name);
  /// False on a thread whose turns are not measured.
  static bool IsOverBudget();

  /// Of the last one or two minutes. Any thread.
  static int64_t LongestUs(Thread thread);
};

}  // namespace jangada
