// Producers: what makes a retried batch harmless. For each idempotent producer it keeps the last
// five batches with their offsets; a repeated batch is answered with the offset that it got, any
// other batch must carry the sequence number that comes next. Part of a partition's replicated
// state: a pure function of committed batches, without a clock, equal on every replica and in every
// checkpoint.
//
// A leader looks through ProducersInFlight, which adds what it has proposed and not yet applied, so
// that a duplicate of a batch under way is found too. Both judge by numbers alone; RepeatedBatches
// then compares the records. Owned by a shard.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <variant>
#include <vector>

#include "base/coding.h"
#include "base/compact_queue.h"
#include "base/result.h"

namespace jangada::server {

class OpenTransactions;

/// What a batch says of its producer. sequence: of its first record; each record takes one, and
/// after 2^31 - 1 comes 0.
struct ProducerBatch {
  int64_t producer_id = -1;
  int16_t epoch = 0;
  int32_t sequence = 0;
  int32_t count = 1;

  int32_t last_sequence() const;
  friend bool operator==(const ProducerBatch&, const ProducerBatch&) = default;
};

/// The sequence number `count` after `sequence`.
int32_t NextSequence(int32_t sequence, int32_t count);
/// Whether `sequence` comes before `other`, around the circle.
bool IsBefore(int32_t sequence, int32_t other);
/// How many steps lead from `from` to `to`, the shorter way around the circle; negative: back.
int64_t SequenceDistance(int32_t from, int32_t to);

class Producers {
 public:
  /// Kafka's own window: a client has at most five batches under way.
  static constexpr size_t kWindow = 5;

  struct Appended {
    int32_t sequence = 0;
    int32_t last_sequence = 0;
    int64_t base_offset = 0;
    int64_t timestamp_ms = -1;  // the batch's greatest
    friend bool operator==(const Appended&, const Appended&) = default;
  };
  /// A node may hold millions, and most of them have written one batch. So only the last batch lies
  /// in the entry itself.
  class Producer {
   public:
    explicit Producer(int64_t id) : id_(id) {}
    Producer(const Producer& other);
    Producer& operator=(const Producer& other) { return *this = Producer(other); }
    Producer(Producer&&) noexcept = default;
    Producer& operator=(Producer&&) noexcept = default;

    int64_t id() const { return id_; }
    int16_t epoch() const { return epoch_; }
    /// The size of its window: 1 to kWindow. As long as the window is not full, its first batch is
    /// the first of this epoch that the log knows.
    size_t batches() const { return batches_; }
    /// The oldest is 0.
    const Appended& batch(size_t i) const { return i + 1 == batches_ ? last_ : (*earlier_)[i]; }
    const Appended& last() const { return last_; }
    int64_t last_offset() const { return last_.base_offset; }

    bool operator==(const Producer& other) const;

   private:
    friend class Producers;
    using Earlier = std::array<Appended, kWindow - 1>;

    void Add(int16_t epoch, const Appended& batch);
    bool is_vacant() const { return batches_ == 0; }

    int64_t id_;
    Appended last_;
    std::unique_ptr<Earlier> earlier_;  // null until its second batch
    int16_t epoch_ = 0;
    uint8_t batches_ = 0;
  };
  struct Idle {
    int64_t producer_id = -1;
    int64_t last_offset = -1;  // it goes only if it appended nothing since
    friend bool operator==(const Idle&, const Idle&) = default;
  };

  /// `max_producers` must be the same on every replica: beyond it the producer whose last batch is
  /// oldest is forgotten.
  explicit Producers(size_t max_producers) : max_producers_(max_producers) {}

  /// Valid until the next change.
  const Producer* Find(int64_t producer_id) const;
  /// A batch was committed. Whatever is committed is taken. No producer of `open` is forgotten.
  void Apply(const ProducerBatch& batch, int64_t base_offset, int64_t timestamp_ms,
             const OpenTransactions* open = nullptr);
  /// The replicated decision that a producer was idle for too long.
  void Expire(const Idle& idle);
  void Clear();

  size_t size() const { return by_id_.size(); }
  auto ById() const {
    return by_id_ | std::views::transform(
                        [this](uint32_t place) -> const Producer& { return entries_[place]; });
  }
  /// The one that appended longest ago comes first.
  auto ByAge() const {
    return entries_ | std::views::filter([](const Producer& one) { return !one.is_vacant(); });
  }
  /// The memory that they take once each has a full window. It may differ between replicas.
  size_t bytes() const;
  /// The memory that they take now. It visits each of them.
  size_t present_bytes() const;
  /// So many, those that appended last, are kept however long they are idle: of who is forgotten, a
  /// batch that comes again is no known duplicate.
  size_t kept_if_idle() const { return max_producers_ / 10; }
  bool MayHaveForgotten() const { return size() >= kept_if_idle(); }

  void EncodeTo(std::string* out) const;
  /// kDataCorrupt.
  Status DecodeFrom(ByteReader* in);

  friend bool operator==(const Producers& a, const Producers& b) {
    return std::ranges::equal(a.ById(), b.ById());
  }

 private:
  size_t BytesWith(size_t windows) const;
  /// Where `producer_id` is in by_id_, or belongs.
  size_t RankOf(int64_t producer_id) const;
  void Remove(Producer& producer);
  void EvictOldest(const OpenTransactions* open);
  /// Drops the vacant entries, and leaves room for an eighth more.
  void Compact();

  size_t max_producers_;  // constant after construction
  // 1. The last offsets of entries_ ascend. A producer that appends moves to the end, and leaves a
  //    vacant entry behind.
  // 2. by_id_ has the place of each entry that is not vacant, in the order of their ids.
  std::vector<Producer> entries_;
  std::vector<uint32_t> by_id_;
};

/// What a leader decides about a batch.
struct BatchIsNew {};
struct BatchIsInLog {
  Producers::Appended where;
};
struct BatchIsInFlight {
  uint64_t flight = 0;
};
/// The log knows nothing of its producer, which has sent others before it (unknown_producers.h).
struct BatchOfUnknownProducer {};
using BatchVerdict =
    std::variant<BatchIsNew, BatchIsInLog, BatchIsInFlight, BatchOfUnknownProducer>;

class ProducersInFlight {
 public:
  /// `flight` is what the leader calls a batch that it proposed. kOutOfOrderSequence,
  /// kDuplicateSequence (it is in the log, so long ago that its offset is forgotten),
  /// kProducerFenced, kUnknownProducer (it is older than all that the log knows of its producer),
  /// kInvalidArgument.
  Result<BatchVerdict> Check(const Producers& applied, const ProducerBatch& batch) const;
  /// Whether the batch begins with a sequence number that its producer has passed in this epoch.
  bool RepeatsSequence(const Producers& applied, const ProducerBatch& batch) const;
  /// The last flight that shares a sequence number with the batch; 0: there is none.
  uint64_t LastFlightOf(const ProducerBatch& batch) const;

  void OnProposed(const ProducerBatch& batch, uint64_t flight);
  /// `batch` was applied: the flight that carried it, if this leader proposed it.
  std::optional<uint64_t> OnApplied(const ProducerBatch& batch);
  /// Leadership was lost: the applied state says what became of them.
  void Clear() { flights_.clear(); }

 private:
  struct Flight {
    ProducerBatch batch;
    uint64_t flight = 0;
  };
  std::map<int64_t, CompactQueue<Flight>> flights_;  // by producer id; no queue is empty
};

}  // namespace jangada::server
