// SaslAuthenticate, key 36, v0 to v2: one step of the exchange that SaslHandshake began. From v1 on
// the last answer says when the client must reauthenticate. An error closes the connection.
#include <utility>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleSaslAuthenticate(Call<SaslAuthenticateRequest> call) {
  Connection& connection = call.connection();
  std::string message = call.request.auth_bytes.ToString();
  connection.StepSasl(std::move(message), [call = std::move(call)](SaslOutcome outcome) mutable {
    if (outcome.retriable) return call.Close(std::move(outcome.text));
    if (outcome.code != Code::kNone) {
      return call.AnswerAndClose({.error_code = outcome.code, .error_message = outcome.text},
                                 outcome.text);
    }
    call.Answer({.auth_bytes = Bytes(std::move(outcome.text)),
                 .session_lifetime_ms = outcome.session_lifetime_ms});
  });
}

}  // namespace jangada::server::kafka
