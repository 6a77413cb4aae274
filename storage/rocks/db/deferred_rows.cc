#include "storage/rocks/db/deferred_rows.h"

#include <rocksdb/db.h>

#include <utility>

namespace jangada::storage {
namespace {

/// Copies the puts of the batches that it is shown into one.
class Merger final : public rocksdb::WriteBatch::Handler {
 public:
  Merger(std::span<rocksdb::ColumnFamilyHandle* const> families, rocksdb::WriteBatch* merged)
      : families_(families), merged_(merged) {}

  rocksdb::Status PutCF(uint32_t id, const rocksdb::Slice& key,
                        const rocksdb::Slice& value) override {
    for (rocksdb::ColumnFamilyHandle* family : families_) {
      if (family->GetID() == id) return merged_->Put(family, key, value);
    }
    return rocksdb::Status::InvalidArgument("a row belongs to no column family");
  }

 private:
  const std::span<rocksdb::ColumnFamilyHandle* const> families_;
  rocksdb::WriteBatch* const merged_;
};

}  // namespace

bool DeferredRows::Add(const rocksdb::WriteBatch& rows, const LogPosition& end) {
  const std::string& data = rows.Data();
  if (stopped_ || data.size() > kMaxFrameBytes || rows.HasDelete() || rows.HasDeleteRange()) {
    return false;
  }
  const std::lock_guard lock(mutex_);
  if (frames_.size() == kMaxFrames) return false;
  frames_.push_back(data);
  end_ = end;
  bytes_ += data.size();  // never 0: an empty batch has a header
  return true;
}

rocksdb::Status DeferredRows::Apply(std::span<rocksdb::ColumnFamilyHandle* const> families,
                                    const Write& write) {
  const std::lock_guard applying(apply_mutex_);
  if (!failure_.ok()) return failure_;
  std::unique_lock lock(mutex_);
  if (frames_.empty()) return {};
  std::vector<std::string> frames = std::exchange(frames_, {});
  frames_.reserve(kMaxFrames);
  const LogPosition end = end_;
  const size_t bytes = bytes_;
  lock.unlock();

  rocksdb::WriteBatch merged(/*reserved_bytes=*/2 * bytes);
  Merger merger(families, &merged);
  rocksdb::Status status;
  for (std::string& rows : frames) {
    if (status.ok()) status = rocksdb::WriteBatch(std::move(rows)).Iterate(&merger);
  }
  if (status.ok()) status = write(end, &merged);
  if (status.ok()) {
    bytes_ -= bytes;
    return status;
  }
  Stop();
  failure_ = rocksdb::Status::IOError("the rows of synced frames were refused", status.ToString());
  return failure_;
}

}  // namespace jangada::storage
