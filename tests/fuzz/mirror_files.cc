// The files that a mirror reads: client properties, JAAS configurations and key stores.
#include <string>
#include <vector>

#include "base/check.h"
#include "client/mirror/source/key_stores.h"
#include "client/mirror/source/options.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace mirror = client::mirror;

enum Kind : uint8_t { kProperties, kKeyStore, kKinds };

void ReadOptions(std::string_view text) {
  mirror::Properties properties = mirror::ParseProperties(text);
  // No input may make the fuzzer open a file.
  std::erase_if(properties, [](const auto& one) { return one.first.ends_with(".location"); });
  const Result<mirror::SourceOptions> options = mirror::SourceOptionsFrom(properties);
  if (!options.ok()) return;
  CHECK(!options->bootstrap.empty() && options->timeout_ms > 0);
  CHECK(options->mechanism.empty() || (!options->user.empty() && !options->password.empty()));
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  if (input.Byte() % kKinds == kProperties) return ReadOptions(input.Rest());
  const auto store =
      mirror::ReadKeyStore(std::string(input.Rest()), "the file", "secret", "secret");
  if (!store.ok()) CHECK(store.error().code == ErrorCode::kInvalidArgument);
}

std::vector<std::string> Seeds() {
  using std::string_literals::operator""s;
  const std::string sasl =
      "# c\nbootstrap.servers : a:1, \\\n [::1]:2\nrequest.timeout.ms=5\n"
      "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n";
  const std::string java =
      sasl + R"(sasl.jaas.config=M required username='\u00e9' password="\\"";)";
  CHECK(mirror::SourceOptionsFrom(mirror::ParseProperties(java)).ok());
  const std::string jks =
      "\xfe\xed\xfe\xed\0\0\0\2\0\0\0\1\0\0\0\2\0\2ca\0\0\0\0\0\0\0\0\0\5X.509\0\0\0\2\x30\0"s;
  CHECK(mirror::ReadKeyStore(jks, "", "", "").ok());
  return {Seed(kProperties, java), Seed(kProperties, sasl + "sasl.username=u\\\nsasl.password=\\t"),
          Seed(kProperties,
               "bootstrap.servers=a:1\nsecurity.protocol=SSL\n"
               "ssl.ca.pem=-----BEGIN CERTIFICATE----- MAA= -----END CERTIFICATE-----"),
          Seed(kKeyStore, jks), Seed(kKeyStore, "\x30\3\2\1\3")};
}

}  // namespace jangada::fuzz
