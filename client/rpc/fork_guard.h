// ForkGuard: tells an object that it is a copy in the child of a fork, where the threads that serve
// it do not exist and its mutexes may be held for ever. Takes no lock; any thread.
#pragma once

#include <cstdint>
#include <utility>

#include "base/result.h"

namespace jangada::client {

class ForkGuard {
 public:
  ForkGuard();

  /// It was made in an ancestor of this process.
  bool inherited() const;
  /// kFailedPrecondition if it is inherited.
  Status Check() const;

  /// kFailedPrecondition: gRPC was running when this process was forked, so no call would end.
  static Status CheckProcess();

 private:
  uint64_t forks_;  // that lie between the first process and the one that made it
};

/// For what is inherited: its destructor would wait for threads that do not exist.
template <class Pointer>
void Leak(Pointer pointer) {
  new Pointer(std::move(pointer));  // NOLINT(bugprone-unused-raii)
}

}  // namespace jangada::client
