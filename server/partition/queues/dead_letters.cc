#include "server/partition/queues/dead_letters.h"

#include <algorithm>
#include <utility>

#include "storage/record_batch/records.h"

namespace jangada::server::queues {
namespace {

/// Room for the headers that are added, and for the header of the batch.
constexpr size_t kLetterOverheadBytes = 512;
/// A record that fits its target only compressed is compressed once more on the shard.
constexpr size_t kMostCompressedLetterBytes = 16 << 20;
constexpr Compression kLetterCompression = Compression::kZstd;

std::string ReasonTextOf(const DeadRecord& dead) {
  std::string cause = dead.unfinished.dead_letter_reason == DeadLetterReason::kRejected
                          ? "A worker rejected the record."
                          : "The record has reached the limit of deliveries.";
  if (dead.copy == DeadRecord::Copy::kTooLarge) cause += " It is too large to be copied here.";
  if (dead.copy == DeadRecord::Copy::kGone) cause += " It was deleted before it could be copied.";
  if (!dead.reason.empty()) cause += " Reason: " + dead.reason;
  return cause;
}

size_t ContentBytes(const Record& record) {
  constexpr size_t kLengthsBytes = 10;
  size_t bytes = (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
  for (const RecordHeader& header : record.headers) {
    bytes += kLengthsBytes + header.key.size() + (header.value ? header.value->size() : 0);
  }
  return bytes;
}

bool FitsCompressed(const Record& record, size_t most_bytes) {
  storage::BatchBuilder builder(kLetterCompression);
  builder.Add(record);
  const Result<Bytes> batch = builder.Build();
  return batch.ok() && batch->size() <= most_bytes;
}

void CopyInto(DeadRecord& dead, const storage::RecordView& view, size_t most_bytes) {
  dead.copy = DeadRecord::Copy::kTooLarge;
  const size_t least = view.key.value_or("").size() + view.value.value_or("").size() +
                       view.headers.size() + static_cast<size_t>(view.header_count);
  if (least > std::max(most_bytes, kMostCompressedLetterBytes)) return;
  Record record{.headers = storage::DecodeHeaders(view)};
  if (view.key) record.key.emplace(*view.key);
  if (view.value) record.value.emplace(*view.value);
  const bool fits = ContentBytes(record) <= most_bytes;
  if (!fits && !FitsCompressed(record, most_bytes)) return;
  dead.copy = fits ? DeadRecord::Copy::kWhole : DeadRecord::Copy::kCompressed;
  dead.record = std::move(record);
}

}  // namespace

size_t DeadLetterBytes(const DeadLetterOrigin& origin, const DeadRecord& dead) {
  return kLetterOverheadBytes + origin.queue.size() + origin.source.topic.size() +
         dead.reason.size() + ContentBytes(dead.record);
}

Result<std::vector<DeadRecord>> CopyDeadRecords(const FetchedBatch& batch,
                                                std::vector<DeadRecord> wanted,
                                                size_t most_record_bytes, size_t most_bytes) {
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(batch.bytes.view()));
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain,
             storage::UnpackStored(batch.bytes.view(), header, &buffer));
  storage::RecordWalker walker(plain, header);
  const storage::RecordView* view = nullptr;
  std::vector<DeadRecord> copied;
  size_t bytes = 0;
  for (DeadRecord& dead : wanted) {
    const int64_t delta = dead.offset - batch.base_offset;
    if (!copied.empty() && (delta > header.last_offset_delta || bytes > most_bytes)) break;
    while (header.record_count > 0 && !walker.rest().empty() &&
           (!view || view->offset_delta < delta)) {
      TRY_ASSIGN(view, walker.Next());
    }
    dead.copy = DeadRecord::Copy::kGone;
    if (view && view->offset_delta == delta) {
      CopyInto(dead, *view, most_record_bytes - std::min(most_record_bytes, dead.reason.size()));
    }
    bytes += ContentBytes(dead.record);
    copied.push_back(std::move(dead));
  }
  return copied;
}

Result<Bytes> BuildDeadLetters(const DeadLetterOrigin& origin,
                               const DeadLetterBatch& dead_letter_batch,
                               std::span<const DeadRecord> records) {
  const bool compresses =
      std::ranges::count(records, DeadRecord::Copy::kCompressed, &DeadRecord::copy) > 0;
  storage::BatchBuilder builder(compresses ? kLetterCompression : Compression::kNone);
  builder.SetProducer(dead_letter_batch.producer_id, 0, dead_letter_batch.sequence);
  for (const DeadRecord& dead : records) {
    Record letter = dead.record;
    letter.timestamp_ms = dead_letter_batch.date_ms;
    const auto add = [&letter](const char* name, std::string value) {
      letter.headers.push_back({std::string("__dlq.errors.") + name, std::move(value)});
    };
    add("topic", origin.source.topic);
    add("partition", std::to_string(origin.source.partition));
    add("offset", std::to_string(dead.offset));
    add("group", origin.queue);
    add("delivery.count", std::to_string(dead.unfinished.delivery_count));
    add("message", ReasonTextOf(dead));
    builder.Add(letter);
  }
  return builder.Build();
}

}  // namespace jangada::server::queues
