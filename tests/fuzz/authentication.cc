// What a client sends to prove its name: SASL messages, tokens, and certificate subjects with the
// rules that map them.
#include <algorithm>

#include "base/base64.h"
#include "server/security/principal_mapper.h"
#include "server/security/sasl.h"
#include "server/security/token.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace security = server::security;
using security::SaslExchange;
using security::ScramMechanism;

enum Kind : uint8_t { kPlain, kScram256, kScram512, kToken, kTokenBytes, kMapping, kHost, kKinds };

/// No password matches the keys of its user, so no exchange may succeed.
const security::SecurityState& State() {
  static const security::SecurityState state = [] {
    security::User user{"u", {}};
    for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
      const std::string key(DigestBytes(mechanism), 'k');
      user.credentials.push_back({mechanism, /*iterations=*/1, "salt", key, key});
    }
    return security::SecurityState{.users = {std::make_shared<security::User>(user)},
                                   .token_key = std::string(security::kTokenKeyBytes, 't')};
  }();
  return state;
}

std::string GoodToken() { return IssueToken(State(), *State().users[0], 1); }
std::string BytesOf(std::string_view token) { return *FromBase64(token.substr(3)); }

void Exchange(SaslExchange exchange, std::string_view first, std::string_view second) {
  for (const std::string_view message : {first, second}) {
    (void)exchange.ClaimedUser(message);
    (void)exchange.Step(message, State());
    CHECK(!exchange.AuthenticatedUser());
  }
}

void Plain(std::string_view message) {
  (void)security::ReadBearerMessage(message);  // the other mechanism of one message
  // For any other user the time would go into the thousands of iterations of a decoy.
  const std::string user = SaslExchange::Plain().ClaimedUser(message);
  if (user == "u" || std::ranges::count(message, '\0') != 2)
    Exchange(SaslExchange::Plain(), message, message);
}

void Verify(std::string_view token) {
  if (VerifyToken(State(), token, 0).ok()) CHECK(BytesOf(token) == BytesOf(GoodToken()));
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kPlain) return Plain(input.Rest());
  if (kind == kToken) return Verify(input.Rest());
  if (kind == kTokenBytes) return Verify("j1." + Base64(input.Rest()));
  const std::string_view first = input.Take(input.Byte());
  const std::string_view second = input.Take(4'096);
  if (kind == kMapping) {
    if (const auto mapper = security::PrincipalMapper::Parse(first); mapper.ok())
      (void)mapper->Map(second);
  } else if (kind == kHost) {
    const std::string host = security::CanonicalHost(first);
    CHECK_EQ(security::CanonicalHost(host), host);
  } else {
    const auto mechanism = kind == kScram256 ? ScramMechanism::kSha256 : ScramMechanism::kSha512;
    Exchange(SaslExchange::Scram(mechanism, "s"), first, second);
  }
}

std::vector<std::string> Seeds() {
  const auto two = [](Kind kind, const std::string& first, const std::string& second) {
    return Seed(kind, Seed(static_cast<uint8_t>(first.size()), first + second));
  };
  return {Seed(kPlain, std::string("u\0u\0secret", 10)),
          two(kScram256, "n,,n=u,r=c", "c=biws,r=cs,p=" + Base64(std::string(32, 'p'))),
          two(kScram512, "y,a=a=2C=3D,n=a=2C=3D,r=c,x=1",
              "c=biws,r=ccs,x=1,p=" + Base64(std::string(64, 'p'))),
          Seed(kToken, GoodToken()),
          Seed(kTokenBytes, BytesOf(GoodToken())),
          two(kMapping, R"(RULE:^CN=(.*?),O=(.)$/$1\/$2/L, DEFAULT)", "CN=Alice,O=x"),
          two(kHost, "[::ffff:10.0.0.1%lo]", "")};
}

}  // namespace jangada::fuzz
