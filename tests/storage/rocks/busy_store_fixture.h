// A store with small segments whose reclaimers run every few milliseconds.
#pragma once

#include <sys/stat.h>

#include <optional>
#include <string_view>

#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {

class BusyStore {
 public:
  static constexpr size_t kSegmentBytes = 256 << 10;

  BusyStore() {
    options.min_free_bytes = 1 << 20;
    options.segments = {.segment_bytes = kSegmentBytes,
                        .punch_after_us = 20'000,
                        .move_bytes_per_second = 1 << 30,
                        .reclaim_every_us = 1000};
  }

  void Start() { running_.emplace(options); }
  void Stop() { running_.reset(); }
  Caller call() { return running_.value().call(); }  // NOLINT(bugprone-unchecked-optional-access)
  RocksLogStore& store() {
    return running_.value().store();  // NOLINT(bugprone-unchecked-optional-access)
  }
  uint64_t moved_bytes() { return store().stats().writer.moved_bytes; }

  /// An entry of one record, whose value repeats `text`.
  static raft::Entry EntryOf(raft::Index index, size_t bytes, std::string_view text = "x") {
    Record record;
    record.value = RepeatedToFill(std::string(text) + std::to_string(index) + ".", bytes);
    BatchBuilder builder;
    builder.Add(record);
    return {index,           1, raft::EntryType::kRecords, static_cast<int64_t>(index) - 1, 1,
            *builder.Build()};
  }
  void Append(GroupId group, raft::Entry entry) {
    call().Append(group, {std::move(entry)}).value();
  }
  void TrimTo(GroupId group, raft::Index last) {
    call()
        .Persist({.group = group,
                  .checkpoint = CheckpointAt({last, 1}, static_cast<int64_t>(last)),
                  .trim_below = last + 1})
        .value();
  }

  /// Of the database and its segments. Files come and go meanwhile.
  std::vector<std::filesystem::path> Files(std::string_view extension = "") const {
    std::vector<std::filesystem::path> files;
    for (const char* folder : {"/db", "/db/segments"}) {
      std::error_code absent;
      for (const auto& file : std::filesystem::directory_iterator(options.path + folder, absent)) {
        const bool fits = extension.empty() || file.path().extension() == extension;
        if (fits && file.path().filename() != "segments") files.push_back(file.path());
      }
    }
    std::ranges::sort(files);
    return files;
  }

 private:
  TempFolder folder_;

 public:
  RocksOptions options = SmallOptions(folder_.path());

 private:
  std::optional<RunningStore> running_;
};

}  // namespace jangada::storage
