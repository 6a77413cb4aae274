// ShareGroupHeartbeat, key 76, v1. There are no share groups, and the key is served only to say so,
// as by a Kafka that has them switched off: where it is not advertised, librdkafka looks for
// another coordinator for ever and tells its program nothing.
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleShareGroupHeartbeat(Call<ShareGroupHeartbeatRequest> call) {
  call.Answer({.error_code = Code::kUnsupportedVersion,
               .error_message = "Jangada has no share groups; use a consumer group"});
}

}  // namespace jangada::server::kafka
