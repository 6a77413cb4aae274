// Decodes the batches of a piece, in bounded memory.
#include "client/consumer/decode_piece.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::client {
namespace {

/// More than any topic lets a batch expand to.
constexpr size_t kMostExpandedBytes = 512 << 20;
/// One Poll returns so much, and one batch more.
constexpr size_t kEnoughPolledBytes = 32 << 20;

std::string TopicAndPartition(const TopicPartition& where) {
  return "'" + where.topic + "' partition " + std::to_string(where.partition);
}

size_t MemoryOf(const Record& record) {
  size_t bytes = sizeof(Record) + (record.key ? record.key->size() : 0) +
                 (record.value ? record.value->size() : 0);
  for (const RecordHeader& header : record.headers) {
    bytes += sizeof(RecordHeader) + header.key.size() + (header.value ? header.value->size() : 0);
  }
  return bytes;
}

/// The rest takes the piece's bytes along: they are free once it is polled.
bool CutBefore(size_t batch, int64_t offset, ReadAhead::Piece* piece, ReadAhead& ahead) {
  ReadAhead::Piece rest = *piece;
  rest.from = offset;
  rest.batches.erase(rest.batches.begin(), rest.batches.begin() + static_cast<ptrdiff_t>(batch));
  if (!ahead.PutBack(std::move(rest))) return false;
  piece->end = offset;
  piece->bytes = 0;
  return true;
}

}  // namespace

Error MissingRecord(const TopicPartition& where, int64_t offset, int64_t instead) {
  return {ErrorCode::kDataCorrupt, "the record at offset " + std::to_string(offset) + " of " +
                                       TopicAndPartition(where) +
                                       " is missing: the node answered " + std::to_string(instead)};
}

Result<std::vector<Record>> DecodePiece(ReadAhead::Piece* piece, ReadAhead& ahead) {
  std::vector<Record> records;
  int64_t next_offset = piece->from;
  size_t bytes = 0;
  for (size_t i = 0; i < piece->batches.size(); ++i) {
    if (bytes >= kEnoughPolledBytes && CutBefore(i, next_offset, piece, ahead)) break;
    const std::string_view batch = piece->batches[i].view();
    TRY_ASSIGN(const auto header, storage::ReadBatchHeader(batch));
    auto decoded = storage::DecodeRecords(batch, header.base_offset, kMostExpandedBytes);
    if (!decoded.ok()) {
      if (!records.empty() && CutBefore(i, next_offset, piece, ahead)) break;
      return Error{ErrorCode::kDataCorrupt,
                   "the batch at offset " + std::to_string(header.base_offset) + " of " +
                       TopicAndPartition(piece->where) + " is damaged: " + decoded.error().message};
    }
    if (piece->may_have_holes) next_offset = std::max(next_offset, header.base_offset);
    if (decoded->empty()) {  // its records were lost, and an operator has given them up
      next_offset = std::max(next_offset, header.base_offset + header.last_offset_delta + 1);
    }
    for (Record& record : *decoded) {
      if (record.offset < next_offset) continue;  // the batch begins before what was asked for
      if (record.offset > next_offset && !piece->may_have_holes) {
        return MissingRecord(piece->where, next_offset, record.offset);
      }
      next_offset = record.offset + 1;
      bytes += MemoryOf(record);
      records.push_back(std::move(record));
    }
  }
  if (next_offset > piece->end || (next_offset < piece->end && !piece->may_have_holes)) {
    return MissingRecord(piece->where, next_offset, piece->end);
  }
  return records;
}

}  // namespace jangada::client
