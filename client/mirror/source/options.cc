#include "client/mirror/source/options.h"

#include <algorithm>
#include <ranges>

#include "base/invalid.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/mirror/source/key_stores.h"

namespace jangada::client::mirror {
namespace {

constexpr size_t kMostPropertiesBytes = 1 << 20;

/// A password may have landed in the list by a wrong line end, so no error quotes it.
Result<std::vector<HostPort>> BootstrapOf(std::string list) {
  std::ranges::replace(list, ',', ' ');
  std::vector<HostPort> addresses;
  for (const auto part : std::views::split(list, ' ')) {
    std::string_view address(part.begin(), part.end());
    if (const size_t scheme = address.find("://"); scheme != std::string_view::npos) {
      address.remove_prefix(scheme + 3);
    }
    if (address.empty()) continue;
    const Result<HostPort> parsed = ParseHostPort(address);
    if (!parsed.ok()) return Invalid("bootstrap.servers must be a list of HOST:PORT, with commas");
    addresses.push_back(*parsed);
  }
  if (!addresses.empty()) return addresses;
  return Invalid("bootstrap.servers is missing; add a line such as bootstrap.servers=kafka-1:9092");
}

Status ReadSasl(const Properties& properties, SourceOptions& options) {
  options.mechanism = UpperCase(FirstOf(properties, {"sasl.mechanism", "sasl.mechanisms"}));
  if (options.mechanism != "PLAIN" && options.mechanism != "SCRAM-SHA-256" &&
      options.mechanism != "SCRAM-SHA-512") {
    return Invalid(
        "sasl.mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; give the mirror such a "
        "user, "
        "or a client certificate");
  }
  const std::string jaas = FirstOf(properties, {"sasl.jaas.config"});
  options.user = JaasOption(jaas, "username").value_or(FirstOf(properties, {"sasl.username"}));
  options.password = JaasOption(jaas, "password").value_or(FirstOf(properties, {"sasl.password"}));
  if (!options.user.empty() && !options.password.empty()) return {};
  return Invalid(
      "the user or the password is missing; set username and password in sasl.jaas.config, or "
      "sasl.username and sasl.password");
}

}  // namespace

Result<SourceOptions> SourceOptionsFrom(const Properties& properties) {
  if (properties.contains("config.providers")) {
    return Invalid("config.providers is not supported; write the values into the file");
  }
  SourceOptions options;
  TRY_ASSIGN(options.bootstrap,
             BootstrapOf(FirstOf(properties, {"bootstrap.servers", "metadata.broker.list"})));
  if (const std::string id = FirstOf(properties, {"client.id"}); !id.empty())
    options.client_id = id;
  if (const std::string text = FirstOf(properties, {"request.timeout.ms"}); !text.empty()) {
    constexpr int64_t kLongestTimeoutMs = 3'600'000;
    options.timeout_ms = ParseInteger(text).value_or(0);
    if (options.timeout_ms < 1 || options.timeout_ms > kLongestTimeoutMs) {
      return Invalid("request.timeout.ms must be a number from 1 to 3600000");
    }
  }
  std::string protocol = UpperCase(FirstOf(properties, {"security.protocol"}));
  const bool has_sasl = protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL";
  const bool has_tls = protocol == "SSL" || protocol == "SASL_SSL";
  if (!has_sasl && !has_tls && !protocol.empty() && protocol != "PLAINTEXT") {
    return Invalid("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  }
  if (has_sasl) TRY(ReadSasl(properties, options));
  if (!has_tls) return options;
  TRY_ASSIGN(options.tls, MakeSourceTls(properties));
  const auto check = properties.find("ssl.endpoint.identification.algorithm");
  options.checks_host_name =
      check == properties.end() || (!check->second.empty() && check->second != "none");
  return options;
}

Result<SourceOptions> ReadSourceOptions(const std::string& path) {
  TRY_ASSIGN(const std::string text, ReadTextFile(path, kMostPropertiesBytes));
  Result<SourceOptions> options = SourceOptionsFrom(ParseProperties(text));
  if (!options.ok()) return Invalid(path + ": " + options.error().message);
  return options;
}

}  // namespace jangada::client::mirror
