// What the workloads of transactions need of an API, so that the same writers and readers use our
// library and through librdkafka. Each writer and each reader belongs to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace jangada::chaos {

inline constexpr int kBankCallMs = 5'000;
/// Some faults last longer, so that transactions also end by their time-out.
inline constexpr int kBankTransactionMs = 10'000;
inline constexpr int kBankCommitTries = 4;

using Offsets = std::map<int32_t, int64_t>;  // by partition

enum class Fate : uint8_t { kCommitted, kAborted, kUnknown };

class BankWriter {
 public:
  virtual ~BankWriter() = default;
  virtual void Send(const std::string& topic, int32_t partition, std::optional<std::string> key,
                    std::optional<std::string> value) = 0;
  /// Of the group of the API's readers.
  virtual void AddOffsets(const std::string& topic, const Offsets& offsets) = 0;
  /// Waits a while for the records to be in the log.
  virtual void Flush() = 0;
  virtual Fate Commit() = 0;
  virtual void Abort() = 0;
  /// False: another writer must take its place.
  virtual bool usable() const = 0;
};

struct SeenRecord {
  int32_t partition = 0;
  int64_t offset = 0;
  std::string value;  // of a tombstone: empty
  std::string key;
};

/// Reads the committed records of one topic.
class BankReader {
 public:
  virtual ~BankReader() = default;
  virtual void ReadFrom(const Offsets& offsets) = 0;
  /// Where the group resumes in these partitions. nullopt: there was no answer.
  virtual std::optional<Offsets> Committed(const Offsets& partitions) = 0;
  /// nullopt: reading has failed for good, and stderr says why.
  virtual std::optional<std::vector<SeenRecord>> Poll() = 0;
  virtual Offsets Positions() const = 0;
};

class BankApi {
 public:
  virtual ~BankApi() = default;
  /// Also that of its group.
  virtual std::string name() const = 0;
  /// nullptr: the cluster did not answer. Any thread.
  virtual std::unique_ptr<BankWriter> NewWriter(const std::string& transactional_id) = 0;
  virtual std::unique_ptr<BankReader> NewReader(const std::string& topic) = 0;
};

}  // namespace jangada::chaos
