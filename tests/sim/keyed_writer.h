// KeyedWriter: a producer of a compacted topic. It updates and deletes few keys, among them the
// empty one, in batches of every codec, and now and then tries a record without a key. It is plain,
// idempotent or transactional. An idempotent one repeats a batch long after it was answered, when
// its records may be gone; a transactional one aborts, lingers and walks away. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/compaction_watch.h"
#include "tests/sim/routes.h"
#include "tests/sim/transaction_calls.h"

namespace jangada::sim {

class KeyedWriter {
 public:
  enum class Kind : uint8_t { kPlain, kIdempotent, kTransactional };

  KeyedWriter(ClientContext& context, CompactionWatch& watch, Kind kind, Random random);

  void Start() { Think(); }
  /// It sends nothing more, and leaves an open transaction to its time-out.
  void Finish() { finished_ = true; }
  uint64_t acknowledged() const { return acknowledged_; }
  const std::string& last_error() const { return last_error_; }

 private:
  struct Batch {
    server::ProduceRequest request;
    std::vector<storage::Record> records;
    bool has_keyless = false;
    int64_t offset = -1;  // once it is acknowledged
  };

  void After(int64_t most_us, std::function<void()> task);
  void Think();
  void AskForIdentity();
  storage::Record MakeRecord();
  void MakeBatch();
  void Send();
  void OnAcknowledged(int64_t offset);
  void OnRefused(const Error& error);
  void EndTransaction(bool commit);
  void BeginAnew();

  ClientContext& context_;
  CompactionWatch& watch_;
  const CompactionPlan& plan_;
  const Kind kind_;
  Random random_;
  Routes routes_;
  const std::unique_ptr<TransactionCalls> calls_;
  const std::string transactional_id_;
  std::optional<server::ProducerIdentity> identity_;
  std::map<server::TopicPartition, int32_t> sequences_;  // the next of each, in this epoch
  Batch batch_;
  bool finished_ = false;
  uint64_t acknowledged_ = 0;
  std::string last_error_;
};

}  // namespace jangada::sim
