// A library to preload, which shows a process PRETENDED_CORES cores and PRETENDED_MIB of memory.
// The process sizes itself by them, and so do its libraries. It still runs on the real cores.
#include <dlfcn.h>
#include <sched.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include <cstdlib>

namespace {

int Pretended(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? 1 : static_cast<int>(std::strtol(value, nullptr, 10));
}

}  // namespace

// NOLINTBEGIN(readability-*,google-runtime-int): the names and types are the C library's
extern "C" int get_nprocs() noexcept { return Pretended("PRETENDED_CORES"); }

extern "C" int sched_getaffinity(pid_t, size_t bytes, cpu_set_t* cores) noexcept {
  CPU_ZERO_S(bytes, cores);
  for (int core = get_nprocs() - 1; core >= 0; --core) CPU_SET_S(core, bytes, cores);
  return 0;
}

extern "C" long sysconf(int name) noexcept {
  switch (name) {
    case _SC_NPROCESSORS_CONF:
    case _SC_NPROCESSORS_ONLN: return get_nprocs();
    case _SC_PHYS_PAGES: return Pretended("PRETENDED_MIB") * ((1L << 20) / getpagesize());
    default: return reinterpret_cast<long (*)(int)>(dlsym(RTLD_NEXT, "sysconf"))(name);
  }
}
// NOLINTEND(readability-*,google-runtime-int)
