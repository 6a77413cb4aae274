#include "server/peer/write_completions.h"

#include <grpc/support/time.h>

#include "base/check.h"

namespace jangada::server {

WriteCompletions::~WriteCompletions() {
  waiter_.Stop();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  CHECK(!queue_.Next(&tag, &ok));
}

void WriteCompletions::StartAndCollect(Writer& writer) {
  void* tag = nullptr;
  bool ok = false;
  const auto found = queue_.DoThenAsyncNext([&] { writer.BeginWrite(&queue_, &writer); }, &tag, &ok,
                                            gpr_inf_past(GPR_CLOCK_MONOTONIC));
  if (found != grpc::CompletionQueue::GOT_EVENT) return Owe();
  // If it is another writer's, ours is owed in its place.
  static_cast<Writer*>(tag)->OnWritten(ok);
}

void WriteCompletions::Start(Writer& writer) {
  writer.BeginWrite(&queue_, &writer);
  Owe();
}

void WriteCompletions::Owe() {
  if (owed_++ == 0) waiter_.Post([this] { AwaitOwed(); });
}

void WriteCompletions::AwaitOwed() {
  for (; owed_ > 0; --owed_) {
    void* tag = nullptr;
    bool ok = false;
    CHECK(queue_.Next(&tag, &ok));
    static_cast<Writer*>(tag)->OnWritten(ok);
  }
}

}  // namespace jangada::server
