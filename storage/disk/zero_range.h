// ZeroRange: removes bytes from the middle of a file. Blocks; any thread.
#pragma once

#include <cstdint>

namespace jangada::storage {

/// Makes the bytes from `begin` to `end` zero, and frees their whole blocks if the file system has
/// holes. Writes nothing where they are zero already, and syncs nothing. False: see errno.
/// REQUIRES: `end` is not beyond the file's end.
bool ZeroRange(int file, uint64_t begin, uint64_t end);

}  // namespace jangada::storage
