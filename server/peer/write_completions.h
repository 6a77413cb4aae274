// WriteCompletions: the completion queue of all stripes that this node writes. A small write ends
// within the call that starts it, but gRPC's callback API would wake a thread to say so. Here the
// writer collects that completion itself. A thread of this class waits for the others, and only
// while there are some, since whoever waits on a queue also polls (server/net/grpc_pollers.h).
//
// Any thread.
#pragma once

#include <grpcpp/completion_queue.h>

#include <atomic>

#include "base/thread_executor.h"

namespace jangada::server {

class WriteCompletions {
 public:
  /// Has one write under way at most, and lives until it is done.
  class Writer {
   public:
    /// Starts one operation on the queue, with this as its tag.
    virtual void BeginWrite(grpc::CompletionQueue* queue, void* tag) = 0;
    /// On any thread, also on one that is in StartAndCollect for another writer.
    virtual void OnWritten(bool ok) = 0;

   protected:
    ~Writer() = default;
  };

  WriteCompletions() = default;
  /// REQUIRES: no write is under way.
  ~WriteCompletions();
  WriteCompletions(const WriteCompletions&) = delete;
  WriteCompletions& operator=(const WriteCompletions&) = delete;

  /// OnWritten may run before this returns. REQUIRES: not called from OnWritten.
  void StartAndCollect(Writer& writer);
  /// Leaves the completion to others, so that a backlog does not hold up the calling thread.
  void Start(Writer& writer);

 private:
  void Owe();
  void AwaitOwed();

  grpc::CompletionQueue queue_;
  std::atomic<int> owed_ = 0;  // completions that their writers have left to the waiter
  ThreadExecutor waiter_{"grpc-writes"};
};

}  // namespace jangada::server
