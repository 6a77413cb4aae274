// A gRPC request on its way from bytes to a message: expansion, the walk that weighs it, and the
// packing of many small records. Protobuf's own parser is the reference: what the intake accepts
// must be what that parser reads, however the bytes are cut into slices. A request takes bounded
// memory even if it is refused.
#include <google/protobuf/util/message_differencer.h>
#include <grpcpp/support/slice.h>
#include <zlib.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/compat/protobuf_log.h"
#include "jangada/v1/admin.pb.h"
#include "jangada/v1/group.pb.h"
#include "jangada/v1/log.pb.h"
#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/wire_message.h"
#include "storage/record_batch/codec.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

using google::protobuf::Message;
using server::grpc_api::Expand;
using server::grpc_api::ForEachPlainRecord;
using server::grpc_api::kMaxFieldOverheadBytes;
using server::grpc_api::ParseRequest;

constexpr size_t kMaxExpandedBytes = 64 << 10;
/// With this bit of the choice a dozen records are too many for objects, so short inputs are
/// packed.
constexpr uint8_t kTight = 0x80;
constexpr size_t kTightOverheadBytes = 2'000;

/// Between them they have records, nested lists, a oneof, a map and packed numbers.
enum RequestKind : uint8_t {
  kProduce,
  kProduceStream,
  kJoin,
  kCreateTopic,
  kMovePartition,
  kKinds
};

std::unique_ptr<Message> NewRequest(uint8_t choice) {
  switch ((choice & ~kTight) % kKinds) {
    case kProduce: return std::make_unique<v1::ProduceRequest>();
    case kProduceStream: return std::make_unique<v1::ProduceStreamRequest>();
    case kJoin: return std::make_unique<v1::GroupMemberRequest>();
    case kCreateTopic: return std::make_unique<v1::CreateTopicRequest>();
    default: return std::make_unique<v1::MovePartitionRequest>();
  }
}

/// `slice_bytes` 0: in one slice.
grpc::ByteBuffer InSlices(std::string_view bytes, size_t slice_bytes) {
  std::vector<grpc::Slice> slices;
  do {
    const std::string_view part = slice_bytes == 0 ? bytes : bytes.substr(0, slice_bytes);
    slices.emplace_back(std::string(part));
    bytes.remove_prefix(part.size());
  } while (!bytes.empty());
  return {slices.data(), slices.size()};
}

std::string Joined(const grpc::ByteBuffer& wire) {
  grpc::Slice flat;
  CHECK(wire.DumpToSingleSlice(&flat).ok());
  return {flat.begin(), flat.end()};
}

/// Null: the request is of another call.
v1::ProduceRequest* ProduceOf(Message* request) {
  auto* stream = dynamic_cast<v1::ProduceStreamRequest*>(request);
  return stream ? stream->mutable_produce() : dynamic_cast<v1::ProduceRequest*>(request);
}

/// Makes objects of packed records. False: one of them is malformed.
bool Unpack(v1::ProduceRequest* produce) {
  google::protobuf::RepeatedPtrField<v1::Record> records;
  const Status read = ForEachPlainRecord(*produce, [&records](const v1::Record& record) {
    *records.Add() = record;
    return Status();
  });
  produce->mutable_records()->Swap(&records);
  return read.ok();
}

