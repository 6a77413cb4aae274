// Context: what every command gets. A command prints what was asked for and answers a Status;
// whoever runs it prints the error's sentence on stderr and turns its code into the exit code.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/output/output.h"
#include "client/cli/settings/profile.h"
#include "jangada/client.h"

namespace jangada::client {

struct Context {
  Client& client;  // has connected to nothing yet
  int64_t timeout_ms = 10'000;
  bool timeout_given = false;  // by the caller or the profile; else it is the usual one
  bool assume_yes = false;     // no question before something is destroyed
  Output output = {};
  Connection connection = {};
  SecurityOptions security = {};  // of `client`, for commands that make further clients
  std::string client_id = {};     // likewise
};

/// Whether somebody sits at a terminal, and has not answered beforehand.
bool MayAsk(const Context& context);

/// For a change that loses no record, or can be undone. Asks on the terminal whether to go on;
/// where nobody can answer, or --yes was given: yes. kFailedPrecondition: the answer was no.
Status Confirm(const Context& context, const std::string& question);

/// As Confirm, for a change that deletes records or skips them permanently: where nobody can
/// answer, it needs --yes. Only then is `loses_records` called, if it is given, and false lets the
/// change go on. It must answer true where it cannot tell.
Status ConfirmLoss(const Context& context, const std::string& question,
                   const std::function<bool()>& loses_records = nullptr);

/// The answer as JSON, or as a sentence.
Status Answer(const Context& context, const std::string& json, const std::string& sentence);

/// "partition 3 of events"
std::string Shown(const TopicPartition& where);

}  // namespace jangada::client
