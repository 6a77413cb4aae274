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
/// A piece's offsets may be mostly holes.
constexpr size_t kMostReservedRecords = 1'024;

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
bool CutAt(int64_t offset, ReadAhead::Piece* piece, ReadAhead& ahead) {
  ReadAhead::Piece polled{.where = piece->where,
                          .generation = piece->generation,
                          .from = piece->from,
                          .end = offset,
                          .batches = {},
                          .high_watermark = piece->high_watermark,
                          .log_start_offset = piece->log_start_offset,
                          .topic_id = piece->topic_id};
  if (!ahead.PutBack(piece, offset)) return false;
  *piece = std::move(polled);
  return true;
}

/// Fills `piece->decoded`. After an error the piece is as it was.
Result<storage::BatchHeader> DecodeNextBatch(ReadAhead::Piece* piece) {
  const std::string_view batch = piece->batches[piece->next_batch].view();
  TRY_ASSIGN(const auto header, storage::ReadBatchHeader(batch));
  auto decoded = storage::DecodeRecords(batch, header.base_offset, kMostExpandedBytes);
  if (!decoded.ok()) {
    return Error{ErrorCode::kDataCorrupt,
                 "the batch at offset " + std::to_string(header.base_offset) + " of " +
                     TopicAndPartition(piece->where) + " is damaged: " + decoded.error().message};
  }
  piece->decoded = std::move(decoded).value();
  piece->next_record = 0;
  ++piece->next_batch;
  return header;
}

Error MissingRecord(const TopicPartition& where, int64_t offset, int64_t instead) {
  return {ErrorCode::kDataCorrupt, "the record at offset " + std::to_string(offset) + " of " +
                                       TopicAndPartition(where) +
                                       " is missing: the node answered " + std::to_string(instead)};
}

}  // namespace

Result<std::vector<Record>> DecodePiece(ReadAhead::Piece* piece, size_t max_records,
                                        ReadAhead& ahead) {
  std::vector<Record> records;
  const auto offsets = static_cast<size_t>(piece->end - piece->from);
  records.reserve(std::min({max_records, offsets, kMostReservedRecords}));
  int64_t next_offset = piece->from;
  size_t bytes = 0;
  for (;;) {
    for (; piece->next_record < piece->decoded.size(); ++piece->next_record) {
      Record& record = piece->decoded[piece->next_record];
      if (record.offset < next_offset) continue;  // the batch begins before what was asked for
      if (records.size() == max_records && CutAt(next_offset, piece, ahead)) return records;
      next_offset = record.offset + 1;
      bytes += MemoryOf(record);
      records.push_back(std::move(record));
    }
    if (piece->next_batch == piece->batches.size()) break;
    if (bytes >= kEnoughPolledBytes && CutAt(next_offset, piece, ahead)) return records;
    const Result<storage::BatchHeader> header = DecodeNextBatch(piece);
    if (!header.ok()) {
      if (!records.empty() && CutAt(next_offset, piece, ahead)) return records;
      return header.error();
    }
    next_offset = std::max(next_offset, header->base_offset);
    if (piece->decoded.empty()) {  // its records were lost, and an operator has given them up
      next_offset = std::max(next_offset, header->base_offset + header->last_offset_delta + 1);
    }
  }
  if (next_offset > piece->end) return MissingRecord(piece->where, next_offset, piece->end);
  return records;
}

}  // namespace jangada::client