/// A weight is an estimate: a text may have twice the room that it needs.
void CheckMemory(const Message& request, size_t weight) {
  CHECK_LE(request.SpaceUsedLong(), 2 * weight + 1'000);
}

void CompareWithProtobuf(const std::string& bytes, Message* parsed) {
  v1::ProduceRequest* const produce = ProduceOf(parsed);
  if (produce != nullptr && !Unpack(produce)) return;
  const std::unique_ptr<Message> expected(parsed->New());
  CHECK(expected->ParseFromString(bytes));
  ProduceOf(expected.get());  // the intake gives every request of a stream its `produce`
  parsed->DiscardUnknownFields();
  expected->DiscardUnknownFields();
  CHECK(google::protobuf::util::MessageDifferencer::Equals(*parsed, *expected));
}

std::string Deflated(const std::string& bytes) {
  std::string packed(compressBound(bytes.size()), '\0');
  uLongf size = packed.size();
  CHECK_EQ(compress(reinterpret_cast<Bytef*>(packed.data()), &size,
                    reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()),
           Z_OK);
  packed.resize(size);
  return packed;
}

/// One valid request of each kind.
std::array<std::string, kKinds> SampleRequests() {
  v1::ProduceStreamRequest stream;
  stream.set_number(7);
  v1::ProduceRequest& produce = *stream.mutable_produce();
  produce.set_topic("events");
  produce.set_timeout_ms(500);
  for (int i = 0; i < 20; ++i) produce.add_records()->set_value("v" + std::to_string(i));
  produce.mutable_records(0)->set_key("k");
  produce.mutable_records(1)->add_headers()->set_key("trace");
  v1::GroupMemberRequest join;
  join.mutable_subscribe()->set_group("readers");
  join.mutable_subscribe()->add_topics("events");
  v1::CreateTopicRequest create;
  create.set_name("events");
  (*create.mutable_configs())["retention.ms"] = "-1";
  v1::MovePartitionRequest move;
  move.set_topic("events");
  for (const int node : {1, 2, 300}) move.add_replicas(node);
  return {produce.SerializeAsString(), stream.SerializeAsString(), join.SerializeAsString(),
          create.SerializeAsString(), move.SerializeAsString()};
}

}  // namespace

void Run(std::string_view bytes) {
  compat::SilenceProtobuf();  // of each text that is not UTF-8
  Input input(bytes);
  const uint8_t choice = input.Byte();
  const size_t slice_bytes = input.Byte();
  const std::string_view sent = input.Rest();
  grpc::ByteBuffer wire = InSlices(sent, slice_bytes);
  if (!Expand(wire, kMaxExpandedBytes).ok()) return;
  const std::string plain = Joined(wire);
  CHECK(plain.size() <= kMaxExpandedBytes || plain == sent);

  const size_t max_overhead = (choice & kTight) != 0 ? kTightOverheadBytes : kMaxFieldOverheadBytes;
  const std::unique_ptr<Message> request = NewRequest(choice);
  grpc::ByteBuffer whole = InSlices(plain, 0);
  const Result<size_t> whole_weight = ParseRequest(whole, request.get(), max_overhead);
  const Result<size_t> weight = ParseRequest(wire, request.get(), max_overhead);
  CHECK_EQ(weight.ok(), whole_weight.ok());
  if (!weight.ok()) return CheckMemory(*request, plain.size() + max_overhead);
  CHECK_EQ(*weight, *whole_weight);
  CHECK_LE(*weight, plain.size() + max_overhead);
  CheckMemory(*request, *weight);
  CompareWithProtobuf(plain, request.get());
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  uint8_t kind = 0;
  for (const std::string& request : SampleRequests()) {
    const std::string gzipped = storage::Compress(Compression::kGzip, request).value();
    for (const std::string& sent : {request, gzipped, Deflated(request)}) {
      seeds.push_back(Seed(kind, Seed(0, sent)));
      seeds.push_back(Seed(kind | kTight, Seed(3, sent)));
    }
    ++kind;
  }
  const std::string too_large(kMaxExpandedBytes + 1, '\0');
  seeds.push_back(Seed(kProduce, Seed(0, Deflated(too_large))));
  // A record claims more bytes than its request has, and its header has a thousand fields.
  std::string overrun = "\x12\x03\x1a\xd3\x0f\x1a\xd0\x0f";
  for (int i = 0; i < 1'000; ++i) overrun.append("\x7a\x00", 2);
  seeds.push_back(Seed(kProduceStream | kTight, Seed(0, overrun)));
  // Behind records that are packed comes one whose tag or length is padded to six bytes.
  for (const char* padded : {"\x9a\x80\x80\x80\x80\x00\x00", "\x1a\x80\x80\x80\x80\x80\x00"}) {
    const std::string sent = SampleRequests()[kProduce] + std::string(padded, 7);
    seeds.push_back(Seed(kProduce | kTight, Seed(0, sent)));
  }
  return seeds;
}

}  // namespace jangada::fuzz
