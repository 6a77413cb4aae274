#include "server/kafka/handlers/throttling.h"

#include <algorithm>
#include <memory>
#include <string>

#include "server/kafka/access/connection.h"
#include "server/quotas/throttle.h"

namespace jangada::server::kafka {
namespace {

using quotas::Direction;

size_t RecordBytesOf(const FetchResponse& response) {
  size_t bytes = 0;
  for (const FetchResponse::Topic& topic : response.topics) {
    for (const FetchResponse::Partition& partition : topic.partitions) {
      if (partition.records) bytes += partition.records->size();
    }
  }
  return bytes;
}

}  // namespace

void ApplyQuota(Call<ProduceRequest>& call) {
  quotas::Throttle* const throttle = call.shared().options.throttle;
  if (throttle == nullptr || !throttle->HasQuotas(Direction::kProduce)) return;
  Connection& connection = call.connection();
  const quotas::Receipt receipt =
      throttle->Charge(Direction::kProduce, {connection.caller()->principal, call.client_id()},
                       call.frame_bytes(), call.shared().NowUs());
  if (receipt.debt_us == 0) return;
  connection.Mute(receipt.debt_us);
  if (call.request.acks == 0) return;
  call.BeforeAnswer([receipt](const ProduceRequest&, ProduceResponse& response) {
    response.throttle_time_ms = quotas::ToMillis(receipt.debt_us);
  });
}

std::shared_ptr<quotas::FetchDownloads> ApplyQuota(Call<FetchRequest>& call) {
  HandlerContext& shared = call.shared();
  quotas::Throttle* const throttle = shared.options.throttle;
  const std::shared_ptr<const security::Caller>& caller = call.connection().caller();
  const quotas::Client client{caller->principal, call.client_id()};
  auto downloads = std::make_shared<quotas::FetchDownloads>(throttle, client);
  if (throttle == nullptr || !throttle->HasQuotas(Direction::kFetch)) return downloads;
  const std::optional<quotas::Balance> balance =
      throttle->BalanceOf(Direction::kFetch, client, shared.NowUs());
  if (!balance) return downloads;
  call.request.max_bytes =
      std::min(call.request.max_bytes, static_cast<int32_t>(balance->fetch_bytes));
  // The answer may come on any thread, and others may have used the account meanwhile.
  call.BeforeAnswer([&shared, throttle, downloads,
                     connection = call.connection().shared_from_this(),
                     principal = caller->principal,
                     client_id = call.client_id()](const FetchRequest&, FetchResponse& response) {
    const size_t bytes = RecordBytesOf(response);
    quotas::Receipt receipt = throttle->Charge(Direction::kFetch, {principal, client_id}, bytes,
                                               shared.NowUs(), quotas::kMaxFetchDebtUs);
    if (bytes == 0 && downloads->was_throttled()) {
      receipt = {.charged = false, .debt_us = quotas::kFetchShareUs};
    }
    // As Kafka's: some clients take a partition without records before its end for a gap.
    if (!receipt.charged) response.topics.clear();
    if (receipt.debt_us == 0) return;
    const int64_t pause_us = std::min(receipt.debt_us, quotas::kMaxFetchPauseUs);
    connection->Mute(pause_us);
    response.throttle_time_ms = std::max(response.throttle_time_ms, quotas::ToMillis(pause_us));
  });
  return downloads;
}

}  // namespace jangada::server::kafka
