// What a node reads from a bucket: keys, blocks, the footers of chunks with their index pages, and
// tails. The target adds the checksums itself, so that fuzzed bytes get past them. The states
// within a tail are in partition_commands.cc, and the contents of an image in
// controller_records.cc.

#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/compat/protobuf_log.h"
#include "base/crc32c.h"
#include "base/random.h"
#include "server/backup/commits/commit_ledger.h"
#include "server/backup/tail.h"
#include "server/bucket/block.h"
#include "server/bucket/chunk.h"
#include "server/bucket/envelope.h"
#include "server/bucket/keys.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace backup = server::backup;
namespace bucket = server::bucket;

constexpr int64_t kDateMs = 1'700'000'000'000;
constexpr const char* kKey = "key";

enum Kind : uint8_t { kName, kEnvelope, kBlock, kFooter, kTail, kCommits, kKinds };

/// A key that is understood names the same thing when it is written again.
void CheckKey(std::string_view key) {
  if (const auto generation = bucket::ParseOwnerKey(key)) {
    CHECK(bucket::ParseOwnerKey(bucket::OwnerKey(Uuid(), *generation)) == generation);
  }
  if (const auto dated = bucket::DatedKey::Parse(key)) {
    const auto again = bucket::DatedKey::Parse(dated->In("tails/"));
    CHECK(again && again->date_ms == dated->date_ms && again->node == dated->node);
  }
  if (const auto chunk = bucket::ParseChunkKey(key)) {
    const auto again = bucket::ParseChunkKey(bucket::ChunkKey(
        bucket::PartitionFolder(Uuid(), chunk->topic, chunk->partition), chunk->id));
    CHECK(again && again->partition == chunk->partition && again->id == chunk->id);
  }
}

void CheckBlock(const Bytes& block) {
  const auto entries = bucket::DecodeBlock(block, Crc32c(block.view()));
  if (!entries) return;
  int64_t end_offset = 0;
  for (const raft::Entry& entry : *entries) {
    CHECK(entry.base_offset >= end_offset && bucket::EndOf(entry) > entry.base_offset);
    end_offset = bucket::EndOf(entry);
  }
}

/// The input begins with the size of the chunk's blocks, and its level.
void CheckFooter(Input input) {
  ByteReader size(input.Take(sizeof(int64_t)));
  const bucket::Extent extent{.footer_at = size.Big<int64_t>(), .level = input.Byte() % 3};
  const auto footer = bucket::DecodeFooter(bucket::Seal(input.Rest()).view(), extent, kKey);
  if (!footer.ok()) return;
  int64_t position = 0;
  for (const bucket::Footer::Block& block : footer->blocks) {
    CHECK(block.position == position && block.bytes > 0);
    position += block.bytes;
  }
  CHECK_EQ(position, extent.footer_at);
  CHECK(!extent.is_page() || !footer->page.empty());
}

/// The input is the size of the pieces, the pieces, and the directory.
void CheckTail(Input input) {
  const std::string_view pieces = input.Take(input.Byte());
  const Bytes head = bucket::Seal(input.Rest());
  const auto directory = backup::DecodeDirectory(head.view(), kKey);
  if (!directory.ok()) return;
  for (const backup::Claim& claim : backup::ReadClaims(*directory, kDateMs)) {
    CHECK_LE(claim.complete_ms, kDateMs);
  }
  bucket::DatedKey name;
  name.head_bytes = static_cast<int64_t>(head.size());
  size_t visited = 0;
  (void)backup::VisitPieces(Bytes(head.ToString().append(pieces)), name, kKey,
                            [&visited](const auto&, const Bytes& block) {
                              visited += block.size();
                              CheckBlock(block);
                            });
  CHECK_LE(visited, pieces.size());
}

/// A commit that is kept stays so if the bucket holds more of each log.
void CheckCommits(std::string_view block) {
  const auto commits = backup::DecodeCommits(block, {kKey, {0, std::ssize(block)}, Crc32c(block)});
  if (!commits.ok()) return;
  backup::CommitLedger ledger;
  ledger.Add(*commits, {});
  const auto judge = [&ledger](int64_t end) {
    return ledger.Judge([end](GroupId) { return backup::LogEnd{end, end}; });
  };
  const backup::CommitFates later = judge(100);
  for (const auto& [stamp, fate] : judge(5)) CHECK(fate.is_dropped || !later.at(stamp).is_dropped);
}

