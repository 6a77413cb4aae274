// What a mirror's source answers: Kafka's responses, the batches of a fetch, and SCRAM.
#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "client/mirror/source/committed.h"
#include "client/mirror/source/scram.h"
#include "client/mirror/source/settings.h"
#include "server/kafka/protocol/frames.h"
#include "server/kafka/protocol/messages/02_list_offsets.h"
#include "server/kafka/protocol/messages/03_metadata.h"
#include "server/kafka/protocol/messages/09_offset_fetch.h"
#include "server/kafka/protocol/messages/16_list_groups.h"
#include "storage/record_batch/imported.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace kafka = server::kafka;
namespace mirror = client::mirror;

enum Kind : uint8_t {
  kBatches,
  kScram,
  kFetch,
  kConfigs,
  kMetadata,
  kEnds,
  kOffsets,
  kGroups,
  kKinds
};

/// The first byte chooses the version. An answer that cannot be read is empty.
template <class Request>
typename Request::Response Read(Input input, int16_t newest) {
  const auto version = static_cast<int16_t>(input.Byte() % (newest + 1));
  kafka::Reader reader{Bytes(std::string(input.Rest()))};
  auto response = kafka::ReadResponse<Request>(reader, version);
  return reader.ok() ? response : typename Request::Response();
}

/// The batches go on to the node, which must take or refuse each.
void CheckCommitted(const kafka::FetchResponse::Partition& fetched) {
  const mirror::CommittedPiece piece = mirror::CommittedOf(fetched, 0);
  CHECK_GE(piece.next_offset, std::ssize(piece.batches));
  for (const Bytes& batch : piece.batches) {
    const storage::BatchHeader header = storage::ReadBatchHeader(batch.view()).value();
    CHECK(!header.control() && header.base_offset + header.last_offset_delta < piece.next_offset);
    std::ignore = storage::ImportBatch(batch.view());
  }
}

void CheckBatches(std::string_view bytes) {
  kafka::FetchResponse::Partition fetched;
  fetched.records.emplace().parts = {Bytes(std::string(bytes))};
  fetched.aborted_transactions.emplace().emplace_back().producer_id = 7;
  CheckCommitted(fetched);
}

/// No input knows the password, so none can prove that it does.
void CheckScram(std::string_view text) {
  mirror::ScramClient client(server::security::ScramMechanism::kSha256, "user", "secret", "nonce");
  if (client.Final(text).ok()) CHECK(!client.CheckServer(text).ok());
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  switch (input.Byte() % kKinds) {
    case kBatches: return CheckBatches(input.Rest());
    case kScram: return CheckScram(input.Rest());
    case kFetch:
      for (const auto& topic : Read<kafka::FetchRequest>(input, 13).topics) {
        for (const auto& partition : topic.partitions) CheckCommitted(partition);
      }
      return;
    case kConfigs:
      for (const auto& result : Read<kafka::DescribeConfigsRequest>(input, 4).results)
        mirror::SettingsToCopy(result.configs);
      return;
    case kMetadata: Read<kafka::MetadataRequest>(input, 12); return;
    case kEnds: Read<kafka::ListOffsetsRequest>(input, 7); return;
    case kOffsets: Read<kafka::OffsetFetchRequest>(input, 7); return;
    default: Read<kafka::ListGroupsRequest>(input, 5);
  }
}

std::vector<std::string> Seeds() {
  storage::BatchBuilder builder;
  builder.Add({.timestamp_ms = 1, .value = "value"});
  const Bytes marker =
      storage::EncodeMarker({.producer_id = 7, .epoch = 0, .commit = false, .timestamp_ms = 1});
  std::vector<std::string> seeds = {
      Seed(kBatches, builder.Build().value().ToString() + marker.ToString()),
      Seed(kScram, "r=nonce2,s=c2FsdA==,i=4096,v=c2FsdA==")};
  // In the flexible versions a 2 is a list with one element, or a string of one byte.
  for (const auto& [kind, version] : {std::pair(kFetch, 12),
                                      {kConfigs, 4},
                                      {kMetadata, 12},
                                      {kEnds, 7},
                                      {kOffsets, 7},
                                      {kGroups, 5}}) {
    seeds.push_back(Seed(kind, Seed(static_cast<uint8_t>(version), std::string(300, '\2'))));
  }
  return seeds;
}

}  // namespace jangada::fuzz
