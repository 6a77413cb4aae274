#include "storage/segments/segment_files.h"

#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <ctime>
#include <deque>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "base/descriptors.h"
#include "base/log.h"
#include "base/log_rate_limiter.h"
#include "storage/disk/blocks.h"
#include "storage/disk/crash_points.h"
#include "storage/disk/read_file.h"
#include "storage/disk/sync_folder.h"
#include "storage/disk/write_behind.h"
#include "storage/disk/zero_range.h"
#include "storage/segments/direct_read_buffer.h"
#include "storage/segments/page_cache_window.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr char kSegmentSuffix[] = ".seg";
constexpr char kSpareSuffix[] = ".spare";
constexpr size_t kNameDigits = 12;
/// Linux cuts a request to read ahead to the device's window, which is this large by default.
constexpr uint64_t kPrefetchStep = 128 << 10;

class File {
 public:
  explicit File(int descriptor) : descriptor_(descriptor) {
    // What follows a group's payloads belongs to other groups.
    ::posix_fadvise(descriptor_, 0, 0, POSIX_FADV_RANDOM);
  }
  ~File() { ::close(descriptor_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  const int& descriptor() const { return descriptor_; }

 private:
  const int descriptor_;
};
using FilePtr = std::shared_ptr<const File>;

class PosixSegmentFiles final : public SegmentFiles {
 public:
  PosixSegmentFiles(std::string folder, uint64_t page_cache_bytes)
      : folder_(std::move(folder)), window_(page_cache_bytes) {}

  Status Scan() {
    std::error_code error;
    for (fs::directory_iterator file(folder_, error), end; !error && file != end;
         file.increment(error)) {
      const std::string name = file->path().filename();
      uint64_t number = 0;
      std::from_chars(name.data(), name.data() + name.size(), number);
      if (file->path() == PathOf(number)) segments_.emplace(number, nullptr);
      if (file->path() == PathOf(number, kSpareSuffix)) spares_.push_back(number);
    }
    if (!error || error == std::errc::no_such_file_or_directory) return {};
    return Error{ErrorCode::kIoError, "cannot list " + folder_ + ": " + error.message()};
  }

  std::vector<uint64_t> List() const override {
    const std::lock_guard lock(mutex_);
    std::vector<uint64_t> numbers;
    for (const auto& [number, file] : segments_) numbers.push_back(number);
    return numbers;
  }

  std::string NameOf(uint64_t segment) const override { return PathOf(segment); }

  Result<Size> SizeOf(uint64_t segment) override {
    struct stat file;
    if (::stat(PathOf(segment).c_str(), &file) != 0) {
      if (errno == ENOENT) return Size();
      return Failed("examine", segment);
    }
    return Size{static_cast<uint64_t>(file.st_size),
                static_cast<uint64_t>(file.st_blocks) * kStatBlock};
  }

  uint64_t NewSalt() override {
    uint64_t salt = 0;
    CHECK_EQ(::getentropy(&salt, sizeof salt), 0);
    return salt;
  }

  Status Create(uint64_t segment) override {
    if (!folder_is_durable_) {
      if (::mkdir(folder_.c_str(), 0755) != 0 && errno != EEXIST) return Failed("create", segment);
      TRY(SyncFolder(fs::path(folder_).parent_path()));
      folder_is_durable_ = true;
    }
    const std::string path = PathOf(segment);
    if (const std::optional<uint64_t> spare = TakeSpare()) {
      const bool renamed = ::rename(PathOf(*spare, kSpareSuffix).c_str(), path.c_str()) == 0;
      if (!renamed && errno != ENOENT) return Failed("create", segment);
    }
    const int descriptor = descriptors::Open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (descriptor < 0) return Failed("create", segment);
    auto file = std::make_shared<const File>(descriptor);
    if (::fsync(descriptor) != 0) return Failed("sync", segment);
    TRY(SyncFolder(folder_));
    ReachCrashPoint(kCrashAfterNewSegment);
    if (const std::optional<uint64_t> before = SegmentBefore(segment)) FreeBlocksBehindEnd(*before);
    const std::lock_guard lock(mutex_);
    // The newest file stays open, however many others are read.
    if (segments_.contains(newest_)) NoteOpen(newest_);
    newest_ = segment;
    segments_[segment] = std::move(file);
    return {};
  }

  Status WriteAndSync(uint64_t segment, uint64_t offset,
                      std::span<const std::string_view> parts) override {
    TRY_ASSIGN(const FilePtr file, Find(segment));
    if (!file) return Error{ErrorCode::kIoError, PathOf(segment) + " is missing"};
    const std::shared_ptr<const int> descriptor(file, &file->descriptor());
    if (!writer_.Write(descriptor, offset, parts)) return Failed("write", segment);
    ReachCrashPoint(kCrashAfterFrameWrite);
    if (::fdatasync(file->descriptor()) != 0) return Failed("sync", segment);
    uint64_t end = offset;
    for (const std::string_view part : parts) end += part.size();
    for (const SegmentRange& old : window_.Advance(segment, end)) DropCached(old);
    first_in_window_ = window_.first_segment();

    return {};
  }

  bool Reserve(const SegmentRange& range) override {
    const Result<FilePtr> file = Find(range.segment);
    return file.ok() && *file &&
           ::fallocate((*file)->descriptor(), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(range.offset),
                       static_cast<off_t>(range.end - range.offset)) == 0;
  }

  Result<size_t> Read(uint64_t segment, uint64_t offset, std::span<char> into) override {
    TRY_ASSIGN(const ReadBytes read, ReadCached(segment, offset, into));
    errno = read.error;
    if (read.error != 0) return Failed("read", segment);
    return EndRead(segment, read.count);
  }

  Result<size_t> ReadPayload(uint64_t segment, uint64_t offset, std::span<char> into,
                             Source source) override {
    ReadBytes read{.error = EINVAL};
    if (source == Source::kDevice) read = ReadDirect(PathOf(segment), offset, into);
    if (read.error == EINVAL) {  // also from a file system without O_DIRECT
      TRY_ASSIGN(read, ReadCached(segment, offset, into));
    }
    errno = read.error;
    if (IsMediaError(read.error)) {
      const Error error = Failed("read", segment);
      if (const uint64_t times = unreadable_.Note("", std::time(nullptr) * 1'000'000)) {
        log::Error("the disk cannot read a block offset={} times={} error=\"{}\"",
                   offset + read.count, times, error.message);
      }
    } else if (read.error != 0 && read.error != ENOENT) {
      return Failed("read", segment);
    }
    return EndRead(segment, read.count);
  }

  void DropCached(const SegmentRange& range) override {
    const Result<FilePtr> file = Find(range.segment);
    if (!file.ok() || !*file) return;
    constexpr uint64_t kStep = PageCacheWindow::kStepBytes;
    const uint64_t begin = range.offset / kStep * kStep;
    const uint64_t end = (range.end + kStep - 1) / kStep * kStep;
    ::posix_fadvise((*file)->descriptor(), static_cast<off_t>(begin),
                    static_cast<off_t>(end - begin), POSIX_FADV_DONTNEED);
  }

  void Prefetch(uint64_t segment, uint64_t offset, uint64_t length) override {
    const Result<FilePtr> file = Find(segment);
    if (!file.ok() || !*file) return;
    for (uint64_t done = 0; done < length; done += kPrefetchStep) {
      ::posix_fadvise((*file)->descriptor(), static_cast<off_t>(offset + done),
                      static_cast<off_t>(std::min(kPrefetchStep, length - done)),
                      POSIX_FADV_WILLNEED);
    }
  }

  bool Preload(std::span<const SegmentRange> ranges) override {
    return preloaded_.Load(PathOf(ranges.front().segment), ranges);
  }

  void ReleaseIdleMemory() override {
    preloaded_.ReleaseIfIdle();
    for (const uint64_t segment : TakeIdleSegments()) {
      const Result<Size> size = SizeOf(segment);
      if (size.ok() && size->length > 0) DropCached({segment, 0, size->length});
    }
  }

  Status Punch(uint64_t segment, uint64_t offset, uint64_t length) override {
    TRY_ASSIGN(const FilePtr file, Find(segment));
    if (!file) return {};
    const off_t data = ::lseek(file->descriptor(), static_cast<off_t>(offset), SEEK_DATA);
    const bool is_hole = data < 0 ? errno == ENXIO : static_cast<uint64_t>(data) >= offset + length;
    if (is_hole) return {};
    const int result = ::fallocate(file->descriptor(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                   static_cast<off_t>(offset), static_cast<off_t>(length));
    if (result != 0 && errno != EOPNOTSUPP) return Failed("punch a hole in", segment);
    return {};
  }

  Status Zero(std::span<const SegmentRange> ranges) override {
    const uint64_t segment = ranges.front().segment;
    TRY_ASSIGN(const FilePtr file, Find(segment));
    if (!file) return {};
    for (const SegmentRange& range : ranges) {
      if (!ZeroRange(file->descriptor(), range.offset, range.end)) return Failed("zero", segment);
    }
    if (::fsync(file->descriptor()) != 0) return Failed("sync", segment);
    return {};
  }

  Status Retire(uint64_t segment, bool keep_as_spare) override {
    {
      const std::lock_guard lock(mutex_);
      segments_.erase(segment);
      idle_calls_.erase(segment);
      std::erase(open_, segment);
    }
    const std::string path = PathOf(segment);
    if (keep_as_spare && ::rename(path.c_str(), PathOf(segment, kSpareSuffix).c_str()) == 0) {
      const std::lock_guard lock(mutex_);
      spares_.push_back(segment);
      return {};
    }
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return Failed("remove", segment);
    return {};
  }

  size_t spares() const override {
    const std::lock_guard lock(mutex_);
    return spares_.size();
  }

  Status RemoveSpares() override {
    while (const std::optional<uint64_t> spare = TakeSpare()) {
      const bool removed = ::unlink(PathOf(*spare, kSpareSuffix).c_str()) == 0;
      if (!removed && errno != ENOENT) return Failed("remove the spare file of", *spare);
    }
    return {};
  }

 private:
  std::optional<uint64_t> SegmentBefore(uint64_t segment) const {
    const std::lock_guard lock(mutex_);
    const auto next = segments_.lower_bound(segment);
    return next == segments_.begin() ? std::nullopt : std::optional(std::prev(next)->first);
  }

  /// The reserve; and XFS allocates up to a growing file's size there, and keeps that for minutes.
  void FreeBlocksBehindEnd(uint64_t segment) {
    const Result<Size> size = SizeOf(segment);
    if (!size.ok() || size->allocated <= size->length) return;
    std::error_code ignored;  // it costs only space
    fs::resize_file(PathOf(segment), size->length, ignored);
  }

  /// Those beyond the window that were read, and are no longer.
  std::vector<uint64_t> TakeIdleSegments() {
    const std::lock_guard lock(mutex_);
    std::vector<uint64_t> idle;
    for (auto& [segment, calls] : idle_calls_) {
      if (segment >= first_in_window_) break;
      if (++calls >= kIdleCalls) idle.push_back(segment);
    }
    for (const uint64_t segment : idle) idle_calls_.erase(segment);
    return idle;
  }

  Result<ReadBytes> ReadCached(uint64_t segment, uint64_t offset, std::span<char> into) {
    TRY_ASSIGN(const FilePtr file, Find(segment));
    const size_t copied = preloaded_.Copy(segment, offset, into);
    ReadBytes read =
        file ? ReadAt(file->descriptor(), offset + copied, into.subspan(copied)) : ReadBytes();
    read.count += copied;
    return read;
  }

  /// How many of the bytes count: a file that was recycled during a read may have given another
  /// group's records.
  size_t EndRead(uint64_t segment, size_t count) {
    const std::lock_guard lock(mutex_);
    if (!segments_.contains(segment)) return 0;
    idle_calls_[segment] = 0;
    return count;
  }

  std::string PathOf(uint64_t number, const char* suffix = kSegmentSuffix) const {
    const std::string digits = std::to_string(number);
    const std::string zeros(kNameDigits - std::min(kNameDigits, digits.size()), '0');
    return folder_ + "/" + zeros + digits + suffix;
  }

  /// kDiskFull only for a call that may be repeated: after a failed sync nothing is known.
  Error Failed(std::string_view doing, uint64_t segment) const {
    const int error = errno;
    const bool is_full = error == ENOSPC || error == EDQUOT;
    const bool may_repeat = is_full && (doing == "create" || doing == "write");
    return {may_repeat ? ErrorCode::kDiskFull : ErrorCode::kIoError,
            "cannot " + std::string(doing) + " " + PathOf(segment) + ": " + std::strerror(error)};
  }

  std::optional<uint64_t> TakeSpare() {
    const std::lock_guard lock(mutex_);
    if (spares_.empty()) return std::nullopt;
    const uint64_t spare = spares_.back();
    spares_.pop_back();
    return spare;
  }

  /// Null: there is no such segment.
  Result<FilePtr> Find(uint64_t segment) {
    std::unique_lock lock(mutex_);
    auto known = segments_.find(segment);
    if (known == segments_.end()) return FilePtr();
    if (known->second) return known->second;
    lock.unlock();
    const int descriptor = descriptors::Open(PathOf(segment).c_str(), O_RDWR | O_CLOEXEC);
    if (descriptor < 0 && errno == ENOENT) return FilePtr();
    if (descriptor < 0) return Failed("open", segment);
    FilePtr file = std::make_shared<const File>(descriptor);
    lock.lock();
    known = segments_.find(segment);
    if (known != segments_.end() && !known->second) {
      known->second = file;
      NoteOpen(segment);
    }
    return file;
  }

  /// Closes the file that has been open longest, if there are too many. REQUIRES: mutex_ is held.
  void NoteOpen(uint64_t segment) {
    open_.push_back(segment);
    if (open_.size() <= descriptors::Current().segments) return;
    segments_.at(open_.front()).reset();
    open_.pop_front();
  }

  const std::string folder_;
  DirectReadBuffer preloaded_;
  LogRateLimiter unreadable_;
  std::atomic<uint64_t> first_in_window_ = 0;  // see PageCacheWindow::first_segment

  // Owned by the thread that creates.
  WriteBehind writer_;
  PageCacheWindow window_;
  bool folder_is_durable_ = false;
  uint64_t newest_ = 0;

  // Shared, under mutex_.
  mutable std::mutex mutex_;
  std::map<uint64_t, FilePtr> segments_;  // null: not open
  std::deque<uint64_t> open_;             // all that are open but newest_
  std::vector<uint64_t> spares_;
  std::map<uint64_t, int> idle_calls_;  // of ReleaseIdleMemory, since the segment was last read
};

}  // namespace

Result<std::unique_ptr<SegmentFiles>> SegmentFiles::Open(const std::string& folder,
                                                         uint64_t page_cache_bytes) {
  auto files = std::make_unique<PosixSegmentFiles>(folder, page_cache_bytes);
  TRY(files->Scan());
  return std::unique_ptr<SegmentFiles>(std::move(files));
}

}  // namespace jangada::storage
