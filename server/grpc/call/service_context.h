// ServiceContext: what all calls of one gRPC server share. Calls of the services hold a reference;
// the server outlives them, since it stops only when the last of them has been answered. Any
// thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/cancellation_token.h"
#include "base/memory_budget.h"
#include "base/troubles.h"
#include "base/workers.h"
#include "server/broker/answer_budget.h"
#include "server/broker/broker.h"
#include "server/grpc/access/gate.h"
#include "server/grpc/call/call_meter.h"
#include "server/grpc/forwarding/forwarding_broker.h"
#include "server/grpc/groups/record_times.h"
#include "server/grpc/grpc_server.h"
#include "server/grpc/intake/address_shares.h"
#include "server/grpc/log/parking_places.h"
#include "server/grpc/queues/watch_lines.h"

namespace jangada::server::grpc_api {

struct ServiceContext {
  ServiceContext(Broker& its_broker, const GrpcServerOptions& its_options, size_t parking_places)
      : broker(its_broker),
        options(its_options),
        gate(its_broker, options),
        forwarding(its_broker, its_options.max_message_bytes, its_options.tls),
        produce_bytes(its_options.max_produce_bytes_in_flight),
        consume_bytes(its_options.max_consume_bytes_in_flight),
        parking(parking_places) {}

  /// Runs `task` on the workers if it is costly, and else at once.
  void RunByCost(bool is_costly, CallerKey caller, Callback<> task) const {
    RunOnWorkers(is_costly ? options.workers : nullptr, caller, std::move(task));
  }

  Broker& broker;
  const GrpcServerOptions options;
  Gate gate;
  ForwardingBroker forwarding;
  MemoryBudget produce_bytes;
  AnswerBudget consume_bytes;
  ParkingPlaces parking;
  WatchLines watch_lines;
  RecordTimes record_times;
  AddressShares calls{options.max_calls};
  AddressShares request_bytes{options.max_request_bytes_in_flight};
  /// Requests of streams that wait for room.
  AddressShares waiting_bytes{options.max_request_bytes_in_flight};
  /// Requests that were refused because their bytes had no room.
  std::atomic<uint64_t> throttled = 0;
  CallMeter meter;
  /// Turns of the calls that leave the choice of a partition to the node.
  std::atomic<uint64_t> turn = 0;
  /// Pulled when the server stops: streams end in order, their clients go elsewhere.
  CancellationToken stopping;
};

/// Counts the refusal, too.
inline Error Throttled(ServiceContext& shared, const std::string& client) {
  static constexpr troubles::Trouble kNoRoom = {
      .kind = "requests_refused",
      .what = "refused gRPC requests",
      .impact = "too many bytes wait for an answer",
      .next = "slow that client down, or look for what delays acknowledgements"};
  ++shared.throttled;
  troubles::Note(kNoRoom, "the last from " + client);
  return {ErrorCode::kThrottled,
          "This node holds too many unanswered produce bytes or other requests: wait for "
          "acknowledgements, then try again."};
}

inline Error Stopping() {
  return {ErrorCode::kShuttingDown,
          "This node is stopping: continue on another node of the cluster."};
}

}  // namespace jangada::server::grpc_api
