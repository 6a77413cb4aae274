// MemSegmentFiles: segment files in memory, with a page cache and a disk behind it, so that writes
// can be torn and syncs can fail as they do on Linux. For tests, the simulator and the fuzzer; one
// thread.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "base/random.h"
#include "storage/segments/segment_files.h"

namespace jangada::storage {

class MemSegmentFiles final : public SegmentFiles {
 public:
  enum class Fate {
    kSynced,
    kCached,   // the process dies before the sync
    kFailed,   // the sync fails, and no later one writes these pages
    kDropped,  // the process is dead
  };
  struct Hooks {
    std::function<Fate()> on_write = [] { return Fate::kSynced; };
    std::function<void(uint64_t segment, uint64_t offset)> on_synced = [](uint64_t, uint64_t) {};
    std::function<bool()> read_fails = [] { return false; };
    std::function<void()> on_recycle = [] {};
    std::function<void()> on_punch = [] {};
    std::function<void()> on_zero = [] {};
    std::function<void(uint64_t end)> on_prefetch = [](uint64_t) {};
  };

  explicit MemSegmentFiles(uint64_t seed) : random_(seed) {}

  Hooks& hooks() { return hooks_; }
  const std::string& bytes(uint64_t segment) const { return files_.at(segment).cache; }
  void Overwrite(uint64_t segment, uint64_t offset, std::string_view bytes) {
    File& file = files_.at(segment);
    CopyInto(&file.cache, offset, bytes);
    CopyInto(&file.disk, offset, bytes);
  }
  void FlipBit(uint64_t segment, uint64_t offset) {
    Overwrite(segment, offset, std::string(1, static_cast<char>(bytes(segment).at(offset) ^ 0x10)));
  }
  /// Each sector that was not synced may or may not have reached the disk.
  void LosePower() {
    constexpr size_t kSector = 64;
    const uint64_t percent = random_.Below(101);
    for (auto& [number, file] : files_) {
      if (file.cache == file.disk) continue;
      for (size_t at = 0; at < file.cache.size(); at += kSector) {
        if (random_.Chance(percent, 100)) CopyInto(&file.disk, at, file.cache.substr(at, kSector));
      }
      file.cache = file.disk;
    }
  }

  std::vector<uint64_t> List() const override {
    std::vector<uint64_t> numbers;
    for (const auto& [number, file] : files_) numbers.push_back(number);
    return numbers;
  }
  Result<Size> SizeOf(uint64_t segment) override {
    const size_t size = files_.contains(segment) ? bytes(segment).size() : 0;
    return Size{size, size};
  }
  uint64_t NewSalt() override { return random_.Next(); }

  Status Create(uint64_t segment) override {
    CHECK(files_.try_emplace(segment).second);
    if (spares_.empty()) return {};
    files_[segment] = std::move(spares_.back());
    spares_.pop_back();
    hooks_.on_recycle();
    return {};
  }
  Status WriteAndSync(uint64_t segment, uint64_t offset,
                      std::span<const std::string_view> parts) override {
    const Fate fate = hooks_.on_write();
    if (fate == Fate::kDropped) return {};
    File& file = files_.at(segment);
    const uint64_t begin = offset;
    for (const std::string_view part : parts) {
      CopyInto(&file.cache, offset, part);
      if (fate == Fate::kSynced) CopyInto(&file.disk, offset, part);
      offset += part.size();
    }
    if (fate == Fate::kFailed) return Error{ErrorCode::kIoError, "injected"};
    if (fate == Fate::kSynced) hooks_.on_synced(segment, begin);
    return {};
  }

  Result<size_t> Read(uint64_t segment, uint64_t offset, std::span<char> into) override {
    if (hooks_.read_fails()) return Error{ErrorCode::kIoError, "injected"};
    if (!files_.contains(segment) || offset > bytes(segment).size()) return size_t{0};
    return bytes(segment).copy(into.data(), into.size(), offset);
  }
  void Prefetch(uint64_t, uint64_t offset, uint64_t length) override {
    hooks_.on_prefetch(offset + length);
  }

  Status Punch(uint64_t segment, uint64_t offset, uint64_t length) override {
    Overwrite(segment, offset, std::string(length, '\0'));
    hooks_.on_punch();
    return {};
  }
  Status Zero(std::span<const SegmentRange> ranges) override {
    for (const SegmentRange& range : ranges) {
      Overwrite(range.segment, range.offset, std::string(range.end - range.offset, '\0'));
    }
    hooks_.on_zero();
    return {};
  }
  Status Retire(uint64_t segment, bool keep_as_spare) override {
    if (keep_as_spare) spares_.push_back(std::move(files_.at(segment)));
    files_.erase(segment);
    return {};
  }
  size_t spares() const override { return spares_.size(); }
  Status RemoveSpares() override {
    spares_.clear();
    return {};
  }

 private:
  struct File {
    std::string cache;
    std::string disk;
  };

  static void CopyInto(std::string* file, uint64_t offset, std::string_view bytes) {
    file->resize(std::max<size_t>(file->size(), offset + bytes.size()));
    std::copy(bytes.begin(), bytes.end(), file->data() + offset);
  }

  Random random_;
  Hooks hooks_;
  std::map<uint64_t, File> files_;
  std::vector<File> spares_;
};

}  // namespace jangada::storage
