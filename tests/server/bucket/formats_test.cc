// The keys and the bytes of a backup's objects. Buckets keep them for ever: if a test here fails,
// old backups can no longer be read.
#include <gmock/gmock.h>

#include <string>

#include "base/crc32c.h"
#include "server/backup/tail.h"
#include "server/bucket/block.h"
#include "server/bucket/bucket_state.h"
#include "server/bucket/chunk.h"
#include "server/bucket/envelope.h"
#include "server/bucket/keys.h"

namespace jangada::server::bucket {
namespace {

constexpr int64_t kSomeDateMs = 1'700'000'000'000;
constexpr char kBackupName[] = "00112233-4455-6677-8899-aabbccddeeff";

std::string HexOf(std::string_view bytes) {
  std::string hex;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    hex += {"0123456789abcdef"[byte / 16], "0123456789abcdef"[byte % 16]};
  }
  return hex;
}

raft::Entry EntryAt(int64_t offset, int32_t records, const char* batch) {
  raft::Entry entry{.type = raft::EntryType::kRecords,
                    .base_offset = offset,
                    .record_count = records,
                    .payload = Bytes(std::string(batch))};
  entry.term = 7;
  return entry;
}

/// The second chunk of its partition, with two blocks, an aborted transaction and a page.
BuiltChunk SecondChunk(ChunkIndex* index) {
  ChunkBuilder first({1, 7, 0, kSomeDateMs}, 0, 16);
  first.Add(EntryAt(0, 10, "zero"), 900, true);
  index->Add(std::move(first).FinishAfter(*index, 2).extent, std::nullopt);
  ChunkBuilder second({1, 7, 1, kSomeDateMs}, 10, 1);
  second.Add(EntryAt(10, 2, "one"), 1'000, true);
  second.Add(EntryAt(12, 1, "two"), 2'000, false);
  second.AddAborted({{5, 10, 12}, {5, 10, 12}});
  BuiltChunk built = std::move(second).FinishAfter(*index, 2);
  index->Add(built.extent, built.page);
  return built;
}

TEST(BucketKeys, KeepTheirSpelling) {
  const Uuid id = Uuid::Parse(kBackupName).value_or(Uuid());
  const std::string top = std::string(kBackupName) + "/";
  EXPECT_EQ(OwnerKey(id, 12), top + "owners/000012");
  const DatedKey dated{kSomeDateMs, NodeId(3), 77};
  EXPECT_EQ(dated.In(TailsFolder(id, 1)), top + "000001/tails/98299999999999-3-77");
  EXPECT_EQ(dated.In(ImagesFolder(id, 1)), top + "000001/images/98299999999999-3-77");
  EXPECT_EQ(ChunkKey(PartitionFolder(id, id, 4), {1, 7, 9, kSomeDateMs}),
            top + "chunks/" + top + "4/1-7-9-1700000000000");
}

TEST(BucketKeys, AreReadBackAndOthersAreNot) {
  const Uuid id = Uuid::Parse(kBackupName).value_or(Uuid());
  const std::string folder = PartitionFolder(id, id, 4);
  const ChunkId chunk{1, 7, 9, kSomeDateMs};
  const ParsedChunkKey parsed = ParseChunkKey(ChunkKey(folder, chunk)).value_or(ParsedChunkKey());
  EXPECT_EQ(std::tuple(parsed.topic, parsed.partition, parsed.id), std::tuple(id, 4, chunk));
  EXPECT_EQ(ParseOwnerKey(OwnerKey(id, 12)), 12U);
  EXPECT_EQ(DatedKey::Parse("x/98299999999999-3-77").value_or(DatedKey()).date_ms, kSomeDateMs);
  for (const char* name : {"", "1-7-9", "1-7-9-", "1-7--9-1", "1-7-9-1.bak", "1-7-9-1-1"}) {
    EXPECT_FALSE(ParseChunkKey(folder + name)) << name;
  }
  EXPECT_FALSE(ParseChunkKey("notes/4/1-7-9-1"));
  EXPECT_FALSE(DatedKey::Parse("x/98299999999999-3-0"));
}

TEST(BucketKeys, ANumberThatIsTooLargeIsNotCutToAnother) {
  const Uuid id = Uuid::Parse(kBackupName).value_or(Uuid());
  EXPECT_FALSE(ParseOwnerKey("owners/4294967297"));
  EXPECT_FALSE(DatedKey::Parse("x/100000000000000-3-77"));
  EXPECT_FALSE(DatedKey::Parse("x/98299999999999-4294967299-77"));
  EXPECT_FALSE(ParseChunkKey(PartitionFolder(id, id, 4) + "4294967297-7-9-1"));
  EXPECT_FALSE(ParseChunkKey(ChunksFolder(id) + kBackupName + "/4294967300/1-7-9-1"));
}

TEST(BucketKeys, AListingFromADateBeginsWithTheNewestUpToIt) {
  const auto key = [](int64_t date_ms) { return DatedKey{date_ms, NodeId(1), 1}.In("f/"); };
  EXPECT_LT(key(kSomeDateMs + 1), KeyBefore("f/", kSomeDateMs));
  EXPECT_LT(KeyBefore("f/", kSomeDateMs), key(kSomeDateMs));
  EXPECT_LT(key(kSomeDateMs), key(9));
  EXPECT_LT(KeyBefore("f/", INT64_MAX), key(kSomeDateMs));
}

TEST(BucketFormats, AChunkAndItsIndexKeepTheirBytes) {
  ChunkIndex index;
  const BuiltChunk built = SecondChunk(&index);
  ASSERT_EQ(built.parts.size(), 3U);
  EXPECT_EQ(HexOf(built.parts[0].view()), "140407036f6e65");
  EXPECT_EQ(HexOf(built.parts[1].view()), "1802070374776f");
  EXPECT_EQ(HexOf(built.parts[2].view()),
            "01"                                              // version
            "0a0c08071583f4d4b0180c20d00f"                    // the first block
            "0a0c080715ff5a2c4a180d20a01f"                    // the second
            "12060805100a180c"                                // aborted
            "1a2904020e0080a0abfef96210260000141010880e880e"  // the page: its first chunk
            "020e0280a0abfef9621c0000141a1c2ca01fd00f"        // and this one
            "338d3501");

  BucketState state;
  state.Apply({.chunk = Extent{.id = {1, 7, 0, kSomeDateMs}, .end_offset = 10}}, {.term = 7});
  state.Apply({.chunk = built.extent, .page = built.page}, {.term = 7});
  state.Apply({.kind = BucketCommand::Kind::kTrimLocal, .offset = 10}, {.term = 7});
  EXPECT_EQ(HexOf(state.Encode()),
            "02020e0280a0abfef9621ca80102001a2c2ca01fd00f1a2c000000000014040000");
  EXPECT_EQ(BucketState::Decode(state.Encode()), state);
}

TEST(BucketFormats, EveryFlippedBitOfAChunkIsFound) {
  ChunkIndex index;
  const BuiltChunk built = SecondChunk(&index);
  const Footer footer = DecodeFooter(built.parts[2].view(), built.extent, "k").value();
  EXPECT_EQ(footer.aborted.size(), 1U);
  EXPECT_EQ(footer.page.back(), built.extent);
  for (size_t part = 0; part < built.parts.size(); ++part) {
    for (size_t bit = 0; bit < 8 * built.parts[part].size(); ++bit) {
      std::string bytes = built.parts[part].ToString();
      bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
      EXPECT_FALSE(part == 2 ? DecodeFooter(bytes, built.extent, "k").ok()
                             : DecodeBlock(Bytes(bytes), footer.blocks[part].crc).has_value());
    }
  }
}

TEST(BucketFormats, ABlockWhoseOffsetsOverflowIsDamaged) {
  std::string block;
  AppendToBlock(EntryAt(INT64_MAX - 1, 2, "one"), &block);
  EXPECT_FALSE(DecodeBlock(Bytes(block), Crc32c(block)));
}

TEST(BucketFormats, AFooterWhoseSizesAddUpOnlyByOverflowIsDamaged) {
  v1::bucket::Footer footer;
  for (const int64_t bytes : {INT64_MAX, INT64_MAX, INT64_MAX, int64_t{2}}) {
    footer.add_blocks()->set_bytes(bytes);
  }
  const Bytes sealed = Seal(footer.SerializeAsString());
  EXPECT_FALSE(DecodeFooter(sealed.view(), {.footer_at = INT64_MAX}, "k").ok());
}

TEST(BucketFormats, ATailKeepsItsBytes) {
  std::string block;
  AppendToBlock(EntryAt(10, 2, "one"), &block);
  backup::TailDirectory directory;
  directory.set_next_group(9);
  directory.set_needs_from_ms(100);
  directory.set_erased_ms(50);
  directory.set_previous_ms(99);
  backup::WriteClaims({{GroupId(3), 7, 98}, {GroupId(8), 2, 0}}, 100, &directory);
  backup::TailDirectory::PartitionNote* note = directory.add_partitions();
  note->set_group(3);
  note->set_term(7);
  note->set_log_start_offset(4);
  note->set_chunks("c");
  note->set_queues("q");
  note->set_empty_at(1);
  note->mutable_piece()->set_bytes(std::ssize(block));
  note->mutable_piece()->set_crc(Crc32c(block));
  note->mutable_piece()->set_base_offset(10);
  note->mutable_piece()->set_end_offset(12);
  backup::TailDirectory::OffsetsNote* offsets = directory.add_offsets();
  offsets->set_group(8);
  offsets->set_all(true);
  backup::TailDirectory::ConsumerGroup* group = offsets->add_groups();
  group->set_name("g");
  group->set_owner("u");
  group->set_offsets("o");
  const std::string head = Seal(directory.SerializeAsString()).ToString();
  EXPECT_EQ(HexOf(head),
            "01"                        // version
            "080910641832"              // the next group, and two dates
            "220203052a02070232020401"  // claims
            "3a1b0803100718042201632a0171320b08071583f4d4b0180a200c3801"  // the partition
            "420f080810011a090a01671201751a016f"                          // offsets
            "4863"                                                        // the tail before
            "96b693af");

  const auto claims = backup::ReadClaims(backup::DecodeDirectory(head, "k").value(), 100);
  ASSERT_EQ(claims.size(), 2U);
  EXPECT_THAT(claims[0], ::testing::FieldsAre(GroupId(3), 7, 98));
  EXPECT_THAT(claims[1], ::testing::FieldsAre(GroupId(8), 2, 0));
  std::string visited;
  const auto visit = [&visited](const auto&, const Bytes& piece) { visited += piece.view(); };
  const DatedKey name{100, NodeId(1), std::ssize(head)};
  EXPECT_TRUE(backup::VisitPieces(Bytes(head + block), name, "k", visit).ok());
  EXPECT_EQ(visited, block);
  EXPECT_FALSE(backup::VisitPieces(Bytes(head + "x"), name, "k", visit).ok());
}

TEST(BucketFormats, ANewerFormatIsNotTakenForDamage) {
  std::string sealed = "\3new";
  const uint32_t crc = Crc32c(sealed);
  for (const int shift : {24, 16, 8, 0}) sealed += static_cast<char>(crc >> shift);
  EXPECT_EQ(Unseal(sealed, "k").error().code, ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(Unseal("", "k").error().code, ErrorCode::kDataCorrupt);
}

}  // namespace
}  // namespace jangada::server::bucket
