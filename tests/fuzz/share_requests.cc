// Kafka's requests of share groups, at a node that has a queue. One input is a row of requests on
// one connection, so that share sessions are opened, used and closed. Each request begins with
// four bytes: its key, its version, how the broker behaves, and the length of its body.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/check.h"
#include "server/kafka/handlers/handlers.h"
#include "tests/fuzz/instant_security.h"
#include "tests/fuzz/kafka_desk.h"
#include "tests/fuzz/kafka_frames.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace kafka = server::kafka;

constexpr auto kShareKeys = std::to_array<int16_t>({76, 77, 78, 79, 90, 91, 92});
constexpr int kMostRequests = 16;

/// The first part of each reply. `user`: null on an open node.
std::vector<Bytes> RunAs(const char* user, Input input) {
  std::vector<Bytes> replies;
  KafkaDesk desk(user == nullptr ? nullptr : SharedSecurity());
  desk.broker().AddQueue();
  kafka::Connection& connection = desk.Connect();
  if (user != nullptr) connection.OnCertificate(user, /*is_node=*/false);
  for (int i = 0; i < kMostRequests && !input.AtEnd(); ++i) {
    const kafka::Api& api = *kafka::FindApi(kShareKeys.at(input.Byte() % kShareKeys.size()));
    const int versions = api.max_version - api.min_version + 1;
    const auto version = static_cast<int16_t>(api.max_version - input.Byte() % versions);
    const uint8_t failure = input.Byte();
    const auto code = static_cast<ErrorCode>(failure % (static_cast<int>(kLastErrorCode) + 1));
    desk.broker().FailWith(failure == 0 ? std::nullopt : std::optional(code));
    const auto reply = desk.Ask(Bytes(FrameOf(api, version, input.Take(input.Byte()))));
    if (reply.frame.empty()) break;  // the connection is closed
    CHECK_EQ(LoadBig<int32_t>(reply.frame.front().data() + sizeof(int32_t)), kCorrelationId);
    replies.push_back(reply.frame.front());
  }
  desk.CheckNothingHeld();
  return replies;
}

/// In its newest version.
template <class Request>
std::string Step(const Request& request) {
  kafka::Writer writer;
  writer.SetVersion(kafka::FindApi(Request::kKey)->max_version, /*flexible=*/true);
  writer.WriteMessage(request);
  const std::string body = BytesOf(writer);
  const auto key = std::ranges::find(kShareKeys, Request::kKey) - kShareKeys.begin();
  return std::string{static_cast<char>(key), 0, 0, static_cast<char>(body.size())} + body;
}

/// A member joins, fetches, acknowledges in both ways, and leaves.
std::string LifeOfAMember() {
  const Uuid topic = InstantBroker().metadata()->FindTopic("t")->id;
  const std::vector<kafka::ShareTopic> acknowledged = {{topic, {{0, {{0, 1, {1, 2}}}}}}};
  kafka::ShareGroupHeartbeatRequest heartbeat;
  heartbeat.group_id = "q";
  heartbeat.member_id = "m";
  heartbeat.subscribed_topics = std::vector<std::string>{"t"};
  kafka::ShareFetchRequest fetch;
  fetch.group_id = "q";
  fetch.member_id = "m";
  fetch.max_wait_ms = 500;
  fetch.max_bytes = fetch.max_records = fetch.batch_size = 1'000;
  fetch.topics = {{topic, {{0, {}}, {1, {}}}}};
  std::string steps = Step(heartbeat) + Step(fetch);
  fetch.session_epoch = 1;
  fetch.topics = acknowledged;
  fetch.forgotten_topics = {{topic, {1}}};
  steps += Step(fetch);
  steps += Step(kafka::ShareAcknowledgeRequest{"q", "m", 2, true, {{topic, {{0, {{0, 1, {4}}}}}}}});
  steps += Step(kafka::ShareAcknowledgeRequest{"q", "m", -1, false, acknowledged});
  heartbeat.member_epoch = -1;
  return steps + Step(heartbeat);
}

}  // namespace

void Run(std::string_view bytes) {
  for (const char* user : {static_cast<const char*>(nullptr), "alice", "root"}) {
    (void)RunAs(user, Input(bytes));
  }
}

std::vector<std::string> Seeds() {
  // A seed that is refused would reach no session. The error code follows the length, the
  // correlation id, the header's tags and the throttle time.
  constexpr size_t kErrorCodeAt = 4 + 4 + 1 + 4;
  for (const Bytes& reply : RunAs(nullptr, Input(LifeOfAMember()))) {
    CHECK_EQ(LoadBig<int16_t>(reply.data() + kErrorCodeAt), 0);
  }
  kafka::DescribeShareGroupOffsetsRequest offsets;
  offsets.groups = {{"q", std::nullopt}, {"q", std::vector<kafka::TopicIndexes>{{"t", {0, 1}}}}};
  return {LifeOfAMember(), Step(kafka::ShareGroupDescribeRequest{{"q", "other"}, true}),
          Step(offsets), Step(kafka::AlterShareGroupOffsetsRequest{"q", {{"t", {{0, 1}}}}}),
          Step(kafka::DeleteShareGroupOffsetsRequest{"q", {{"t"}}})};
}

}  // namespace jangada::fuzz
