// SaslHandshake, key 17, v0 and v1. After v0 the exchange runs in bare frames (dispatcher.cc),
// after v1 in SaslAuthenticate. A listener without SASL answers ILLEGAL_SASL_STATE, on which
// clients give up at once. An error closes the connection.
#include <utility>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleSaslHandshake(Call<SaslHandshakeRequest> call) {
  Connection& connection = call.connection();
  SaslOutcome outcome = connection.BeginSasl(call.request.mechanism, /*raw=*/call.version() == 0);
  const SaslHandshakeResponse response{outcome.code, connection.listener().sasl_mechanisms};
  if (outcome.code != Code::kNone) return call.AnswerAndClose(response, std::move(outcome.text));
  call.Answer(response);
}

}  // namespace jangada::server::kafka
