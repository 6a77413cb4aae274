// KeyedReader: a reader of compacted topics. It reads on, or from any offset, much or one batch at
// a time, committed records or all, at the leader or at a follower, and searches by time. All that
// it is told is held against the model, and it must never stall. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "tests/sim/compaction_watch.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class KeyedReader {
 public:
  KeyedReader(ClientContext& context, CompactionWatch& watch, Random random);

  void Start() { Think(); }
  void Finish() { finishing_ = true; }
  /// Reads each partition from its start to its end; `done` then. REQUIRES: nobody writes any more.
  void ReadToTheEnd(std::function<void()> done) { ReadOn(0, std::move(done)); }

 private:
  struct Place {
    server::TopicPartition where;
    int64_t position = 0;
    int64_t furthest = 0;
    int fruitless = 0;  // fetches in a row that left it at its position, below the end
  };

  void Think();
  void Search(const Place& place);
  void Fetch(Place& place, const server::FetchRequest& request, std::function<void()> then);
  void OnFetched(Place& place, const server::FetchRequest& request,
                 const server::FetchResult& fetched);
  void ReadOn(size_t at, std::function<void()> done);
  void Later(std::function<void()> task);

  ClientContext& context_;
  CompactionWatch& watch_;
  Random random_;
  Routes routes_;
  std::vector<Place> places_;
  bool finishing_ = false;
};

}  // namespace jangada::sim
