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

std::string ZeroedKey(uint64_t segment) { return MetaKey(kStoreRows, MetaTag::kZeroed, segment); }

std::string ReplacedKey(const Replaced& replaced) {
  std::string key =
      MetaKey(kStoreRows, MetaTag::kReplaced) + EntryKey(replaced.group, replaced.indices.first);
  AppendBig(&key, replaced.frame);
  return key;
}

}  // namespace

rocksdb::Status ApplyRows(const RocksDb& db, const LogPosition& position,
                          rocksdb::WriteBatch* batch) {
  db.PutPosition(position, batch);
  return db.WriteUnlogged(batch);
}

Result<Positions> ReadPositions(const RocksDb& db, rocksdb::ReadTier tier) {
  rocksdb::ReadOptions options;
  options.read_tier = tier;
  std::optional<Positions> found;
  for (auto* family : {db.entries, db.sparse, db.meta}) {
    std::string value;
    const rocksdb::Status status =
        db.Get(family, MetaKey(kStoreRows, MetaTag::kPosition), &value, options);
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
  const rocksdb::Status status = db.Flush();
  if (!status.ok()) return ToError(status, "flush the store's rows");
  // Frames are destroyed on the strength of this, so the tables themselves must say it.
  TRY_ASSIGN(const Positions flushed, ReadPositions(db, rocksdb::kPersistedTier));
  if (flushed.oldest.frame >= written.newest.frame) return {};
  return Error{ErrorCode::kIoError, "a flush left some of the store's rows in memory"};
}

void PutSegmentUse(const RocksDb& db, uint64_t segment, size_t number, const SegmentUse& use,
                   rocksdb::WriteBatch* batch) {
  std::string value;
  for (const uint64_t field : {use.indices.first, use.indices.last, use.bytes}) {
    AppendBig(&value, field);
  }
  std::string key = UseKey(segment, use.group);
  if (use.replaces) AppendBig<uint64_t>(&key, number);
  batch->Put(db.meta, key, value);
}

void PutDirectorySize(const RocksDb& db, uint64_t segment, size_t uses,
                      rocksdb::WriteBatch* batch) {
  std::string value;
  AppendBig<uint64_t>(&value, uses);
  batch->Put(db.meta, DirectoryKey(segment), value);
}

Status DeleteDirectory(const RocksDb& db, uint64_t segment) {
  rocksdb::WriteBatch batch;
  batch.Delete(db.meta, DirectoryKey(segment));
  batch.Delete(db.meta, ZeroedKey(segment));
  batch.DeleteRange(db.meta, UseKey(segment), UseKey(segment + 1));
  const rocksdb::Status status = db.WriteUnlogged(&batch);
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
  const rocksdb::Status status = db.Get(db.meta, DirectoryKey(segment), &size);
  if (!status.ok() && !status.IsNotFound()) return ToError(status, "read " + name);
  SegmentDirectory directory;
  const std::string first = UseKey(segment);
  for (row->Seek(first); row->Valid(); row->Next()) {
    const std::string_view key = row->key().ToStringView();
    ByteReader in(row->value().ToStringView());
    const SegmentUse use{.group = GroupId(IndexOfKey(key.substr(0, first.size()))),
                         .indices = {in.Big<uint64_t>(), in.Big<uint64_t>()},
                         .bytes = in.Big<uint64_t>(),
                         .replaces = key.size() > first.size()};
    if (!in.AtEnd() || use.indices.empty()) return incomplete;
    directory.push_back(use);
  }
  if (!row->status().ok()) return ToError(row->status(), "read " + name);
  // An iterator can skip rows without an error (see RowCursor), and the payloads of a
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

Result<std::optional<uint64_t>> ReadZeroed(const RocksDb& db, uint64_t segment) {
  std::string value;
  const rocksdb::Status status = db.Get(db.meta, ZeroedKey(segment), &value);
  if (status.IsNotFound()) return std::optional<uint64_t>();
  if (!status.ok()) return ToError(status, "read what was erased of a segment");
  return std::optional(ByteReader(value).Big<uint64_t>());
}

Status NoteZeroed(const RocksDb& db, uint64_t segment, uint64_t contents) {
  std::string value;
  AppendBig(&value, contents);
  rocksdb::WriteBatch batch;
  batch.Put(db.meta, ZeroedKey(segment), value);
  const rocksdb::Status status = db.WriteUnlogged(&batch);
  if (!status.ok()) return ToError(status, "note what was erased of a segment");
  return {};
}

void PutReplaced(const RocksDb& db, const Replaced& replaced, rocksdb::WriteBatch* batch) {
  std::string value;
  AppendBig(&value, replaced.indices.last);
  for (const uint64_t segment : replaced.segments) AppendBig(&value, segment);
  batch->Put(db.meta, ReplacedKey(replaced), value);
}

void DeleteReplaced(const RocksDb& db, const Replaced& replaced, rocksdb::WriteBatch* batch) {
  batch->Delete(db.meta, ReplacedKey(replaced));
}

Result<std::vector<Replaced>> ListReplaced(const RocksDb& db) {
  const std::string prefix = MetaKey(kStoreRows, MetaTag::kReplaced);
  const std::string end = MetaKey(kStoreRows, MetaTag::kSegment);
  const rocksdb::Slice upper(end);
  const auto row = db.Walk(db.meta, &upper);
  std::vector<Replaced> all;
  for (row->Seek(prefix); row->Valid(); row->Next()) {
    ByteReader key(row->key().ToStringView().substr(prefix.size()));
    ByteReader value(row->value().ToStringView());
    Replaced replaced{.group = GroupId(key.Big<uint64_t>()),
                      .indices = {key.Big<uint64_t>(), value.Big<uint64_t>()},
                      .frame = key.Big<uint64_t>()};
    while (value.ok() && !value.AtEnd()) replaced.segments.push_back(value.Big<uint64_t>());
    all.push_back(std::move(replaced));
  }
  if (!row->status().ok()) return ToError(row->status(), "list the replaced entries");
  return all;
}

Status DeleteReplaced(const RocksDb& db, std::span<const Replaced> all) {
  if (all.empty()) return {};
  rocksdb::WriteBatch batch;
  for (const Replaced& replaced : all) DeleteReplaced(db, replaced, &batch);
  const rocksdb::Status status = db.WriteUnlogged(&batch);
  if (!status.ok()) return ToError(status, "forget the replaced entries");
  return {};
}

}  // namespace jangada::storage
