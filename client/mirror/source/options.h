// SourceOptions: how the source of a mirror is reached, read from Kafka's client properties. No
// error quotes a password or a key. Plain values; any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "client/mirror/source/properties.h"

struct ssl_ctx_st;

namespace jangada::client::mirror {

struct SourceOptions {
  std::vector<HostPort> bootstrap;
  std::string client_id = "jangada-mirror";
  int64_t timeout_ms = 30'000;           // for so long a broker may be silent
  std::shared_ptr<ssl_ctx_st> tls = {};  // null: plaintext
  bool checks_host_name = true;
  std::string mechanism = {};  // "PLAIN", "SCRAM-SHA-256" or "SCRAM-SHA-512"; empty: no SASL
  std::string user = {};
  std::string password = {};
};

/// Takes the names of Java's client and of librdkafka, and ignores properties that concern neither
/// the addresses nor security. kInvalidArgument.
Result<SourceOptions> SourceOptionsFrom(const Properties& properties);

Result<SourceOptions> ReadSourceOptions(const std::string& path);

}  // namespace jangada::client::mirror
