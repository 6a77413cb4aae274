// What a request may cost before its service sees it.
#include <gtest/gtest.h>

#include <string>

#include "jangada/v1/auth.pb.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/intake/address_shares.h"
#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/wire_message.h"

namespace jangada::server::grpc_api {
namespace {

Result<size_t> Parse(const std::string& bytes, google::protobuf::Message* message) {
  const grpc::Slice slice(bytes);
  grpc::ByteBuffer wire(&slice, 1);
  return ParseRequest(wire, message);
}

std::string Repeated(std::string_view field, size_t times) {
  std::string bytes;
  for (size_t i = 0; i < times; ++i) bytes += field;
  return bytes;
}

TEST(WireMessage, ManySmallRecordsStayPackedAndMakeTheSameBatch) {
  v1::ProduceStreamRequest sent;
  sent.set_number(7);
  sent.mutable_produce()->set_topic("events");
  sent.mutable_produce()->set_timeout_ms(5);
  for (int i = 0; i < 150'000; ++i) sent.mutable_produce()->add_records()->set_value("v");
  const std::string bytes = sent.SerializeAsString();
  v1::ProduceStreamRequest got;
  EXPECT_LT(Parse(bytes, &got).value(), 2 * bytes.size());
  EXPECT_LT(got.SpaceUsedLong(), 2 * bytes.size());
  EXPECT_EQ(got.number(), 7);
  EXPECT_EQ(got.produce().topic(), "events");
  EXPECT_EQ(got.produce().timeout_ms(), 5);
  EXPECT_TRUE(BatchFrom(got.produce(), 1)->view() == BatchFrom(sent.produce(), 1)->view());
}

TEST(WireMessage, ItsWeightIsNoLessThanWhatItTakes) {
  for (const std::string& field : {std::string("\x1a\x00", 2), std::string("\x7a\x00", 2),
                                   std::string("\x1a\x04\x0a\x00\x1a\x00", 6)}) {
    v1::ProduceRequest request;
    const size_t weight = Parse(Repeated(field, 10'000), &request).value();
    EXPECT_GE(weight, request.SpaceUsedLong());
  }
}

TEST(WireMessage, AFloodOfOtherFieldsIsRefusedUnparsed) {
  const std::string unknown = Repeated(std::string("\x7a\x00", 2), 1 << 20);
  v1::LoginRequest login;
  EXPECT_EQ(Parse(unknown, &login).error().code, ErrorCode::kInvalidArgument);
  EXPECT_LT(login.SpaceUsedLong(), 1'000U);
  v1::ProduceRequest produce;
  EXPECT_FALSE(Parse(unknown, &produce).ok());
}

TEST(WireMessage, ARecordThatOverrunsItsRequestIsRefusedUnparsed) {
  // A request of 3 bytes holds a record of 2,003, whose header has 1,000 fields.
  const std::string bytes =
      "\x12\x03\x1a\xd3\x0f\x1a\xd0\x0f" + Repeated(std::string("\x7a\x00", 2), 1'000);
  v1::ProduceStreamRequest request;
  EXPECT_FALSE(Parse(bytes, &request).ok());
  EXPECT_FALSE(request.has_produce());
}

TEST(WireMessage, ARequestThatEndsWithinATagIsRefusedUnparsed) {
  v1::LoginRequest login;
  EXPECT_FALSE(Parse("\x0a\x01u\xa2", &login).ok());
  EXPECT_EQ(login.user(), "");
}

TEST(WireMessage, AnUnknownFieldIsNotTakenForRecordsAndGarbageIsRefused) {
  v1::ProduceRequest request;
  EXPECT_TRUE(Parse("\x78\x01", &request).ok());
  EXPECT_FALSE(HasPlainRecords(request));
  for (const char* garbage : {"\x1a\x05x", "\x1a", "\x1b", "\xff\xff\xff\xff\xff\xff"}) {
    EXPECT_FALSE(Parse(garbage, &request).ok());
  }
}

TEST(ExpandTest, AMessageThatOnlyBeginsAsZlibDoesIsLeftAndDamagedGzipIsRefused) {
  const grpc::Slice plain(std::string("\x78\x01\x0a\x01t"));
  grpc::ByteBuffer wire(&plain, 1);
  EXPECT_TRUE(Expand(wire, 100).ok());
  v1::ProduceRequest request;
  EXPECT_TRUE(ParseRequest(wire, &request).ok());
  EXPECT_EQ(request.topic(), "t");
  const grpc::Slice damaged(std::string("\x1f\x8b\x08"));
  wire = grpc::ByteBuffer(&damaged, 1);
  EXPECT_EQ(Expand(wire, 100).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST(AddressSharesTest, AnAddressGetsHalfAndAModestOneIsServedBesideBusyOnes) {
  AddressShares shares(640);
  std::optional first = shares.TryTake("a", 400);
  EXPECT_TRUE(first);
  EXPECT_FALSE(shares.TryTake("a", 1));
  const std::optional second = shares.TryTake("b", 300);
  EXPECT_TRUE(second);
  EXPECT_FALSE(shares.TryTake("c", 11));
  EXPECT_TRUE(shares.TryTake("c", 10));
  first.reset();
  EXPECT_TRUE(shares.TryTake("a", 300));
}

}  // namespace
}  // namespace jangada::server::grpc_api
