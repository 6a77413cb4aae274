// MemoryTrimmer: the allocator keeps what was freed for whoever asks next. Once a node that worked
// has come to rest, that goes back to the machine, where others may want it. Owned by one thread.
#pragma once

#include <cstdint>

namespace jangada::server {

class MemoryTrimmer {
 public:
  /// To be called about once a second. True: threads that allocate much should now call
  /// EmptyThreadCache; the next look gives the memory back.
  bool Look();
  /// Of the calling thread.
  static void EmptyThreadCache();

  /// Whether the node has just come to rest: it worked, and in the last kRestUs it hardly did.
  /// `cpu_us`: the processor time that the process has used since it began.
  bool HasComeToRest(int64_t now_us, int64_t cpu_us);

 private:
  static constexpr int64_t kRestUs = 3'000'000;
  static constexpr int64_t kRestShare = 20;  // of a processor, one part in so many is rest

  int64_t since_us_ = 0;
  int64_t cpu_us_ = 0;  // at that time
  bool worked_ = false;
  bool release_due_ = false;
  int64_t trimmed_bytes_ = 0;  // resident after the last release
};

}  // namespace jangada::server
