// PipelineMember: the consuming half of a program that consumes, transforms and produces. It is a
// member of kPipelineGroup, reads its partitions of the input topic from the group's stable offsets
// on, and commits nothing itself. It goes through rebalances whatever the program's transaction is
// doing, so that transactions stage offsets of generations that are over. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "tests/sim/committed_reads.h"
#include "tests/sim/transactional_producer.h"

namespace jangada::sim {

class PipelineMember {
 public:
  using OnInput = std::function<void(std::optional<Input>)>;

  PipelineMember(ClientContext& context, TransactionWatch& watch, Random random);

  void Start() { Join(); }
  void Finish() { finishing_ = true; }
  /// Its next heartbeat is a request to join, which begins a rebalance.
  void Rebalance() { wants_rebalance_ = true; }

  /// nullopt: it has nothing just now. Unless Advance follows, the next reading of that partition
  /// begins at the group's offset.
  void Poll(OnInput done);
  /// The transaction that consumed what Poll gave last is committed.
  void Advance();
  /// It forgets how far it has come.
  void Rewind();

 private:
  void Join();
  void Sync(const server::JoinedGroup& joined);
  void Heartbeat();
  void Later(int64_t delay_us, void (PipelineMember::*step)());
  void Read(const server::TopicPartition& where, history::Offset from, OnInput done);

  ClientContext& context_;
  TransactionWatch& watch_;
  Random random_;
  Routes routes_;
  CommittedReads reads_;
  server::GroupMembership member_;
  std::vector<server::TopicPartition> assigned_;
  std::map<server::TopicPartition, history::Offset> positions_;
  std::optional<Input> polled_;
  uint64_t session_ = 0;  // grows whenever the positions are forgotten
  bool wants_rebalance_ = false;
  bool finishing_ = false;
};

}  // namespace jangada::sim
