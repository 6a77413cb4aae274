// SegmentFiles: the numbered files of the segment log, and the spare files that wait to be written
// again. The real ones lie in a folder; tests and the simulator have them in memory.
//
// Threads: any, and all calls may block on the disk, but none waits for I/O of other bytes. One
// thread creates and writes; one punches and retires.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::storage {

struct SegmentRange {
  uint64_t segment = 0;
  uint64_t offset = 0;
  uint64_t end = 0;
};

class SegmentFiles {
 public:
  struct Size {
    uint64_t length = 0;
    uint64_t allocated = 0;  // without holes
  };

  /// Changes nothing on the disk: `folder` is made with the first segment.
  /// `page_cache_bytes`: see SegmentOptions.
  static Result<std::unique_ptr<SegmentFiles>> Open(const std::string& folder,
                                                    uint64_t page_cache_bytes = 0);
  virtual ~SegmentFiles() = default;

  /// Ascending.
  virtual std::vector<uint64_t> List() const = 0;
  /// For messages.
  virtual std::string NameOf(uint64_t segment) const { return std::to_string(segment); }
  /// Zero for a segment that does not exist.
  virtual Result<Size> SizeOf(uint64_t segment) = 0;
  /// A number that nobody can guess.
  virtual uint64_t NewSalt() = 0;

  /// Durable on return. Takes a spare file if there is one, so the segment may hold any bytes.
  virtual Status Create(uint64_t segment) = 0;
  virtual Status WriteAndSync(uint64_t segment, uint64_t offset,
                              std::span<const std::string_view> parts) = 0;
  /// Takes the blocks of the range, and leaves the file's length. False: the disk does not give
  /// them. What lies behind the end of a segment is freed when the next one is created.
  virtual bool Reserve(const SegmentRange&) { return true; }

  /// How many bytes were read: fewer at the end of the file, none if the segment does not exist or
  /// was retired meanwhile. kIoError says nothing about what the file holds.
  virtual Result<size_t> Read(uint64_t segment, uint64_t offset, std::span<char> into) = 0;
  enum class Source : uint8_t { kCache, kDevice };
  /// Read for payloads, which have other copies: it ends early where the device reports bytes as
  /// unreadable. kDevice reads past the page cache, where the file system allows that.
  virtual Result<size_t> ReadPayload(uint64_t segment, uint64_t offset, std::span<char> into,
                                     Source) {
    return Read(segment, offset, into);
  }
  /// Drops these bytes from the page cache, which may hold them otherwise than the device.
  virtual void DropCached(const SegmentRange&) {}
  /// Starts to read these bytes into the page cache. Nothing else is read ahead.
  virtual void Prefetch(uint64_t segment, uint64_t offset, uint64_t length) = 0;
  /// Starts to read synced bytes of one segment past the page cache, for Reads that follow within
  /// moments. False: it cannot now; use Prefetch. REQUIRES: `ranges` is not empty.
  virtual bool Preload(std::span<const SegmentRange> /*ranges*/) { return false; }
  /// Frees the memory of Preload, if that was not used since the call before. What readers have
  /// brought into the page cache from beyond its window goes once they have left that segment for
  /// kIdleCalls calls.
  static constexpr int kIdleCalls = 10;
  virtual void ReleaseIdleMemory() {}

  /// Frees the blocks of the range. Does nothing on a file system without holes.
  virtual Status Punch(uint64_t segment, uint64_t offset, uint64_t length) = 0;
  /// Makes exactly these bytes of one segment zero, durably, and frees their blocks where it can.
  /// REQUIRES: `ranges` is not empty.
  virtual Status Zero(std::span<const SegmentRange> ranges) = 0;
  /// Removes the segment; with `keep_as_spare` its file stays for Create. A crash may undo it.
  virtual Status Retire(uint64_t segment, bool keep_as_spare) = 0;
  virtual size_t spares() const = 0;
  virtual Status RemoveSpares() = 0;
};

}  // namespace jangada::storage
