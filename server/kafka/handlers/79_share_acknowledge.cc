// ShareAcknowledge, key 79, v1 and v2, at the partitions' leader. It is answered once a majority
// has synced the acknowledgements. Where the member no longer holds some of a partition's records,
// the others are settled all the same, and the partition is answered with INVALID_RECORD_STATE.
#include <memory>
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/share_exchange.h"

namespace jangada::server::kafka {
namespace {

struct ShareAcknowledgeWork {
  explicit ShareAcknowledgeWork(Call<ShareAcknowledgeRequest> its_call)
      : call(std::move(its_call)), exchange(call) {}

  void Answer() {
    ShareAcknowledgeResponse response{.lock_timeout_ms = exchange.lock_ms()};
    for (const auto& [place, part] : exchange.parts()) {
      ShareAcknowledgeResponse::Partition& answer = AddSharePartition(response, place);
      answer.error_code = part.acknowledging.code;
      answer.error_message = part.acknowledging.message;
      if (answer.error_code != Code::kNotLeaderOrFollower) continue;
      NameShareLeader(call, part.where, &answer.current_leader, &response.node_endpoints);
    }
    call.Answer(response);
  }

  Call<ShareAcknowledgeRequest> call;
  ShareExchange exchange;
};

}  // namespace

void HandleShareAcknowledge(Call<ShareAcknowledgeRequest> call) {
  const auto work = std::make_shared<ShareAcknowledgeWork>(std::move(call));
  if (ShareError refusal = work->exchange.Begin(work->call.request.topics, std::nullopt);
      !refusal.ok()) {
    return work->call.Answer(
        {.error_code = refusal.code, .error_message = std::move(refusal.message)});
  }
  work->exchange.Acknowledge([work] { work->call.Continue([work] { work->Answer(); }); });
}

}  // namespace jangada::server::kafka
