#include "storage/rocks/db/mending_iterator.h"

#include <string>
#include <utility>

namespace jangada::storage {
namespace {

class MendingIterator final : public rocksdb::Iterator {
 public:
  MendingIterator(std::function<std::unique_ptr<rocksdb::Iterator>()> open, DatabaseParity& parity)
      : open_(std::move(open)), parity_(parity), rows_(open_()) {}

  bool Valid() const override { return rows_->Valid(); }
  rocksdb::Slice key() const override { return rows_->key(); }
  rocksdb::Slice value() const override { return rows_->value(); }
  rocksdb::Status status() const override { return rows_->status(); }

  void SeekToFirst() override {
    do rows_->SeekToFirst();
    while (ReopenIfMended());
  }
  void SeekToLast() override {
    do rows_->SeekToLast();
    while (ReopenIfMended());
  }
  void Seek(const rocksdb::Slice& target) override {
    do rows_->Seek(target);
    while (ReopenIfMended());
  }
  void SeekForPrev(const rocksdb::Slice& target) override {
    do rows_->SeekForPrev(target);
    while (ReopenIfMended());
  }
  void Next() override {
    left_.assign(rows_->key().data(), rows_->key().size());
    rows_->Next();
    while (ReopenIfMended()) {
      rows_->Seek(left_);
      if (rows_->Valid() && rows_->key() == left_) rows_->Next();
    }
  }
  void Prev() override {
    left_.assign(rows_->key().data(), rows_->key().size());
    rows_->Prev();
    while (ReopenIfMended()) {
      rows_->SeekForPrev(left_);
      if (rows_->Valid() && rows_->key() == left_) rows_->Prev();
    }
  }

 private:
  bool ReopenIfMended() {
    if (rows_->Valid() || !parity_.MendNamedIn(rows_->status())) return false;
    rows_ = open_();
    return true;
  }

  const std::function<std::unique_ptr<rocksdb::Iterator>()> open_;
  DatabaseParity& parity_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  std::string left_;  // the key from which the last step began
};

}  // namespace

std::unique_ptr<rocksdb::Iterator> NewMendingIterator(
    std::function<std::unique_ptr<rocksdb::Iterator>()> open, DatabaseParity& parity) {
  return std::make_unique<MendingIterator>(std::move(open), parity);
}

}  // namespace jangada::storage
