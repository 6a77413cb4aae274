// WriteBehind: however a write is cut into pieces, the file holds its bytes.
#include "storage/disk/write_behind.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

#include "base/random.h"

namespace jangada::storage {
namespace {

constexpr size_t kPiece = WriteBehind::kPieceBytes;

std::shared_ptr<const int> NewFile() {
  const auto file = std::shared_ptr<int>(std::make_unique<int>().release(), [](const int* owned) {
    ::close(*std::unique_ptr<const int>(owned));
  });
  *file = ::memfd_create("write-behind", MFD_CLOEXEC);
  return file;
}

TEST(WriteBehind, WritesEveryByteToItsPlace) {
  Random random(1);
  std::string noise(4 * kPiece + 1, '\0');
  std::ranges::generate(noise, [&random] { return static_cast<char>(random.Next()); });
  WriteBehind writer;
  for (const size_t offset : {size_t{0}, kPiece / 2, kPiece - 1}) {
    for (const size_t size : {size_t{1}, kPiece, 2 * kPiece, noise.size()}) {
      // More parts than one system call takes, parts that end with a piece, and one part.
      for (const size_t part : {size_t{1'000}, kPiece, noise.size()}) {
        const std::string_view bytes = std::string_view(noise).substr(0, size);
        std::vector<std::string_view> parts(1);
        for (size_t at = 0; at < size; at += part) parts.push_back(bytes.substr(at, part));
        const auto file = NewFile();
        ASSERT_TRUE(writer.Write(file, offset, parts));
        std::string read(size + 1, '\0');
        ASSERT_EQ(::pread(*file, read.data(), read.size(), static_cast<off_t>(offset)), size);
        EXPECT_TRUE(read.starts_with(bytes)) << offset << " " << size << " " << part;
      }
    }
  }
}

TEST(WriteBehind, LeavesTheReasonOfAFailureInErrno) {
  const std::vector<std::string_view> parts{"x"};
  EXPECT_FALSE(WriteBehind().Write(std::make_shared<const int>(-1), 0, parts));
  EXPECT_EQ(errno, EBADF);
}

}  // namespace
}  // namespace jangada::storage
