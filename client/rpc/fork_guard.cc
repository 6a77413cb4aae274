// Counts forks with pthread_atfork, from the first client on.
#include "client/rpc/fork_guard.h"

#include <grpc/grpc.h>
#include <pthread.h>

#include <atomic>

namespace jangada::client {
namespace {

std::atomic<uint64_t> forks = 0;
std::atomic<bool> grpc_ran_at_fork = false;
std::atomic<bool> grpc_is_inherited = false;

/// Only in the parent is it safe to take gRPC's lock.
void BeforeFork() { grpc_ran_at_fork = grpc_is_inherited || grpc_is_initialized() != 0; }

void InChild() {
  ++forks;
  grpc_is_inherited = grpc_ran_at_fork.load();
}

uint64_t CountForks() {
  [[maybe_unused]] static const int kRegistered = pthread_atfork(BeforeFork, nullptr, InChild);
  return forks;
}

}  // namespace

ForkGuard::ForkGuard() : forks_(CountForks()) {}

bool ForkGuard::inherited() const { return forks_ != forks.load(std::memory_order_relaxed); }

Status ForkGuard::Check() const {
  if (!inherited()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "this client was made before a fork and works only in the parent; nothing was done; "
               "fork first, and make a client in each process"};
}

Status ForkGuard::CheckProcess() {
  if (!grpc_is_inherited) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "this process was forked while its parent used gRPC, which does not survive that; "
               "fork before the first client is used, or call exec"};
}

}  // namespace jangada::client
