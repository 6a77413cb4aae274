// The positional messages (server/cluster/fields.h) of the calls "transaction.*", which
// TransactionRouter exchanges with other nodes. Plain values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "server/partition/transaction_calls.h"

namespace jangada::server {

struct AskCall {
  TransactionQuestion question;
  std::vector<GroupId> participants;
  static void Fields(auto& m, auto& v) { v(m.question), v(m.participants); }
};

struct EndCall {
  TransactionEnd end;
  std::vector<GroupId> participants;
  static void Fields(auto& m, auto& v) { v(m.end), v(m.participants); }
};

/// Of "transaction.end_stamped".
struct StampedEndCall : EndCall {
  static void Fields(auto& m, auto& v) { EndCall::Fields(m, v), v(m.end.stamp); }
};

/// An Error of a PeerCall may be the transport's own, so the coordinator's travels in the answer.
struct AskAnswer {
  std::optional<ErrorCode> error;
  std::string message;
  Admission admission;
  static void Fields(auto& m, auto& v) { v(m.error), v(m.message), v(m.admission); }
};

struct EndAnswer {
  std::vector<size_t> ended;
  static void Fields(auto& m, auto& v) { v(m.ended); }
};

}  // namespace jangada::server
