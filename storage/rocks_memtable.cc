#include "storage/rocks_memtable.h"

#include <cstdint>
#include <utility>

namespace jangada::storage {
namespace {

using rocksdb::KeyHandle;
using rocksdb::Slice;

class HintedSkipList final : public rocksdb::MemTableRep {
 public:
  HintedSkipList(std::unique_ptr<MemTableRep> list, rocksdb::Allocator* allocator)
      : MemTableRep(allocator), list_(std::move(list)) {}

  bool InsertKey(KeyHandle handle) override { return list_->InsertKeyWithHint(handle, &hint_); }
  void Insert(KeyHandle handle) override { InsertKey(handle); }

  // The rest is the list's.
  KeyHandle Allocate(const size_t size, char** row) override { return list_->Allocate(size, row); }
  bool Contains(const char* key) const override { return list_->Contains(key); }
  void MarkReadOnly() override { list_->MarkReadOnly(); }
  void MarkFlushed() override { list_->MarkFlushed(); }
  void Get(const rocksdb::LookupKey& key, void* context,
           bool (*visit)(void*, const char*)) override {
    list_->Get(key, context, visit);
  }
  uint64_t ApproximateNumEntries(const Slice& begin, const Slice& end) override {
    return list_->ApproximateNumEntries(begin, end);
  }
  size_t ApproximateMemoryUsage() override { return list_->ApproximateMemoryUsage(); }
  Iterator* GetIterator(rocksdb::Arena* arena) override { return list_->GetIterator(arena); }

 private:
  const std::unique_ptr<MemTableRep> list_;
  void* hint_ = nullptr;  // the list's own, in its arena
};

class HintedSkipListFactory final : public rocksdb::SkipListFactory {
 public:
  using SkipListFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& compare,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* prefix,
                                          rocksdb::Logger* logger) override {
    std::unique_ptr<rocksdb::MemTableRep> list(
        SkipListFactory::CreateMemTableRep(compare, allocator, prefix, logger));
    return std::make_unique<HintedSkipList>(std::move(list), allocator).release();
  }
  bool IsInsertConcurrentlySupported() const override { return false; }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> NewHintedSkipListFactory() {
  return std::make_shared<HintedSkipListFactory>();
}

}  // namespace jangada::storage