// ---- seeds ----

raft::Entry BatchAt(int64_t offset) {
  return {.term = 2,
          .type = raft::EntryType::kRecords,
          .base_offset = offset,
          .record_count = 2,
          .payload = Bytes::Copy("batch")};
}

std::string SomeBlock() {
  std::string block;
  for (const int64_t offset : {0, 2, 10}) bucket::AppendToBlock(BatchAt(offset), &block);
  return block;
}

/// Of a chunk, and of one that ends a page.
void AddFooters(std::vector<std::string>* seeds) {
  bucket::ChunkIndex index;
  for (uint8_t level = 0; level < 2; ++level) {
    bucket::ChunkBuilder builder({.term = 2, .serial = level}, index.end_offset, /*block_bytes=*/8);
    for (const int64_t offset : {0, 2}) builder.Add(BatchAt(index.end_offset + offset), 5, true);
    builder.AddAborted({{7, index.end_offset, index.end_offset + 3}});
    const bucket::BuiltChunk chunk = std::move(builder).FinishAfter(index, /*page_extents=*/2);
    CHECK_EQ(chunk.page.has_value(), level == 1);
    index.Add(chunk.extent, chunk.page);
    std::string seed;
    AppendBig<int64_t>(&seed, chunk.extent.footer_at);
    seed += Seed(level, bucket::Unseal(chunk.parts.back().view(), kKey).value());
    seeds->push_back(Seed(kFooter, seed));
  }
}

std::string SomeCommits() {
  backup::CommitsMessage commits;
  for (const uint64_t group : {1U, 2U}) {
    backup::CommitsMessage::Log* log = commits.add_logs();
    log->set_group(group);
    backup::CommitsMessage::Commit* commit = log->add_commits();
    backup::WriteStamp({1, 2, 3}, commit->mutable_stamp());
    commit->add_participants(2);
    commit->set_marker_offset(7);
    commit->add_offsets()->set_input(2);
  }
  return commits.SerializeAsString();
}

std::string SomeTail() {
  const std::string block = SomeBlock();
  backup::TailDirectory directory;
  backup::WriteClaims({{GroupId(1), 2, kDateMs - 5}, {GroupId(4), 3, 0}}, kDateMs, &directory);
  directory.add_offsets()->add_groups()->set_name("group");
  directory.add_partitions()->mutable_piece()->set_bytes(std::ssize(block));
  return Seed(static_cast<uint8_t>(block.size()), block + directory.SerializeAsString());
}

}  // namespace

void Run(std::string_view bytes) {
  compat::SilenceProtobuf();
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kFooter) return CheckFooter(input);
  if (kind == kTail) return CheckTail(input);
  const std::string_view rest = input.Rest();
  if (kind == kName) return CheckKey(rest);
  if (kind == kCommits) return CheckCommits(rest);
  if (kind == kBlock) return CheckBlock(Bytes::Copy(rest));
  if (const auto contents = bucket::Unseal(rest, kKey); contents.ok()) {
    CHECK(bucket::Seal(*contents).view() == rest ||
          bucket::Seal(*contents, bucket::Format::kWithCommits).view() == rest);
  }
}

std::vector<std::string> Seeds() {
  Random random(1);
  const Uuid id = Uuid::Make(random);
  std::vector<std::string> seeds = {
      Seed(kName, bucket::OwnerKey(id, 3)),
      Seed(kName, bucket::DatedKey{kDateMs, NodeId(2), 40}.In(bucket::TailsFolder(id, 1))),
      Seed(kName, bucket::ChunkKey(bucket::PartitionFolder(id, id, 5), {1, 2, 3, kDateMs})),
      Seed(kEnvelope, bucket::Seal("contents").view()),
      Seed(kBlock, SomeBlock()),
      Seed(kTail, SomeTail()),
      Seed(kCommits, SomeCommits())};
  AddFooters(&seeds);
  return seeds;
}

}  // namespace jangada::fuzz
