#include "server/partition/producer_pressure.h"

#include <string>

#include "base/troubles.h"

namespace jangada::server {
namespace {

constexpr int64_t kPressureCallUs = 1'000'000;

constexpr troubles::Trouble kManyProducers{
    .kind = "many_producers",
    .severity = troubles::Severity::kNotice,
    .what = "used most of its memory for idempotent producers",
    .impact = "its partitions forget idle producers sooner, but none that wrote within 15 minutes",
    .next = "let applications keep their producers instead of making one for each request"};

}  // namespace

void ReportProducerPressure(ProducerBudget& budget, NodeId self, const ClusterMetadata& metadata,
                            Transport& transport) {
  budget.AgePeers();
  const int pressure = budget.pressure();
  if (pressure == 0) return;
  troubles::Note(kManyProducers, std::to_string(budget.used_bytes() >> 20) + " of " +
                                     std::to_string(budget.limit_bytes() >> 20) + " MiB");
  const Bytes payload(std::string(1, static_cast<char>(pressure)));
  for (const auto& [id, node] : metadata.nodes) {
    if (id == self) continue;
    transport.Call(id, {kProducerPressureMethod, payload}, kPressureCallUs,
                   [](const Result<Bytes>&) {});  // the next round repeats it
  }
}

Result<Bytes> AnswerProducerPressure(ProducerBudget* budget, NodeId from, const PeerCall& call) {
  const int pressure =
      call.payload.view().empty() ? 0 : static_cast<uint8_t>(call.payload.view()[0]);
  if (pressure <= 0 || pressure > ProducerBudget::kFull) {
    return Error{ErrorCode::kInvalidArgument, "the pressure of producers is out of range"};
  }
  if (budget != nullptr) budget->OnPeerPressure(from, pressure);
  return Bytes();
}

}  // namespace jangada::server
