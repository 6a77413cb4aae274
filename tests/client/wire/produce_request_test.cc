// A produce request that is put together by hand is the one that Protobuf would read.
#include "client/wire/produce_request.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace jangada::client {
namespace {

std::vector<grpc::Slice> SlicesOf(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  EXPECT_TRUE(buffer.Dump(&slices).ok());
  return slices;
}

TEST(ProduceRequestTest, ProtobufReadsItAtEachLengthOfAVarint) {
  v1::ProduceRequest produce;
  produce.set_topic("events");
  produce.set_partition(0);
  produce.set_transactional_id("payments");
  produce.set_timeout_ms(3'000);
  for (const size_t size : {1, 100, 127, 128, 4'095, 4'096, 16'370, 16'384, 3'000'000}) {
    for (const int64_t number : {int64_t{0}, int64_t{300}, INT64_MAX}) {
      const Bytes batch(std::string(size, 'b'));
      std::string wire;
      for (const grpc::Slice& slice : SlicesOf(EncodeStreamRequest(number, produce, batch))) {
        wire.append(slice.begin(), slice.end());
      }
      v1::ProduceStreamRequest expected;
      expected.set_number(number);
      *expected.mutable_produce() = produce;
      expected.mutable_produce()->set_batch(batch.ToString());
      v1::ProduceStreamRequest read;
      ASSERT_TRUE(read.ParseFromString(wire)) << size;
      EXPECT_TRUE(read.SerializeAsString() == expected.SerializeAsString()) << size;
    }
  }
}

TEST(ProduceRequestTest, ALargeBatchIsNotCopiedAndLivesAsLongAsTheRequest) {
  Bytes batch(std::string(100'000, 'b'));
  const void* const memory = batch.data();
  const grpc::ByteBuffer request = EncodeStreamRequest(1, {}, batch);
  batch = {};
  const grpc::Slice last = SlicesOf(request).back();
  EXPECT_EQ(last.begin(), memory);
  EXPECT_EQ(std::string(last.begin(), last.end()), std::string(100'000, 'b'));
}

}  // namespace
}  // namespace jangada::client
