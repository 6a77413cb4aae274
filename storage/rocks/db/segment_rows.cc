#include "storage/rocks/db/segment_rows.h"

#include "base/coding.h"
#include "storage/rocks/db/rows.h"

namespace jangada::storage {
namespace {

std::string DirectoryKey(uint64_t segment) {
  return MetaKey(kStoreRows, MetaTag::kSegment, segment);
}

std::string UseKey(uint64_t segment, GroupId group = GroupId(0)) {
  return MetaKey(kStoreRows, MetaTag::kSegmentUse, segment) + GroupKey(group);
}

rocksdb::Status WriteUnlogged(const RocksDb& db, rocksdb::WriteBatch* batch) {
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  return db.db->Write(unlogged, batch);
}

}  // namespace

void PutPosition(const RocksDb& db, const LogPosition& position, rocksdb::WriteBatch* batch) {
  const std::string key = MetaKey(kStoreRows, MetaTag::kPosition);
  const std::string value = EncodeLogPosition(position);
  for (auto* family : {db.entries, db.sparse, db.meta}) batch->Put(family, key, value);
}

rocksdb::Status ApplyRows(const RocksDb& db, const LogPosition& position,
                          rocksdb::WriteBatch* batch) {
  PutPosition(db, position, batch);
  return WriteUnlogged(db, batch);
}

Result<Positions> ReadPositions(const RocksDb& db, rocksdb::ReadTier tier) {
  rocksdb::ReadOptions options;
  options.read_tier = tier;
  std::optional<Positions> found;
  for (auto* family : {db.entries, db.sparse, db.meta}) {
    std::string value;
    const rocksdb::Status status =
        db.db->Get(options, family, MetaKey(kStoreRows, MetaTag::kPosition), &value);
    if (!status.ok() && !status.IsNotFound()) return ToError(status, "read the log's position");
    const std::optional<LogPosition> position = DecodeLogPosition(value);
    if (!position) return Error{ErrorCode::kDataCorrupt, "the log's position is missing"};
    if (!found) found = {*position, *position};
    if (position->frame < found->oldest.frame) found->oldest = *position;
    if (position->frame > found->newest.frame) found->newest = *position;
  }
  return *found;
}

Status FlushRows(const RocksDb& db) {
  TRY_ASSIGN(const Positions written, ReadPositions(db));
  const rocksdb::Status status = db.db->Flush({}, {db.entries, db.sparse, db.meta});
  if (!status.ok()) return ToError(status, "flush the store's rows");
  // Frames are destroyed on the strength of this, so the tables themselves must say it.
  TRY_ASSIGN(const Positions flushed, ReadPositions(db, rocksdb::kPersistedTier));
  if (flushed.oldest.frame >= written.newest.frame) return {};
  return Error{ErrorCode::kIoError, "a flush left some of the store's rows in memory"};
}

void PutSegmentUse(const RocksDb& db, uint64_t segment, GroupId group, const SegmentUse& use,
                   rocksdb::WriteBatch* batch) {
  std::string value;
  for (const uint64_t field : {use.indices.first, use.indices.last, use.bytes}) {
    AppendBig(&value, field);
  }
  batch->Put(db.meta, UseKey(segment, group), value);
}

void PutDirectorySize(const RocksDb& db, uint64_t segment, size_t groups,
                      rocksdb::WriteBatch* batch) {
  std::string value;
  AppendBig<uint64_t>(&value, groups);
  batch->Put(db.meta, DirectoryKey(segment), value);
}

Status DeleteDirectory(const RocksDb& db, uint64_t segment) {
  rocksdb::WriteBatch batch;
  batch.Delete(db.meta, DirectoryKey(segment));
  batch.DeleteRange(db.meta, UseKey(segment), UseKey(segment + 1));
  const rocksdb::Status status = WriteUnlogged(db, &batch);
  if (!status.ok()) return ToError(status, "delete the directory of a segment");
  return {};
}

Result<SegmentDirectory> ReadDirectory(const RocksDb& db, uint64_t segment) {
  const std::string name = "the directory of segment " + std::to_string(segment);
  const Error incomplete{ErrorCode::kDataCorrupt, name + " is incomplete"};
  const std::string end = UseKey(segment + 1);
  const rocksdb::Slice upper(end);
  const auto row = db.Walk(db.meta, &upper);
  std::string size;
  const rocksdb::Status status = db.db->Get({}, db.meta, DirectoryKey(segment), &size);
  if (!status.ok() && !status.IsNotFound()) return ToError(status, "read " + name);
  SegmentDirectory directory;
  for (row->Seek(UseKey(segment)); row->Valid(); row->Next()) {
    ByteReader in(row->value().ToStringView());
    const SegmentUse use{{in.Big<uint64_t>(), in.Big<uint64_t>()}, in.Big<uint64_t>()};
    if (!in.AtEnd() || use.indices.empty()) return incomplete;
    directory.emplace_hint(directory.end(), GroupId(IndexOfKey(row->key().ToStringView())), use);
  }
  if (!row->status().ok()) return ToError(row->status(), "read " + name);
  // An iterator can skip rows without an error (see RocksReader::VisitRows), and the payloads of a
  // group that is missed would be taken for garbage.
  if (directory.size() != ByteReader(size).Big<uint64_t>()) return incomplete;
  return directory;
}

Result<std::vector<uint64_t>> ListDirectories(const RocksDb& db) {
  const std::string end = DirectoryKey(UINT64_MAX);
  const rocksdb::Slice upper(end);
  const auto row = db.Walk(db.meta, &upper);
  std::vector<uint64_t> segments;
  for (row->Seek(DirectoryKey(0)); row->Valid(); row->Next()) {
    segments.push_back(IndexOfKey(row->key().ToStringView()));
  }
  if (!row->status().ok()) return ToError(row->status(), "list the segments");
  return segments;
}

}  // namespace jangada::storage
