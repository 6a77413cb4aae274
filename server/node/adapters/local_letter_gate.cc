#include "server/node/adapters/local_letter_gate.h"

#include "base/printable.h"
#include "server/broker/requester.h"
#include "server/kafka/handler_context.h"

namespace jangada::server {

Status LocalLetterGate::Admit(const Requester& writer, const std::string& topic) {
  const std::string who =
      Printable(writer.principal) + ", who named topic '" + topic + "' for them, ";
  if (writer.was_authorized && !security_.Allows(CallerOf(writer), security::Operation::kWrite,
                                                 security::Resource::Topic(topic))) {
    return Error{
        ErrorCode::kPermissionDenied,
        who + "may not write to it; grant that, or name the topic again as a user who may"};
  }
  const auto balance = throttle_.BalanceOf(quotas::Direction::kProduce, {writer.principal, ""},
                                           kafka::SteadyNowUs());
  if (!balance || balance->debt_us == 0) return {};
  return Error{ErrorCode::kThrottled, who + "is over its produce quota; wait, or raise that"};
}

void LocalLetterGate::Charge(const Requester& writer, size_t bytes) {
  throttle_.Charge(quotas::Direction::kProduce, {writer.principal, ""}, bytes,
                   kafka::SteadyNowUs());
}

}  // namespace jangada::server
