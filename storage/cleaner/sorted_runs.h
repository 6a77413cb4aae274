// SortedRuns: the disk's half of an external merge sort. It takes sorted runs of plain items and
// gives all of them back in order, with a block of memory for each of at most `fan_in` runs. Each
// block has a CRC, because a wrong item would remove a live record.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/cancellation_token.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/result.h"
#include "storage/cleaner/scratch.h"

namespace jangada::storage {

struct MergeLimits {
  size_t block_items = 0;
  size_t fan_in = 0;  // at least 2
};

template <class Item>
class SortedRuns {
  static_assert(std::has_unique_object_representations_v<Item>);

 public:
  /// `scratch` and `cancelled` outlive the runs.
  SortedRuns(Scratch& scratch, const MergeLimits& limits, const CancellationToken& cancelled)
      : scratch_(scratch), limits_(limits), cancelled_(cancelled) {}

  bool empty() const { return runs_.empty() && heap_.empty(); }

  /// REQUIRES: BeginMerge was not called.
  Status Add(std::span<const Item> sorted) {
    Run run{.position = size_};
    while (!sorted.empty()) {
      const size_t count = std::min(sorted.size(), limits_.block_items);
      TRY(WriteBlock(sorted.first(count), &run));
      sorted = sorted.subspan(count);
    }
    if (run.items > 0) runs_.push_back(run);
    return {};
  }

  Status BeginMerge() {
    while (runs_.size() > limits_.fan_in) {
      TRY(MergeIntoOne(std::min(limits_.fan_in, runs_.size() - limits_.fan_in + 1)));
    }
    return Open(runs_.size());
  }

  /// nullopt: there is no more.
  Result<std::optional<Item>> Next() {
    if (heap_.empty()) return std::optional<Item>();
    std::ranges::pop_heap(heap_, IsLater);
    Cursor& cursor = *heap_.back();
    const Item item = cursor.block[cursor.at++];
    if (cursor.at == cursor.block.size()) TRY(ReadBlock(&cursor));
    if (cursor.block.empty()) {
      heap_.pop_back();
    } else {
      std::ranges::push_heap(heap_, IsLater);
    }
    return std::optional(item);
  }

  /// Gives the disk's space back. REQUIRES: empty().
  void Close() { file_.reset(); }

 private:
  struct Run {
    int64_t position = 0;
    size_t items = 0;
  };
  struct Cursor {
    Run rest;
    std::vector<Item> block = {};
    size_t at = 0;
  };
  static constexpr size_t kCrcBytes = sizeof(uint32_t);

  static bool IsLater(const std::unique_ptr<Cursor>& a, const std::unique_ptr<Cursor>& b) {
    return b->block[b->at] < a->block[a->at];
  }

  Status WriteBlock(std::span<const Item> items, Run* run) {
    if (file_ == nullptr) {
      TRY_ASSIGN(file_, scratch_.Create());
    }
    const std::string_view bytes(reinterpret_cast<const char*>(items.data()), items.size_bytes());
    char crc[kCrcBytes];
    StoreBig(crc, Crc32c(bytes));
    TRY(file_->Append(bytes));
    TRY(file_->Append({crc, kCrcBytes}));
    size_ += static_cast<int64_t>(bytes.size() + kCrcBytes);
    run->items += items.size();
    return {};
  }

  /// At the end of its run the cursor's block is empty.
  Status ReadBlock(Cursor* cursor) {
    if (cancelled_.cancelled()) return Error{ErrorCode::kUnavailable, "the pass was cancelled"};
    Run& rest = cursor->rest;
    cursor->block.resize(std::min(rest.items, limits_.block_items));
    cursor->at = 0;
    if (cursor->block.empty()) return {};
    const std::span bytes(reinterpret_cast<char*>(cursor->block.data()),
                          cursor->block.size() * sizeof(Item));
    char crc[kCrcBytes];
    TRY(file_->Read(rest.position, bytes));
    TRY(file_->Read(rest.position + std::ssize(bytes), crc));
    if (LoadBig<uint32_t>(crc) != Crc32c({bytes.data(), bytes.size()})) {
      return Error{ErrorCode::kIoError, "a scratch file fails its checksum; check the disk"};
    }
    rest.position += static_cast<int64_t>(bytes.size() + kCrcBytes);
    rest.items -= cursor->block.size();
    return {};
  }

  /// Begins to merge the oldest runs.
  Status Open(size_t count) {
    for (; count > 0; --count, runs_.pop_front()) {
      heap_.push_back(std::make_unique<Cursor>(Cursor{.rest = runs_.front()}));
      TRY(ReadBlock(heap_.back().get()));
    }
    std::ranges::make_heap(heap_, IsLater);
    return {};
  }

  Status MergeIntoOne(size_t count) {
    TRY(Open(count));
    Run run{.position = size_};
    std::vector<Item> block;
    block.reserve(limits_.block_items);
    while (true) {
      TRY_ASSIGN(const std::optional<Item> item, Next());
      if (!item) break;
      block.push_back(*item);
      if (block.size() < limits_.block_items && !heap_.empty()) continue;
      TRY(WriteBlock(block, &run));
      block.clear();
    }
    runs_.push_back(run);
    return {};
  }

  Scratch& scratch_;
  const MergeLimits limits_;
  const CancellationToken& cancelled_;

  std::unique_ptr<ScratchFile> file_;  // made with the first run
  int64_t size_ = 0;
  std::deque<Run> runs_;                       // that are not being merged; none is empty
  std::vector<std::unique_ptr<Cursor>> heap_;  // each has an item left
};

}  // namespace jangada::storage
