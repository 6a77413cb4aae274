// The sizes and times of the segment log. None is part of the format: a store opens with any.
#pragma once

#include <cstddef>
#include <cstdint>

namespace jangada::storage {

struct SegmentOptions {
  /// The frame that brings a segment to this size is its last. Smaller on a small disk.
  size_t segment_bytes = 64 << 20;
  /// So much of what was written last stays in the page cache. 0: the kernel decides.
  size_t page_cache_bytes = 0;
  /// The unit in which files are cached and holes are punched.
  size_t block_bytes = 4096;
  /// A write with fewer bytes of records keeps them in its rows, where RocksDB sorts them by group.
  /// In a segment they would each pin a block and cost a cold reader a seek.
  size_t min_run_bytes = 4096;
  /// So does an entry that is hardly larger than a reference to it.
  size_t min_payload_bytes = 256;
  /// What a sync carries of large writes at least, however many small appends there are.
  size_t min_sync_bytes = 256 << 10;
  /// A segment with garbage gets this long to die whole, and be recycled, before holes are punched
  /// or what is left of it is moved.
  int64_t punch_after_us = 30'000'000;
  /// At most so much is moved out of old segments, on average.
  int64_t move_bytes_per_second = 32 << 20;
  /// Between the reclaimer's rounds while there is work; five times as long while there is none.
  int64_t reclaim_every_us = 200'000;
};

}  // namespace jangada::storage
