// ProduceOrder: keeps the batches of one connection in order, partition by partition. Producers
// without idempotence send on while an earlier batch is refused, and send that one again behind the
// others. So whatever came for its partition behind it before they were told is refused, too, and
// all comes again in order. What was on its way to us when the answer left is known by its time
// alone (rejected_batches.h, docs/reference/kafka.md). Any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "server/broker/broker.h"

namespace jangada::server::kafka {

class ProduceOrder : public std::enable_shared_from_this<ProduceOrder> {
 public:
  /// So many refusals are told in a row; then the stream opens again for clients that never pause.
  static constexpr int kMostTold = 1'000;

  /// `gone`: set when the connection is closed.
  explicit ProduceOrder(std::shared_ptr<const CancellationToken> gone) : gone_(std::move(gone)) {}

  /// That of one batch, from its coming until its answer has left.
  class Place {
   public:
    Place() = default;
    Place(Place&&) noexcept = default;
    Place& operator=(Place&& other) noexcept {
      Place old(std::move(*this));
      order_ = std::move(other.order_);
      where_ = std::move(other.where_);
      abandoned_ = std::move(other.abandoned_);
      number_ = other.number_;
      return *this;
    }
    ~Place();

    /// Set once the batch must not be appended any more.
    const std::shared_ptr<const CancellationToken>& abandoned() const { return abandoned_; }
    /// The batch is refused, and will be sent again.
    void Refuse();
    /// Whether one before it will be sent again, behind it.
    bool IsOvertaken() const;
    /// Whether it will be sent again itself, or one before it.
    bool ComesAgain() const;

   private:
    friend class ProduceOrder;
    std::shared_ptr<ProduceOrder> order_;  // null: no order is kept
    TopicPartition where_;
    std::shared_ptr<const CancellationToken> abandoned_;
    uint64_t number_ = 0;
  };

  /// A batch has come.
  Place Enter(const TopicPartition& where);

  /// Partitions that have batches under way.
  size_t size() const;

 private:
  static constexpr uint64_t kNone = std::numeric_limits<uint64_t>::max();
  /// Of one partition, while anything is under way for it.
  struct Stream {
    std::map<uint64_t, std::shared_ptr<CancellationToken>> under_way;
    uint64_t refused = kNone;  // the first one
    int told = 0;              // answers that left since
  };

  void Leave(const Place& place);
  void Refuse(const Place& place);
  uint64_t FirstRefused(const Place& place) const;

  const std::shared_ptr<const CancellationToken> gone_;
  mutable std::mutex mutex_;
  std::map<TopicPartition, Stream> streams_;  // guarded by mutex_
  uint64_t last_number_ = 0;                  // guarded by mutex_
};

}  // namespace jangada::server::kafka
