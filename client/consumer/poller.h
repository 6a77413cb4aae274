// Poller: sends a consumer's fetches. Each partition has a call of its own, so renewing all of them
// every `max_wait_ms` would make idle partitions costly. Only a few calls to each node are that
// short, and they notice when it hangs. The others wait long, and fail together with the short
// ones. On the client's loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "client/wire/wire.h"

namespace jangada::client {

class Poller : public std::enable_shared_from_this<Poller> {
 public:
  /// `try_timeout_ms`: see ConsumerOptions.
  Poller(Wire& wire, int64_t try_timeout_ms) : wire_(wire), try_timeout_ms_(try_timeout_ms) {}

  /// Only a partition that `is_caught_up` may wait longer than the query says.
  /// REQUIRES: it has no long poll.
  void Fetch(const std::string& node, FetchQuery query, bool is_caught_up, Done<Fetched> done);
  /// Ends the partition's long poll, if it has one, without calling its `done`.
  void Cancel(const TopicPartition& where);

 private:
  struct LongPoll {
    FetchQuery query;
    Done<Fetched> done;
    std::shared_ptr<CancellationToken> cancellation;
  };
  /// Of one node. While there are long ones, there is a short one.
  struct Polls {
    size_t short_ones = 0;
    std::map<TopicPartition, LongPoll> long_ones;
  };

  void StartShort(const std::string& node, const FetchQuery& query, Done<Fetched> done);
  void StartLong(const std::string& node, FetchQuery query, Done<Fetched> done);
  void OnShortAnswer(const std::string& node, Reply<Fetched> reply, Done<Fetched> done);

  Wire& wire_;
  const int64_t try_timeout_ms_;
  std::map<std::string, Polls> by_node_;
};

}  // namespace jangada::client
