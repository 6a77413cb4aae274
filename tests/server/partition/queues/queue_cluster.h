// QueueCluster: a TestCluster whose partition is read by the queue "q". The cluster's metadata and
// the target of dead letters are plain values that a test changes.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/cluster/queue_set.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {

using Settings = std::map<std::string, std::string>;
using Offsets = std::vector<int64_t>;

/// What lies outside the partition.
struct QueueSurroundings {
  class Host;
  QueueSurroundings();
  ~QueueSurroundings();
  QueueSurroundings(const QueueSurroundings&) = delete;
  QueueSurroundings& operator=(const QueueSurroundings&) = delete;

  ClusterOptions With(ClusterOptions options);

  std::shared_ptr<server::ClusterMetadata> metadata = std::make_shared<server::ClusterMetadata>();
  /// A node that has one sees it until it has passed a barrier.
  std::map<int, server::ClusterMetadataPtr> stale;
  std::vector<storage::Record> letters;
  std::map<int64_t, int32_t> next_sequences;  // that the target expects of each producer
  bool target_is_down = false;
  bool loses_answers = false;
  int64_t producers = 0;
  TestCluster* cluster = nullptr;
  std::map<int, std::unique_ptr<Host>> hosts;
};

class QueueCluster : public QueueSurroundings, public TestCluster {
 public:
  static constexpr GroupId kLettersGroup{9};

  explicit QueueCluster(const Settings& settings = {}, ClusterOptions options = {});

  /// Replaces the queue in the metadata; a new `id` makes it another queue of that name.
  void Define(const Settings& settings,
              server::QueueBinding binding = {1, 1, server::kEarliestOffset});
  void Undefine();
  void Publish(std::shared_ptr<const server::QueueSet> queues);
  /// Waits for a leader that has the queue open.
  int AwaitOpen();
  void RestartAll();
  int64_t DateMs() { return VirtualWorld::kEpochMs + world().now_us() / 1000; }

  /// One batch of records whose values are their offsets. `due_ms`: of the one at each place.
  void Add(int count, const std::map<int, int64_t>& due_ms = {}, size_t padding = 0);

  Result<server::AcquiredRecords> Acquire(const std::string& member, int64_t most);
  /// The offsets that the member gets. It checks that the batches have their records.
  Offsets Take(const std::string& member, int64_t most);
  Result<server::Acknowledged> Settle(const std::string& member, const Offsets& offsets,
                                      server::AcknowledgeType type);
  /// Takes and accepts all that there is.
  Offsets Drain();
  Result<server::QueueOutcome> Order(server::QueueOrder::Kind kind,
                                     std::optional<int64_t> offset = {});
  server::QueueBacklog Backlog();
  Offsets LetterOffsets() const;

  template <class T, class Call>
  Result<T> Await(Call call) {
    const auto answer = std::make_shared<std::optional<Result<T>>>();
    call(partition(AwaitOpen()).queues(),
         [answer](Result<T> got) { answer->emplace(std::move(got)); });
    RunUntil([&] { return answer->has_value(); });
    return answer->value_or(Error{ErrorCode::kTimeout, "no answer"});
  }
};

Offsets OffsetsOf(const server::AcquiredRecords& acquired);
Offsets Span(int64_t first, int64_t end);

}  // namespace jangada::testing
