// CommittedReader: a reader of committed records. It follows the partitions, jumps to any offset
// that was stable, fetches much or one batch at a time, and asks where they end. One thread.
#pragma once

#include <functional>
#include <vector>

#include "tests/sim/committed_reads.h"

namespace jangada::sim {

class CommittedReader {
 public:
  CommittedReader(ClientContext& context, TransactionWatch& watch, Random random);

  void Start() { Think(); }
  void Finish() { finishing_ = true; }
  /// Reads each partition from its start to its high watermark, and asks for the group's offset in
  /// it; `done` then. REQUIRES: no transaction is open or begins any more.
  void ReadToTheEnd(std::function<void()> done);

 private:
  struct Place {
    server::TopicPartition where;
    history::Offset position = 0;
    history::Offset furthest = 0;
  };

  void Think();
  void Poll(Place& place);
  void ReadFrom(size_t at);
  void ReadUpTo(size_t at, history::Offset end);
  void AskGroupOffset(size_t at);
  void RetryLater(std::function<void()> task);

  ClientContext& context_;
  Random random_;
  CommittedReads reads_;
  std::vector<Place> places_;
  bool finishing_ = false;
  std::function<void()> at_the_end_;
};

}  // namespace jangada::sim
