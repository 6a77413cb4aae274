#include "base/exit_guard.h"

#include <cstdlib>

#include "base/log.h"

namespace jangada::log {

ExitGuard::ExitGuard() {
  IsOn(Level::kInfo);  // creates the logger, which exit() then destroys after the handler
  std::atexit([] {
    const std::lock_guard lock(Get().mutex_);
    Get().is_exiting_ = true;
  });
}

ExitGuard& ExitGuard::Get() {
  static auto* const guard = new ExitGuard();
  return *guard;
}

void ExitGuard::Run(const std::function<void()>& write) {
  const std::lock_guard lock(mutex_);
  if (!is_exiting_) write();
}

}  // namespace jangada::log
