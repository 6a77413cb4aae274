// The node's warnings about a change that loses no record. They are shown on a terminal, and do not
// stop a script.
#pragma once

#include <functional>
#include <string>

#include "client/admin/preview.h"
#include "client/cli/context.h"

namespace jangada::client {

using AskForPreview = std::function<Result<std::string>(const PreviewCalls&)>;

/// Sentences that go before a question; empty: there are none, or nobody is asked. `risk` ends the
/// sentence "The node does not say whether", which stands in for an answer.
inline std::string WarningsFor(const Context& context, const std::string& risk,
                               const AskForPreview& ask) {
  if (!MayAsk(context)) return "";
  const Result<std::string> warnings = ask({context.client, context.timeout_ms});
  if (warnings.ok()) return warnings->empty() ? "" : *warnings + " ";
  // The change reports any other error itself.
  const ErrorCode code = warnings.error().code;
  const bool is_unanswered = code == ErrorCode::kUnsupportedVersion || code == ErrorCode::kTimeout;
  return is_unanswered ? "The node does not say whether " + risk + ". " : "";
}

/// Asks only if there are such sentences. kFailedPrecondition: the answer was no.
inline Status ConfirmIfWarned(const Context& context, const std::string& risk,
                              const AskForPreview& ask) {
  const std::string warnings = WarningsFor(context, risk, ask);
  return warnings.empty() ? Status() : Confirm(context, warnings + "Go on?");
}

}  // namespace jangada::client
