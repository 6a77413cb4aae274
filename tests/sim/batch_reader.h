// BatchReader: calls a function for each row of a WriteBatch.
#pragma once

#include <rocksdb/write_batch.h>

#include <functional>
#include <utility>

#include "tests/sim/disk.h"

namespace jangada::sim {

class BatchReader final : public rocksdb::WriteBatch::Handler {
 public:
  using Slice = rocksdb::Slice;
  using Status = rocksdb::Status;
  using Put = std::function<void(Family, std::string_view, std::string_view)>;
  using Delete = std::function<void(Family, std::string_view)>;
  BatchReader(Put put, Delete erase, Put erase_range)
      : put_(std::move(put)), erase_(std::move(erase)), erase_range_(std::move(erase_range)) {}

  Status PutCF(uint32_t family, const Slice& key, const Slice& value) override {
    put_(static_cast<Family>(family), key.ToStringView(), value.ToStringView());
    return Status::OK();
  }
  Status DeleteCF(uint32_t family, const Slice& key) override {
    erase_(static_cast<Family>(family), key.ToStringView());
    return Status::OK();
  }
  Status DeleteRangeCF(uint32_t family, const Slice& begin, const Slice& end) override {
    erase_range_(static_cast<Family>(family), begin.ToStringView(), end.ToStringView());
    return Status::OK();
  }

 private:
  const Put put_;
  const Delete erase_;
  const Put erase_range_;
};

}  // namespace jangada::sim
