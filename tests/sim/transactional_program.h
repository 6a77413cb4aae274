// TransactionalProgram: a user's program with a transactional id. It runs transactions over any
// of the partitions, or over what its member of a group has read. Until it settles it also aborts
// in haste, stands still beyond its time-out, and is started again, while the process before lives
// on as a zombie or is killed in the middle of anything. One that was killed may come back with
// another id, as Flink does, and leave the old one to the coordinator. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/pipeline_member.h"
#include "tests/sim/transactional_producer.h"

namespace jangada::sim {

class TransactionalProgram {
 public:
  struct Options {
    TransactionalProducer::Options producer;
    bool consumes = false;
    /// A partition of a topic that comes and goes, if there is one just now.
    std::function<std::optional<server::TopicPartition>()> find_fleeting;
  };

  TransactionalProgram(ClientContext& context, TransactionWatch& watch, Options options,
                       Random random);

  void Start();
  /// From here on nothing befalls it but what the cluster does.
  void Settle() { calm_ = true; }
  /// All its processes are killed, whatever they are doing.
  void Finish();

  uint64_t committed() const { return committed_; }
  std::string Describe() const;

 private:
  void Restart();
  void AwaitMishap();
  void OnIdle(TransactionalProducer& producer, bool committed);
  void Begin(TransactionalProducer& producer);
  Work MakeWork(std::optional<Input> input);
  bool IsNewest(const TransactionalProducer& producer) const {
    return &producer == producers_.back().get();
  }

  ClientContext& context_;
  TransactionWatch& watch_;
  Options options_;
  Random random_;
  Routes routes_;
  const std::unique_ptr<TransactionCalls> calls_;
  std::optional<PipelineMember> member_;
  std::vector<std::unique_ptr<TransactionalProducer>> producers_;  // of all its processes
  bool calm_ = false;
  bool finished_ = false;
  uint64_t committed_ = 0;
};

}  // namespace jangada::sim
