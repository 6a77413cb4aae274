#include "storage/disk/write_behind.h"

#include <fcntl.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>
#include <vector>

namespace jangada::storage {
namespace {

/// False: see errno.
bool WriteAll(int file, uint64_t offset, std::span<iovec> vectors) {
  for (size_t next = 0; next < vectors.size();) {
    const auto count = static_cast<int>(std::min<size_t>(vectors.size() - next, IOV_MAX));
    const ssize_t written = ::pwritev(file, &vectors[next], count, static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    auto left = static_cast<size_t>(written);
    offset += left;
    while (left > 0 && left >= vectors[next].iov_len) left -= vectors[next++].iov_len;
    if (left == 0) continue;
    vectors[next] = {static_cast<char*>(vectors[next].iov_base) + left,
                     vectors[next].iov_len - left};
  }
  return true;
}

}  // namespace

bool WriteBehind::Write(const std::shared_ptr<const int>& descriptor, uint64_t offset,
                        std::span<const std::string_view> parts) {
  uint64_t end = offset;
  for (const std::string_view part : parts) end += part.size();
  // Pieces end at multiples of their size, so that no page is written to after it was sent. The
  // last is not much smaller than the others.
  const auto end_of_piece = [end](uint64_t begin) {
    const uint64_t border = (begin + kPieceBytes / 2) / kPieceBytes * kPieceBytes + kPieceBytes;
    return border + kPieceBytes / 2 < end ? border : end;
  };
  std::vector<iovec> piece;
  piece.reserve(parts.size());
  uint64_t filled_to = offset;
  uint64_t border = end_of_piece(offset);
  for (std::string_view part : parts) {
    while (!part.empty()) {
      const size_t size = std::min<uint64_t>(part.size(), border - filled_to);
      piece.push_back({const_cast<char*>(part.data()), size});
      part.remove_prefix(size);
      filled_to += size;
      if (filled_to < border) continue;
      if (!WriteAll(*descriptor, offset, piece)) return false;
      if (border < end) Send(descriptor, offset, border);
      piece.clear();
      offset = border;
      border = end_of_piece(offset);
    }
  }
  return true;
}

void WriteBehind::Send(std::shared_ptr<const int> descriptor, uint64_t offset, uint64_t end) {
  ThreadExecutor& thread = thread_ ? *thread_ : thread_.emplace("store-send");
  thread.Post([descriptor = std::move(descriptor), offset, end] {
    // With a flag that waits, this call would take an error away from the sync.
    ::sync_file_range(*descriptor, static_cast<off_t>(offset), static_cast<off_t>(end - offset),
                      SYNC_FILE_RANGE_WRITE);
  });
}

}  // namespace jangada::storage
