// Which bytes of the segment log stay in the page cache. The files lie in the working folder: /tmp
// may be a memory disk, whose pages cannot be dropped.
#include "storage/segments/page_cache_window.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kStep = PageCacheWindow::kStepBytes;

TEST(PageCacheWindow, DropsEachByteOnceAndKeepsTheNewest) {
  constexpr uint64_t kWindow = 3 * kStep;
  PageCacheWindow window(kWindow);
  Random random(1);
  std::map<uint64_t, uint64_t> dropped_to;  // by segment
  uint64_t cached = 0;
  for (uint64_t segment = 1; segment < 50; ++segment) {
    const uint64_t size = random.Below(10 * kStep);
    for (uint64_t end = 0; end < size;) {
      const uint64_t bytes = 1 + random.Below(random.Chance(1, 2) ? 4'096 : 4 * kStep);
      end += bytes;
      cached += bytes;
      for (const SegmentRange& range : window.Advance(segment, end)) {
        ASSERT_EQ(range.offset % kStep, 0U);
        ASSERT_EQ(std::exchange(dropped_to[range.segment], range.end), range.offset);
        cached -= range.end - range.offset;
        ASSERT_GE(cached, kWindow);
      }
      ASSERT_LT(cached, kWindow + kStep);
      ASSERT_TRUE(window.Advance(segment, end - 1).empty()) << "a frame inside the last padding";
    }
  }
}

/// Of the file's first `size` bytes.
uint64_t CachedBytes(const std::string& path, uint64_t size) {
  const auto page = static_cast<uint64_t>(::getpagesize());
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  void* const mapped = ::mmap(nullptr, size, PROT_NONE, MAP_SHARED, file, 0);
  std::vector<unsigned char> pages(size / page);
  EXPECT_EQ(::mincore(mapped, size, pages.data()), 0);
  ::munmap(mapped, size);
  ::close(file);
  return page * static_cast<uint64_t>(
                    std::ranges::count_if(pages, [](unsigned one) { return (one & 1U) != 0; }));
}

/// How much of the older of two full segments is cached: after the writes, or a while after a
/// reader has left it, whichever is more.
uint64_t CachedOfOlderSegment(uint64_t window_bytes, uint64_t segment_bytes) {
  std::string folder = "page-cache-XXXXXX";
  folder = std::filesystem::absolute(::mkdtemp(folder.data()));
  const auto files = SegmentFiles::Open(folder, window_bytes).value();
  const std::string frame(kStep / 4, 'x');
  const std::array<std::string_view, 1> parts = {frame};
  for (const uint64_t segment : {1U, 2U}) {
    EXPECT_TRUE(files->Create(segment).ok());
    for (uint64_t offset = 0; offset < segment_bytes; offset += frame.size()) {
      EXPECT_TRUE(files->WriteAndSync(segment, offset, parts).ok());
    }
  }
  const uint64_t cached = CachedBytes(files->NameOf(1), segment_bytes);
  std::string read(segment_bytes, '\0');
  EXPECT_EQ(files->Read(1, 0, read).value(), segment_bytes);
  EXPECT_EQ(read.find_first_not_of('x'), std::string::npos);
  for (int call = 0; call < SegmentFiles::kIdleCalls; ++call) files->ReleaseIdleMemory();
  const uint64_t cached_later = CachedBytes(files->NameOf(1), segment_bytes);
  std::filesystem::remove_all(folder);
  return std::max(cached, cached_later);
}

TEST(PageCacheWindow, SegmentFilesDropWhatLiesBeyondIt) {
  constexpr uint64_t kSegmentBytes = 4 * kStep;
  // The kernel may keep a few pages that it is busy with, and evict others at any time.
  EXPECT_LT(CachedOfOlderSegment(/*window_bytes=*/kStep, kSegmentBytes), kSegmentBytes / 4);
  EXPECT_GT(CachedOfOlderSegment(/*window_bytes=*/0, kSegmentBytes), kSegmentBytes / 4);
}

}  // namespace
}  // namespace jangada::storage
