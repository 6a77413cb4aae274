// The bytes of a partition's commands: see partition_state.h.
#include <utility>

#include "base/coding.h"
#include "server/partition/partition_state.h"

namespace jangada::server {
namespace {

constexpr uint8_t kCommandVersion = 1;
// Never renumber: on disk.
constexpr uint8_t kTrim = 1;
constexpr uint8_t kExpireProducers = 2;
constexpr uint8_t kGiveUp = 3;
constexpr uint8_t kBeginTransaction = 4;
constexpr uint8_t kCompact = 5;
constexpr uint8_t kTrimBehindRecords = 6;
constexpr uint8_t kOpenQueue = 7;
constexpr uint8_t kCloseQueue = 8;
constexpr uint8_t kSettleQueue = 9;
constexpr uint8_t kBucket = 10;
constexpr uint8_t kAdvanceWatermark = 11;
constexpr uint8_t kMirror = 12;
constexpr uint8_t kKeepRecords = 13;
constexpr uint8_t kDivergence = 14;

std::optional<PartitionCommand> DecodeGiveUp(ByteReader& in) {
  GiveUpCommand command;
  const uint64_t count = in.UnsignedVarint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const GiveUpCommand::Batch batch{.position = {in.UnsignedVarint(), in.UnsignedVarint()},
                                     .base_offset = in.Varint(),
                                     .record_count = static_cast<int32_t>(in.Varint())};
    if (batch.base_offset < 0 || batch.record_count <= 0) return std::nullopt;
    command.batches.push_back(batch);
  }
  if (!in.AtEnd() || count == 0) return std::nullopt;
  return command;
}

template <class Command>
std::optional<PartitionCommand> DecodeFields(std::string_view bytes) {
  fields::Reader in(bytes);
  Command command;
  in(command);
  if (!in.AtEnd()) return std::nullopt;
  return command;
}

std::optional<PartitionCommand> DecodeBucketCommand(std::string_view bytes) {
  std::optional<PartitionCommand> command = DecodeFields<bucket::BucketCommand>(bytes);
  constexpr auto kLast = bucket::BucketCommand::Kind::kRewriteFrom;
  if (command && std::get<bucket::BucketCommand>(*command).kind > kLast) command.reset();
  return command;
}

}  // namespace

Bytes EncodeCommand(const PartitionCommand& command) {
  std::string out;
  AppendBig<uint8_t>(&out, kCommandVersion);
  if (const auto* trim = std::get_if<TrimCommand>(&command)) {
    AppendBig<uint8_t>(&out, trim->records_end ? kTrimBehindRecords : kTrim);
    AppendVarint(&out, trim->offset);
    if (trim->records_end) AppendVarint(&out, *trim->records_end);
  } else if (const auto* give_up = std::get_if<GiveUpCommand>(&command)) {
    AppendBig<uint8_t>(&out, kGiveUp);
    AppendUnsignedVarint(&out, give_up->batches.size());
    for (const GiveUpCommand::Batch& batch : give_up->batches) {
      AppendUnsignedVarint(&out, batch.position.index);
      AppendUnsignedVarint(&out, batch.position.term);
      AppendVarint(&out, batch.base_offset);
      AppendVarint(&out, batch.record_count);
    }
  } else if (const auto* begun = std::get_if<BeginTransaction>(&command)) {
    AppendBig<uint8_t>(&out, kBeginTransaction);
    out += fields::Written(*begun);
  } else if (const auto* compact = std::get_if<CompactCommand>(&command)) {
    AppendBig<uint8_t>(&out, kCompact);
    out += fields::Written(*compact);
  } else if (const auto* open = std::get_if<queues::OpenQueue>(&command)) {
    AppendBig<uint8_t>(&out, kOpenQueue);
    out += fields::Written(*open);
  } else if (const auto* close = std::get_if<queues::CloseQueue>(&command)) {
    AppendBig<uint8_t>(&out, kCloseQueue);
    out += fields::Written(*close);
  } else if (const auto* settle = std::get_if<queues::SettleQueue>(&command)) {
    AppendBig<uint8_t>(&out, kSettleQueue);
    out += fields::Written(*settle);
  } else if (const auto* of_bucket = std::get_if<bucket::BucketCommand>(&command)) {
    AppendBig<uint8_t>(&out, kBucket);
    out += fields::Written(*of_bucket);
  } else if (const auto* advance = std::get_if<bucket::AdvanceWatermark>(&command)) {
    AppendBig<uint8_t>(&out, kAdvanceWatermark);
    out += fields::Written(*advance);
  } else if (const auto* mirror = std::get_if<MirrorCommand>(&command)) {
    AppendBig<uint8_t>(&out, kMirror);
    out += fields::Written(*mirror);
  } else if (const auto* keep = std::get_if<KeepRecords>(&command)) {
    AppendBig<uint8_t>(&out, kKeepRecords);
    out += fields::Written(*keep);
  } else if (const auto* divergence = std::get_if<Divergence>(&command)) {
    AppendBig<uint8_t>(&out, kDivergence);
    out += fields::Written(*divergence);
  } else {
    const auto& expire = std::get<ExpireProducersCommand>(command);
    AppendBig<uint8_t>(&out, kExpireProducers);
    AppendUnsignedVarint(&out, expire.idle.size());
    for (const Producers::Idle& idle : expire.idle) {
      AppendVarint(&out, idle.producer_id);
      AppendVarint(&out, idle.last_offset);
    }
  }
  return Bytes(std::move(out));
}

std::optional<PartitionCommand> DecodeCommand(std::string_view payload) {
  ByteReader in(payload);
  if (in.Big<uint8_t>() != kCommandVersion) return std::nullopt;
  const auto kind = in.Big<uint8_t>();
  if (kind == kTrim || kind == kTrimBehindRecords) {
    TrimCommand trim{in.Varint()};
    if (kind == kTrimBehindRecords) trim.records_end = in.Varint();
    if (!in.AtEnd() || trim.records_end.value_or(0) < 0) return std::nullopt;
    return trim;
  }
  if (kind == kGiveUp) return DecodeGiveUp(in);
  if (kind == kBeginTransaction) return DecodeFields<BeginTransaction>(in.Take(in.remaining()));
  if (kind == kCompact) return DecodeFields<CompactCommand>(in.Take(in.remaining()));
  if (kind == kOpenQueue) return DecodeFields<queues::OpenQueue>(in.Take(in.remaining()));
  if (kind == kCloseQueue) return DecodeFields<queues::CloseQueue>(in.Take(in.remaining()));
  if (kind == kSettleQueue) return DecodeFields<queues::SettleQueue>(in.Take(in.remaining()));
  if (kind == kBucket) return DecodeBucketCommand(in.Take(in.remaining()));
  if (kind == kAdvanceWatermark) {
    return DecodeFields<bucket::AdvanceWatermark>(in.Take(in.remaining()));
  }
  if (kind == kMirror) return DecodeFields<MirrorCommand>(in.Take(in.remaining()));
  if (kind == kKeepRecords) return DecodeFields<KeepRecords>(in.Take(in.remaining()));
  if (kind == kDivergence) return DecodeFields<Divergence>(in.Take(in.remaining()));
  if (kind != kExpireProducers) return std::nullopt;
  ExpireProducersCommand expire;
  const uint64_t count = in.UnsignedVarint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const int64_t producer_id = in.Varint();
    expire.idle.push_back({producer_id, in.Varint()});
  }
  if (!in.AtEnd()) return std::nullopt;
  return expire;
}

}  // namespace jangada::server
