// Every request of the Kafka door: the input chooses one of the table's keys, a version, and how
// the broker behaves; the rest is the request's body. Decoded, handled and answered as a client's:
// on an open node, and under ACLs for a user with no rights, one with some and one with all.
#include <cctype>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/coding.h"
#include "server/kafka/apis.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/protocol/frames.h"
#include "tests/fuzz/instant_security.h"
#include "tests/fuzz/kafka_desk.h"
#include "tests/fuzz/kafka_frames.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

using server::kafka::Api;
using server::kafka::Apis;
using server::kafka::Writer;

/// The choices that lead to `key` and `version`; nullopt: not served.
std::optional<std::string> Choices(int16_t key, int16_t version) {
  for (size_t i = 0; i < Apis().size(); ++i) {
    const Api& api = Apis()[i];
    if (api.key != key || version < api.min_version || version > api.max_version) continue;
    return std::string{static_cast<char>(i), static_cast<char>(version - api.min_version), 0};
  }
  return std::nullopt;
}

std::string FromHex(const std::string& hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    bytes.push_back(static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16)));
  }
  return bytes;
}

/// The requests that Kafka's own classes wrote, for every key and version.
void AddGolden(std::vector<std::string>* seeds) {
  for (const auto& entry : std::filesystem::directory_iterator(KAFKA_GOLDEN)) {
    const std::string name = entry.path().filename().string();
    if (entry.path().extension() != ".txt" || std::isdigit(name.front()) == 0) continue;
    const auto key = static_cast<int16_t>(std::stoi(name));
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);) {
      std::istringstream words(line);
      std::string direction, variant, hex;
      int version = 0;
      words >> direction >> version >> variant >> hex;
      if (direction != "request") continue;
      const auto choices = Choices(key, static_cast<int16_t>(version));
      if (choices) seeds->push_back(*choices + FromHex(hex));
    }
  }
}

/// What a producer really sends.
void AddProduce(std::vector<std::string>* seeds) {
  using server::kafka::ProduceRequest;
  const ProduceRequest request{
      .acks = -1,
      .timeout_ms = 1000,
      .topics = {{.name = "t",
                  .partitions = {{.index = 1, .records = server::kafka::Records{{SomeBatch()}}}}}}};
  for (const int16_t version : {int16_t{3}, int16_t{9}, int16_t{11}}) {
    Writer writer;
    writer.SetVersion(version, version >= ProduceRequest::kFlexibleSince);
    writer.WriteMessage(request);
    const std::string body = BytesOf(writer);
    seeds->push_back(*Choices(ProduceRequest::kKey, version) + body);
  }
}

template <class Request>
std::string SeedOf(const Request& request) {
  Writer writer;
  writer.SetVersion(0, Request::kFlexibleSince == 0);
  writer.WriteMessage(request);
  return *Choices(Request::kKey, 0) + BytesOf(writer);
}

/// Valid ACLs and credentials, which the golden requests are not.
void AddSecurity(std::vector<std::string>* seeds) {
  namespace kafka = server::kafka;
  const kafka::WireAclFilter any{.resource_type = 1, .operation = 1, .permission = 1};
  seeds->push_back(SeedOf(kafka::DescribeAclsRequest{any}));
  seeds->push_back(SeedOf(kafka::DeleteAclsRequest{{any}}));
  seeds->push_back(SeedOf(kafka::CreateAclsRequest{{{2, "t", 3, "User:bob", "::1", 3, 3}}}));
  const Bytes digest(std::string(32, 'x'));
  seeds->push_back(SeedOf(
      kafka::AlterUserScramCredentialsRequest{{{"alice", 1}}, {{"bob", 1, 4096, digest, digest}}}));
}

/// Text that is longer than the protocol allows, in the form that has the words for it: a topic's
/// name.
void AddLongText(std::vector<std::string>* seeds) {
  std::string body = "\2";  // one topic
  AppendUnsignedVarint(&body, 40'001);
  body += std::string(40'000, 'x') + std::string(5, '\0');
  seeds->push_back(*Choices(/*key=*/3, /*version=*/9) + body);
}

/// `user`: null on an open node.
void RunAs(const char* user, std::string_view bytes) {
  Input input(bytes);
  const Api& api = Apis()[input.Byte() % Apis().size()];
  const int versions = api.max_version - api.min_version + 1;
  const auto version = static_cast<int16_t>(api.min_version + input.Byte() % versions);
  const uint8_t mood = input.Byte();
  KafkaDesk desk(user == nullptr ? nullptr : SharedSecurity());
  if (user != nullptr) desk.Connect().OnCertificate(user, /*is_node=*/false);
  if (mood > 0) {
    const int codes = static_cast<int>(kLastErrorCode) + 1;
    desk.broker().FailWith(static_cast<ErrorCode>(mood % codes));
    const int group_codes = static_cast<int>(server::GroupError::kNotConvertible) + 1;
    desk.broker().groups().FailWith(static_cast<server::GroupError>(mood % group_codes));
  }
  {
    const auto reply = desk.Ask(Bytes(FrameOf(api, version, input.Rest())));
    if (!reply.frame.empty()) {
      CHECK_EQ(LoadBig<int32_t>(reply.frame.front().data() + sizeof(int32_t)), kCorrelationId);
    }
  }
  desk.CheckNothingHeld();
}

}  // namespace

void Run(std::string_view bytes) {
  RunAs(nullptr, bytes);
  for (const char* user : {"nobody", "alice", "root"}) RunAs(user, bytes);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  AddGolden(&seeds);
  AddProduce(&seeds);
  AddSecurity(&seeds);
  AddLongText(&seeds);
  CHECK(!seeds.empty());
  return seeds;
}

}  // namespace jangada::fuzz
