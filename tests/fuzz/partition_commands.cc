// The commands of queues and of the bucket, as a partition applies them one after the other, and
// their states, as checkpoints and the tails of a backup hold them.
#include <string>
#include <vector>

#include "base/check.h"
#include "server/partition/partition_state.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace bucket = server::bucket;
namespace queues = server::queues;
using server::PartitionState;

constexpr int64_t kHighWatermark = 1'000;
constexpr uint64_t kTerm = 2;

enum Kind : uint8_t { kCommands, kQueueStates, kBucketState, kKinds };

/// Each command follows a byte with its length.
PartitionState AfterCommands(Input input) {
  PartitionState state(/*max_producers=*/8);
  CHECK(state.Restore("", kHighWatermark, /*log_start_offset=*/0).ok());
  for (raft::Index index = 1; !input.AtEnd(); ++index) {
    const std::string_view bytes = input.Take(input.Byte());
    const auto command = server::DecodeCommand(bytes);
    if (!command) continue;
    CHECK(server::DecodeCommand(server::EncodeCommand(*command).view()) == command);
    state.Apply({.index = index,
                 .term = kTerm,
                 .type = raft::EntryType::kCommand,
                 .base_offset = kHighWatermark,
                 .payload = Bytes::Copy(bytes)});
  }
  return state;
}

void CheckQueueStates(std::string_view bytes) {
  auto states = queues::QueueStates::Decode(bytes, kHighWatermark);
  if (!states) return;
  CHECK(queues::QueueStates::Decode(states->Encode(), kHighWatermark) == states);
  (void)states->Restored([](uint64_t id) { return id + 1; }, {10, 50});
  (void)states->command_bytes().From(20);
  states->command_bytes().Add(kHighWatermark, bytes.size());
  states->Trim(kHighWatermark, kHighWatermark);
}

void CheckBucketState(std::string_view bytes) {
  auto state = bucket::BucketState::Decode(bytes);
  if (!state) return;
  CHECK(bucket::BucketState::Decode(state->Encode()) == state);
  state->Trim(/*log_start_offset=*/10, kHighWatermark);
  (void)state->index().Bytes(/*log_start_offset=*/10);
}

// ---- seeds ----

std::string Joined(const std::vector<server::PartitionCommand>& commands) {
  std::string all;
  for (const server::PartitionCommand& command : commands) {
    const Bytes bytes = server::EncodeCommand(command);
    CHECK_LE(bytes.size(), size_t{UINT8_MAX});
    all += Seed(static_cast<uint8_t>(bytes.size()), bytes.view());
  }
  return all;
}

std::string QueueCommands() {
  queues::SettleQueue settle{.id = 1, .next = 100};
  for (int64_t i = 0; i < 4; ++i) {  // one change of each kind
    settle.changes.push_back({static_cast<queues::Change::Kind>(i), {10 * i, 10 * i + 8}, {2, 5}});
  }
  settle.dead_letter_batch = {{GroupId(3), 4, 5, 6, true, {30, 31}}};
  settle.changes.push_back({queues::Change::Kind::kExplain, {24, 26}, {}, "a reason"});
  settle.locks.push_back({{40, 44}, "worker", 1, 1'000});
  return Joined({queues::OpenQueue{1, "jobs", 0}, queues::OpenQueue{2, "other", 5}, settle,
                 server::TrimCommand{22}, queues::CloseQueue{2}});
}

std::string BucketCommands() {
  using Command = bucket::BucketCommand;
  const auto chunk = [](uint64_t serial, int64_t base_offset) {
    return bucket::Extent{.id = {.term = kTerm, .serial = serial},
                          .base_offset = base_offset,
                          .end_offset = base_offset + 50,
                          .bytes = 70};
  };
  bucket::Extent page = chunk(1, 50);
  page.level = 1;
  page.base_offset = 0;
  return Joined({Command{.chunk = chunk(0, 0)}, Command{.chunk = chunk(1, 50), .page = page},
                 Command{.chunk = chunk(2, 100)},
                 Command{.kind = Command::Kind::kBeginRewrite, .clean_point = 60}});
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kQueueStates) return CheckQueueStates(input.Rest());
  if (kind == kBucketState) return CheckBucketState(input.Rest());
  const PartitionState state = AfterCommands(input);
  CheckQueueStates(state.queues().Encode());
  CheckBucketState(state.chunks().Encode());
}

std::vector<std::string> Seeds() {
  using Command = bucket::BucketCommand;
  const std::string commands = QueueCommands() + BucketCommands();
  const PartitionState state = AfterCommands(Input(commands));
  CHECK(!state.queues().all().at(1).dead.empty() && state.chunks().rewrite().has_value());
  const std::string chunks = state.chunks().Encode();
  const std::string queues = state.queues().Encode();
  return {
      Seed(kCommands, commands),
      Seed(kCommands, Joined({server::MirrorCommand{.generation = 1}, server::KeepRecords{50}})),
      Seed(kCommands, Joined({server::MirrorCommand{.generation = 1}, server::Divergence{1, 50}})),
      Seed(kCommands,
           Joined({Command{.kind = Command::Kind::kEndRestore, .chunks = chunks, .queues = queues},
                   Command{.kind = Command::Kind::kTrimLocal, .offset = 50},
                   Command{.kind = Command::Kind::kRepeat, .chunks = chunks}}) +
               QueueCommands()),
      Seed(kQueueStates, queues),
      Seed(kBucketState, chunks)};
}

}  // namespace jangada::fuzz
