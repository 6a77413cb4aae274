// SimBucket: a bucket in memory, and the stores through which processes reach it. A call travels
// there, takes effect, and its answer travels back, also if the process is gone by then. A write
// that fails may take effect all the same, at once or seconds later. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "storage/objects/object_store.h"
#include "tests/sim/reached.h"
#include "tests/sim/world.h"

namespace jangada::sim {

using Objects = std::map<std::string, Bytes>;

class SimBucket {
 public:
  static constexpr int kAllClients = 0;
  /// A failed write takes effect within this time, or never.
  static constexpr int64_t kLatestLandingUs = 3'000'000;

  /// Called before a write takes effect. `contents` is null for a deletion.
  using OnWrite = std::function<void(int client, const std::string& key, const Bytes* contents)>;

  SimBucket(World& world, int64_t max_latency_us, Reached& reached)
      : world_(world),
        reached_(reached),
        max_latency_us_(max_latency_us),
        random_(world.Stream(0x7333)) {}

  /// For one process; `client` is above 0. Its calls under way are never answered once it goes.
  std::unique_ptr<storage::ObjectStore> Open(int client);

  Objects& objects() { return objects_; }
  void SetWriteHook(OnWrite hook) { on_write_ = std::move(hook); }

  // ---- faults, each for so long ----
  void SendAway(int client, int64_t for_us);
  /// Each way takes between half of `latency_us` and all of it.
  void SlowDown(int64_t latency_us, int64_t for_us);
  void FailSome(uint64_t percent, int64_t for_us);
  void Mend();
  /// While set, deletions are confirmed and not carried out.
  void SetKeepsAll(bool keeps_all) { keeps_all_ = keeps_all; }

 private:
  class Store;
  /// A fault's strength, and its end.
  struct Spell {
    int64_t value = 0;
    int64_t until_us = 0;
  };

  int64_t Latency();
  bool Fails(int client);
  Status Put(int client, const storage::PutObject& request);
  Result<Bytes> Get(const storage::GetObject& request) const;
  storage::ObjectListing List(const storage::ListObjects& request) const;
  void Delete(int client, const std::string& key);

  World& world_;
  Reached& reached_;
  const int64_t max_latency_us_;
  Random random_;
  Objects objects_;
  OnWrite on_write_;

  std::map<int, int64_t> away_until_us_;  // by client
  Spell slow_;
  Spell flaky_;
  bool keeps_all_ = false;
};

}  // namespace jangada::sim
