// CursorLookup: what a Consume call asks a partition's leader apart from records: where a cursor
// starts, where it ends, and which transaction holds it back. Any thread; a cursor belongs to its
// lookup until `done` runs.
#pragma once

#include "base/callback.h"
#include "base/result.h"
#include "jangada/v1/log.pb.h"
#include "server/grpc/access/gate.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/forwarding_broker.h"
#include "server/grpc/log/cursor.h"

namespace jangada::server::grpc_api {

class CursorLookup {
 public:
  /// All four must live until the last `done` has run.
  CursorLookup(ForwardingBroker& forwarding, const Admission& admission, const CallScope& scope,
               const v1::ConsumeRequest& request)
      : forwarding_(forwarding), admission_(admission), scope_(scope), request_(request) {}

  /// Whether the cursor needs a lookup before it may fetch, or write its last response.
  static bool IsNeeded(const Cursor& cursor);
  /// Makes the next lookup. Another may be needed afterwards.
  void Run(Cursor* cursor, Callback<Status> done) const;

 private:
  void FindStart(Cursor* cursor, Callback<Status> done) const;
  void FindEnds(Cursor* cursor, Callback<Status> done) const;
  void FindHolder(Cursor* cursor, Callback<Status> done) const;

  ForwardingBroker& forwarding_;
  const Admission& admission_;
  const CallScope& scope_;
  const v1::ConsumeRequest& request_;
};

/// For a cursor that is still held back at the call's deadline.
Error HeldBackError(const Cursor& cursor);

}  // namespace jangada::server::grpc_api
