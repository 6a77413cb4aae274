// The bytes of one connection to the Kafka door, in pieces as a network may cut them: frames are
// cut out, and each is dispatched, whatever its head says. Memory is taken as bytes come. The
// same bytes go to an open listener and to one with SASL, which serves nobody without the password.
#include <algorithm>

#include "server/kafka/net/frame_cutter.h"
#include "server/kafka/protocol/frames.h"
#include "server/kafka/protocol/messages/03_metadata.h"
#include "server/kafka/protocol/messages/17_sasl_handshake.h"
#include "server/kafka/protocol/messages/18_api_versions.h"
#include "server/kafka/protocol/messages/36_sasl_authenticate.h"
#include "tests/fuzz/instant_security.h"
#include "tests/fuzz/kafka_desk.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

using server::kafka::FrameCutter;

constexpr size_t kMaxFrame = 1 << 20;
constexpr size_t kFirstPiece = 64 << 10;  // what a length alone may take

template <class Request>
std::string FrameOf(int16_t version, const Request& request = {}) {
  server::kafka::Writer writer;
  writer.WriteMessage(server::kafka::RequestHeader{
      .key = Request::kKey, .version = version, .correlation_id = 1, .client_id = "fuzz"});
  const bool flexible = version >= Request::kFlexibleSince;
  writer.SetVersion(version, flexible);
  if (flexible) writer.NoTags();
  writer.WriteMessage(request);
  std::string all;
  for (const Bytes& part : writer.Finish()) all += part.view();
  return all;
}

/// Gives the cutter the next piece, by the way that it wants: into its space, or from elsewhere.
void Feed(FrameCutter* cutter, std::string_view piece) {
  while (!piece.empty()) {
    const std::span<char> space = cutter->Space();
    const size_t size = std::min(space.size(), piece.size());
    if (size == 0) return cutter->Append(piece);
    std::copy_n(piece.data(), size, space.data());
    cutter->OnFilled(size);
    piece.remove_prefix(size);
  }
}

/// Logins of every form, each followed by `then`.
void AddLogins(const std::string& then, std::vector<std::string>* seeds) {
  using server::kafka::SaslAuthenticateRequest;
  using server::kafka::SaslHandshakeRequest;
  const auto step = [](std::string text) {
    return FrameOf(2, SaslAuthenticateRequest{Bytes(std::move(text))});
  };
  const std::string password("\0alice\0secret", 13);
  const std::string plain = FrameOf(1, SaslHandshakeRequest{"PLAIN"}) + step(password) + then;
  seeds->push_back(Seed(255, plain + plain));
  seeds->push_back(Seed(9, FrameOf(0, SaslHandshakeRequest{"PLAIN"}) +
                               std::string("\0\0\0\x0d", 4) + password + then));
  for (const char* mechanism : {"SCRAM-SHA-256", "SCRAM-SHA-512"}) {
    seeds->push_back(Seed(255, FrameOf(1, SaslHandshakeRequest{mechanism}) +
                                   step("n,,n=alice,r=abc") + step("c=biws,r=abc,p=AAAA") + then));
  }
}

void RunOn(KafkaDesk& desk, std::string_view bytes) {
  Input input(bytes);
  const size_t piece = 1 + input.Byte();
  FrameCutter cutter(kMaxFrame);
  size_t fed = 0;
  while (!input.AtEnd() && !cutter.failure()) {
    const std::string_view next = input.Take(piece);
    fed += next.size();
    Feed(&cutter, next);
    CHECK_LE(cutter.held_bytes(), kFirstPiece + 2 * fed);
    while (auto frame = cutter.Next()) {
      const auto reply = desk.Ask(*std::move(frame));
      if (reply.close) return;
    }
  }
  desk.CheckNothingHeld();
}

}  // namespace

void Run(std::string_view bytes) {
  KafkaDesk open;
  open.Connect();
  RunOn(open, bytes);

  KafkaDesk closed(SharedSecurity());
  closed.Connect({.login = server::kafka::Login::kSasl,
                  .sasl_mechanisms = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"},
                  .session_lifetime_ms = 20'000});
  RunOn(closed, bytes);
  if (bytes.find("secret") != std::string_view::npos) return;
  for (const server::KafkaRequestStats& served : closed.stats().requests) {
    CHECK(served.latency.count() == 0 || served.request == "ApiVersions" ||
          served.request.starts_with("Sasl"));
  }
}

std::vector<std::string> Seeds() {
  using server::kafka::ApiVersionsRequest;
  using server::kafka::MetadataRequest;
  const std::string hello = FrameOf<ApiVersionsRequest>(3);
  const std::string metadata = FrameOf<MetadataRequest>(9);
  std::vector<std::string> seeds = {
      Seed(255, hello + metadata + FrameOf<MetadataRequest>(1)), Seed(0, hello),
      Seed(6, FrameOf<ApiVersionsRequest>(0) + metadata),
      Seed(255, std::string("\x00\x0f\xff\xff", 4) + metadata), Seed(255, "GET / HTTP/1.1\r\n")};
  AddLogins(metadata, &seeds);
  return seeds;
}

}  // namespace jangada::fuzz
