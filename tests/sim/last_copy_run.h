// A run that damages the last copies of some entries: markers, commands, gaps or others, on every
// replica. An operator then gives up what is lost. Readers of committed records must never get an
// aborted one, and afterwards every replica, and a new one, must serve each record that was not
// named. The logs may differ then, so the checkers of the other runs do not watch. One thread.
#pragma once

#include <cstdint>
#include <string>

namespace jangada::sim {

struct LastCopyOutcome {
  std::string failure;  // empty: all is well
  std::string struck;   // the kind of the first entry that was damaged
  bool gave_up = false;
};

LastCopyOutcome RunLastCopySeed(uint64_t seed);

}  // namespace jangada::sim
