#include "storage/disk/read_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>

#include "base/descriptors.h"

namespace jangada::storage {
namespace {

constexpr size_t kAlignedBytes = 4096;  // O_DIRECT needs whole, aligned blocks

struct alignas(kAlignedBytes) Block {
  char bytes[kAlignedBytes];
};

}  // namespace

ReadBytes ReadAt(int descriptor, uint64_t offset, std::span<char> into) {
  ReadBytes done;
  while (done.count < into.size()) {
    const ssize_t read = ::pread(descriptor, into.data() + done.count, into.size() - done.count,
                                 static_cast<off_t>(offset + done.count));
    if (read < 0 && errno == EINTR) continue;
    if (read < 0) done.error = errno;
    if (read <= 0) break;
    done.count += static_cast<size_t>(read);
  }
  return done;
}

ReadBytes ReadDirect(const std::string& path, uint64_t offset, std::span<char> into) {
  const int descriptor = descriptors::Open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  if (descriptor < 0) return {.error = errno};
  const size_t skipped = offset % kAlignedBytes;
  const size_t count = (skipped + into.size() + kAlignedBytes - 1) / kAlignedBytes;
  const auto blocks = std::make_unique_for_overwrite<Block[]>(count);
  char* const buffer = reinterpret_cast<char*>(blocks.get());
  ReadBytes read = ReadAt(descriptor, offset - skipped, {buffer, count * kAlignedBytes});
  ::close(descriptor);
  // A file that ends within a block leaves the next call unaligned.
  if (read.count % kAlignedBytes != 0 && read.error == EINVAL) read.error = 0;
  read.count = std::min(into.size(), read.count - std::min(read.count, skipped));
  std::copy_n(buffer + skipped, read.count, into.data());
  return read;
}

bool IsMediaError(int error) {
  return error == EIO || error == EBADMSG || error == EUCLEAN || error == ENODATA ||
         error == EILSEQ || error == EBADE;
}

}  // namespace jangada::storage
