// Frames of append requests without copies, against what Protobuf makes of the same frames.
#include "server/peer/append_frame.h"

#include <grpc/grpc.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "server/peer/frame_buffer.h"
#include "tests/server/peer/test_messages.h"

namespace jangada::server {
namespace {

constexpr NodeId kLeader{1};
constexpr NodeId kFollower{2};

using Messages = std::vector<std::pair<GroupId, raft::Message>>;

std::string ByProtobuf(const std::vector<Outgoing>& batch) {
  v1::PeerFrame frame;
  wire::EncodeFrame(batch, &frame);
  return frame.SerializeAsString();
}

std::string ByProtobuf(const Messages& messages) {
  std::vector<Outgoing> batch;
  for (const auto& [group, message] : messages) batch.push_back({group, message});
  return ByProtobuf(batch);
}

std::vector<Outgoing> BatchOf(raft::AppendRequest request) {
  return {{GroupId(7), MessageTo(2, 1, std::move(request))}};
}

const raft::Entry& FirstEntry(const Messages& messages) {
  return std::get<raft::AppendRequest>(messages.at(0).second.body).entries.at(0);
}

/// Of every length as a varint, and often 0.
uint64_t AnyNumber(Random& random) {
  return random.Below(4) == 0 ? 0 : random.Next() >> random.Below(64);
}

std::vector<Outgoing> AnyAppends(Random& random, uint64_t size_bits) {
  std::vector<Outgoing> batch;
  for (uint64_t messages = 1 + random.Below(3); messages > 0; --messages) {
    const raft::Term term = AnyNumber(random);
    raft::AppendRequest request{.prev = {AnyNumber(random) >> 1, term / 2}};
    request.commit = AnyNumber(random);
    for (uint64_t entries = random.Below(4); entries > 0; --entries) {
      const auto type = static_cast<raft::EntryType>(random.Below(5));
      const uint64_t count = type == raft::EntryType::kRecords ? AnyNumber(random) >> 33 : 0;
      std::string payload((1U << random.Below(size_bits)) - random.Below(2), 'x');
      for (size_t i = 0; i < payload.size(); i += 61) payload[i] = static_cast<char>(random.Next());
      request.entries.push_back({.term = term,
                                 .type = type,
                                 .base_offset = static_cast<int64_t>(AnyNumber(random) >> 1) - 1,
                                 .record_count = static_cast<int32_t>(count),
                                 .payload = Bytes(std::move(payload))});
      if (type == raft::EntryType::kGap) request.entries.back().span += AnyNumber(random) >> 8;
    }
    if (random.Below(4) == 0) request.checkpoint = Bytes(std::string(random.Below(300), 'c'));
    batch.push_back({GroupId(AnyNumber(random)), MessageTo(2, term, std::move(request))});
  }
  return batch;
}

/// Cuts the frame anywhere, also into empty pieces.
std::optional<Messages> DecodeInPieces(std::string_view frame, Random& random) {
  std::vector<wire::FramePiece> pieces;
  while (!frame.empty()) {
    const auto piece =
        std::make_shared<std::string>(frame.substr(0, random.Below(2U << random.Below(16))));
    pieces.push_back({*piece, piece});
    frame.remove_prefix(piece->size());
  }
  return wire::DecodeAppendFrame(kLeader, kFollower, pieces);
}

TEST(AppendFrame, HasProtobufsBytesAndIsReadBackFromAnyPieces) {
  Random random(1);
  for (int round = 0; round < 2'000; ++round) {
    const std::vector<Outgoing> batch = AnyAppends(random, 16);
    const std::vector<Bytes> pieces = wire::EncodeAppendFrame(batch).value();
    std::string frame;
    for (const Bytes& piece : pieces) frame += piece.view();
    ASSERT_EQ(frame, ByProtobuf(batch)) << round;
    ASSERT_EQ(ByProtobuf(DecodeInPieces(frame, random).value()), frame) << round;
  }
}

TEST(AppendFrame, ADamagedFrameIsLeftToProtobufOrReadAsProtobufReadsIt) {
  Random random(2);
  int accepted = 0;
  for (int round = 0; round < 10'000; ++round) {
    std::string bytes = ByProtobuf(AnyAppends(random, 3));
    bytes[random.Below(bytes.size())] = static_cast<char>(AnyNumber(random));
    if (round % 8 == 0) bytes.resize(random.Below(bytes.size()));
    const std::optional<Messages> messages = DecodeInPieces(bytes, random);
    if (!messages) continue;
    ++accepted;
    v1::PeerFrame frame;
    ASSERT_TRUE(frame.ParseFromString(bytes)) << round;
    const wire::Incoming expected = wire::DecodeFrame(kLeader, kFollower, &frame);
    ASSERT_EQ(expected.malformed, 0U) << round;
    ASSERT_EQ(ByProtobuf(*messages), ByProtobuf(expected.messages)) << round;
  }
  EXPECT_GT(accepted, 500);
}

TEST(AppendFrame, OtherMessagesAreLeftToProtobuf) {
  Random random(3);
  std::vector<Outgoing> batch = BatchOf(AppendOf(1, 10));
  batch.push_back({GroupId(7), MessageTo(2, 1, Accepted(1))});
  EXPECT_FALSE(wire::EncodeAppendFrame(batch));
  EXPECT_FALSE(DecodeInPieces(ByProtobuf(batch), random));
}

TEST(AppendFrame, KnowsEveryFieldOfTheProtocol) {  // a new one must be added to append_frame.cc
  EXPECT_EQ(v1::PeerMessage::descriptor()->field_count(), 10);
  EXPECT_EQ(v1::PeerAppendRequest::descriptor()->field_count(), 4);
  EXPECT_EQ(v1::PeerEntry::descriptor()->field_count(), 6);
}

class FrameBuffer : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { grpc_init(); }

  /// The entry of `request_`, as it comes out of the buffer that it is sent in.
  raft::Entry Pass() {
    return FirstEntry(
        receiver_.Decode(kLeader, kFollower, ToBuffer(BatchOf(request_))).value().messages);
  }
  bool IsShared(const raft::Entry& entry) const {
    EXPECT_EQ(entry, request_.entries[0]);
    return entry.payload.data() == request_.entries[0].payload.data();
  }

  raft::AppendRequest request_ = AppendOf(5, AppendReceiver::kMinPinnedSliceBytes);
  AppendReceiver receiver_;
};

TEST_F(FrameBuffer, RecordsAreNotCopiedUntilTooManyBuffersArePinned) {
  std::vector<raft::Entry> held;
  while (held.size() < AppendReceiver::kMaxPinnedSlices) {
    ASSERT_TRUE(IsShared(held.emplace_back(Pass())));
  }
  EXPECT_FALSE(IsShared(Pass()));
  held.clear();
  EXPECT_EQ(receiver_.pinned_slices(), 0U);
  EXPECT_TRUE(IsShared(Pass()));
}

TEST_F(FrameBuffer, CommandsAndSmallSlicesPinNoBuffer) {
  request_.entries[0].type = raft::EntryType::kCommand;
  request_.entries[0].record_count = 0;
  EXPECT_FALSE(IsShared(Pass()));
  request_ = AppendOf(5, AppendReceiver::kMinPinnedSliceBytes - 1);
  EXPECT_FALSE(IsShared(Pass()));
}

}  // namespace
}  // namespace jangada::server
