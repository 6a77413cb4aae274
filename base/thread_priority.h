// The priority of one thread. On Linux each thread has its own niceness.
#pragma once

#include <sys/resource.h>
#include <unistd.h>

namespace jangada {

/// Where cores are short, the thread gets about a tenth of what another one gets. Where the system
/// refuses that, nothing changes.
inline void LowerPriorityOfThisThread() {
  constexpr int kNicerBy = 10;
  const auto self = static_cast<id_t>(::gettid());
  (void)::setpriority(PRIO_PROCESS, self, ::getpriority(PRIO_PROCESS, self) + kNicerBy);
}

}  // namespace jangada
