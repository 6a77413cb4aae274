#include "server/node/process/memory_trimmer.h"

#include <malloc.h>
#include <unistd.h>

#include <ctime>
#include <fstream>

#include "base/clock.h"

// Of tcmalloc; null in programs that do not link it.
extern "C" __attribute__((weak)) void MallocExtension_ReleaseFreeMemory();
extern "C" __attribute__((weak)) void MallocExtension_MarkThreadIdle();

namespace jangada::server {
namespace {

/// Growth by this much counts as work, however little processor time it took.
constexpr int64_t kGrowthBytes = 2 << 20;

int64_t ResidentBytes() {
  int64_t mapped_pages = 0;
  int64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * sysconf(_SC_PAGESIZE);
}

void ReleaseFreeMemory() {
  if (MallocExtension_ReleaseFreeMemory != nullptr) return MallocExtension_ReleaseFreeMemory();
  malloc_trim(0);
}

}  // namespace

bool MemoryTrimmer::Look() {
  if (release_due_) {
    ReleaseFreeMemory();
    trimmed_bytes_ = ResidentBytes();
  }
  worked_ = worked_ || ResidentBytes() > trimmed_bytes_ + kGrowthBytes;
  release_due_ = HasComeToRest(ClockUs(CLOCK_MONOTONIC), ClockUs(CLOCK_PROCESS_CPUTIME_ID));
  return release_due_;
}

void MemoryTrimmer::EmptyThreadCache() {
  if (MallocExtension_MarkThreadIdle != nullptr) MallocExtension_MarkThreadIdle();
}

bool MemoryTrimmer::HasComeToRest(int64_t now_us, int64_t cpu_us) {
  const int64_t passed_us = now_us - since_us_;
  if (passed_us < kRestUs) return false;
  const bool works = (cpu_us - cpu_us_) * kRestShare > passed_us;
  since_us_ = now_us;
  cpu_us_ = cpu_us;
  const bool worked = worked_;
  worked_ = works;
  return worked && !works;
}

}  // namespace jangada::server
