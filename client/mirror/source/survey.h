// Survey: asks several brokers of the source for their metadata at once, and merges the answers of
// that round. A broker that hangs delays one round briefly, and is left out until its call has
// timed out. Blocks; one thread at a time, and each call under way has a thread of its own.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/mirror/source/broker_views.h"
#include "client/mirror/source/connection.h"

namespace jangada::client::mirror {

/// The oldest is that of Kafka 2.1, which brought leader epochs.
inline constexpr Versions kMetadataVersions{7, 12};

enum class Brokers : uint8_t {
  kSome,  // the one with the last round's newest view, and a few others in turn
  kAll,
};

class Survey {
 public:
  /// Both outlive it.
  Survey(const SourceOptions& options, const std::atomic<bool>& stop)
      : options_(options), stop_(stop) {}
  ~Survey() { is_closing_ = true; }
  Survey(const Survey&) = delete;
  Survey& operator=(const Survey&) = delete;

  /// It fails only if no broker answers.
  Result<MergedView> Ask(const NamePattern& topics, Brokers brokers);
  /// The broker with the newest view. REQUIRES: Ask has succeeded.
  SourceConnection& Newest();

 private:
  struct Line {
    std::unique_ptr<SourceConnection> connection;  // it belongs to `call` while that is under way
    std::future<Result<BrokerView>> call;
    int64_t called_us = 0;

    bool IsBusy() const;
  };
  struct Round;

  /// In the order in which they are asked.
  std::vector<HostPort> Candidates();
  void Enqueue(const HostPort& address, Round& round);
  void Collect(Round& round);
  void Launch(const NamePattern& topics, Round& round);

  const SourceOptions& options_;
  const std::atomic<bool>& stop_;
  std::atomic<bool> is_closing_ = false;  // ends the calls that no round waits for
  std::vector<HostPort> listed_;          // by the last round's newest view
  std::string newest_;                    // a key of lines_; empty before the first answer
  size_t turn_ = 0;
  std::map<std::string, Line> lines_;  // by address; last, since it waits for its calls
};

}  // namespace jangada::client::mirror
