// A library to preload, which makes every fsync and fdatasync take at least SLOW_SYNC_US
// microseconds, as on a network disk. Syncs of different threads overlap.
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <thread>

namespace {

int Slowly(int call, int descriptor) {
  static const char* const setting = std::getenv("SLOW_SYNC_US");
  static const std::chrono::microseconds least(
      setting == nullptr ? 0 : std::strtol(setting, nullptr, 10));
  const auto end = std::chrono::steady_clock::now() + least;
  const auto result = static_cast<int>(syscall(call, descriptor));
  const int error = errno;
  std::this_thread::sleep_until(end);
  errno = error;
  return result;
}

}  // namespace

// NOLINTBEGIN(readability-*): the names are the C library's
extern "C" int fsync(int descriptor) { return Slowly(SYS_fsync, descriptor); }
extern "C" int fdatasync(int descriptor) { return Slowly(SYS_fdatasync, descriptor); }
// NOLINTEND(readability-*)
