// SettlementSender: takes one worker's settlements to the leaders of their partitions, and follows
// a leader that moves. On the stream's strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "server/grpc/queues/held_deliveries.h"
#include "server/grpc/queues/worker_context.h"

namespace jangada::server::grpc_api {

class SettlementSender {
 public:
  using Settlements = std::vector<v1::Settlement>;
  enum class Origin : uint8_t { kClient, kNode };
  /// `outcome`: kFailedPrecondition if the worker does not hold the record.
  using OnAnswer =
      std::function<void(const v1::Settlement&, Origin, TimePoint sent_at, const Status& outcome)>;

  /// `context` and `held` outlive it.
  SettlementSender(WorkerContext& context, HeldDeliveries& held, OnAnswer on_answer)
      : context_(context), held_(held), on_answer_(std::move(on_answer)) {}

  void Send(Settlements settlements, Origin origin);
  /// Under way.
  size_t renewals() const { return renewals_; }
  size_t others() const { return others_; }

 private:
  /// Of one partition.
  struct Sending {
    Settlements settlements;
    Origin origin = Origin::kClient;
    std::optional<GroupId> topic_key = {};
    TimePoint began = {};

    bool renews() const;
  };

  void SendToLeader(Sending sending);
  void OnAcknowledged(Sending sending, const Result<Acknowledged>& answer);
  void SendAgain(Sending sending);

  WorkerContext& context_;
  HeldDeliveries& held_;
  const OnAnswer on_answer_;
  size_t renewals_ = 0;
  size_t others_ = 0;
};

inline RecordId IdOf(const v1::Settlement& one) {
  return {{one.topic(), one.partition()}, one.offset()};
}

inline Error NotHeld() {
  return {ErrorCode::kFailedPrecondition,
          "The worker no longer holds the record, which another may get: its time has run out, or "
          "its partition has lost its leader."};
}

}  // namespace jangada::server::grpc_api
