#include "storage/rocks/db/row_batch_check.h"

#include <rocksdb/write_batch.h>

#include <string>

#include "storage/rocks/db/rows.h"

namespace jangada::storage {
namespace {

using rocksdb::Slice;

rocksdb::Status Verdict(bool is_sound) {
  return is_sound ? rocksdb::Status::OK() : rocksdb::Status::Corruption();
}

/// RocksDB's handler refuses the kinds of rows that the store never writes.
class RowChecker final : public rocksdb::WriteBatch::Handler {
 public:
  explicit RowChecker(const RocksDb& db) : db_(db) {}

  rocksdb::Status PutCF(uint32_t family, const Slice& key, const Slice& value) override {
    if (family != db_.entries->GetID()) return CheckFamily(family);
    const std::string_view name = key.ToStringView();
    if (name == MetaKey(kStoreRows, MetaTag::kPosition)) return rocksdb::Status::OK();
    return Verdict(name.size() == sizeof(EntryKeyBytes) &&
                   DecodeEntry(GroupOfKey(name), IndexOfKey(name), value.ToStringView()).ok());
  }
  rocksdb::Status DeleteCF(uint32_t family, const Slice&) override { return CheckFamily(family); }
  rocksdb::Status DeleteRangeCF(uint32_t family, const Slice&, const Slice&) override {
    return CheckFamily(family);
  }

 private:
  rocksdb::Status CheckFamily(uint32_t id) const {
    return Verdict(id == db_.entries->GetID() || id == db_.sparse->GetID() ||
                   id == db_.meta->GetID());
  }

  const RocksDb& db_;
};

}  // namespace

bool AreRowsSound(const RocksDb& db, std::string_view rows) {
  RowChecker checker(db);
  return rocksdb::WriteBatch(std::string(rows)).Iterate(&checker).ok();
}

}  // namespace jangada::storage
