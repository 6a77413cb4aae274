#include "storage/disk/zero_range.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "storage/disk/read_file.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kZerosBytes = 64 << 10;

/// The start of the first chunk that is not zero, or cannot be read; `end` if there is none.
uint64_t SkipZeros(int file, uint64_t at, uint64_t end) {
  std::string chunk;
  while (at < end) {
    const off_t data = ::lseek(file, static_cast<off_t>(at), SEEK_DATA);
    if (data < 0 && errno == ENXIO) return end;
    if (data > 0) at = static_cast<uint64_t>(data);
    if (at >= end) break;
    chunk.assign(std::min(kZerosBytes, end - at), '\0');
    const ReadBytes read = ReadAt(file, at, chunk);
    if (read.error != 0 || chunk.find_first_not_of('\0') != std::string::npos) return at;
    at += chunk.size();
  }
  return end;
}

bool WriteZeros(int file, uint64_t at, uint64_t end) {
  const std::string zeros(kZerosBytes, '\0');
  while ((at = SkipZeros(file, at, end)) < end) {
    const ssize_t written =
        ::pwrite(file, zeros.data(), std::min(kZerosBytes, end - at), static_cast<off_t>(at));
    if (written <= 0) return false;
    at += static_cast<uint64_t>(written);
  }
  return true;
}

}  // namespace

bool ZeroRange(int file, uint64_t begin, uint64_t end) {
  begin = SkipZeros(file, begin, end);
  if (begin == end) return true;
  const int punched = ::fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                  static_cast<off_t>(begin), static_cast<off_t>(end - begin));
  return punched == 0 || (errno == EOPNOTSUPP && WriteZeros(file, begin, end));
}

}  // namespace jangada::storage
