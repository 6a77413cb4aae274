// CallMeter: counts the calls of the gRPC services, by method and status, and how long each request
// took. Apart from Kafka's RequestMeter, for a call here may be a stream: it stays open, answers
// many requests and ends once, with a status. A call that another node has passed on counts only as
// open, since that node counts it too. Any thread; no lock and no allocation per call.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

#include "base/latency_histogram.h"
#include "server/grpc/access/gate.h"
#include "server/grpc/access/rpc_rules.h"
#include "server/grpc/grpc_stats.h"

namespace jangada::server::grpc_api {

class CallMeter {
 public:
  void Began(const Admission& call) { ++counters_[call.rule().index].open; }
  /// `code`: gRPC's, of the status that the call ended with.
  void Ended(const Admission& call, int code);
  /// Also for a request that a stream refuses while it goes on.
  void CountStatus(const Admission& call, int code);
  /// A request was answered, however.
  void Answered(const Admission& call, int64_t took_us) {
    if (!call.charged_elsewhere()) counters_[call.rule().index].latency.Record(took_us);
  }

  std::vector<MethodStats> Stats() const;

 private:
  struct Counters {
    std::array<std::atomic<uint64_t>, kGrpcCodes> by_code{};
    std::atomic<int64_t> open = 0;
    LatencyHistogram latency;
  };

  std::vector<Counters> counters_ = std::vector<Counters>(AllRules().size());
};

}  // namespace jangada::server::grpc_api
