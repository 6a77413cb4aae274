// What a client may set, with the defaults. Times are in milliseconds. Plain values; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "jangada/record.h"
#include "jangada/result.h"

namespace jangada::client {

/// A client that is registered at an identity provider, which gives it tokens for its secret (OAuth
/// 2.0's client credentials). URLs are https, or http at loopback.
struct ClientCredentials {
  std::string issuer = {};     // its discovery document names the token endpoint
  std::string token_url = {};  // in place of `issuer`
  std::string client_id = {};
  std::string client_secret = {};
  /// Is read for each token. Where it cannot be, the last secret counts, at first `client_secret`.
  std::string client_secret_file = {};
  std::string scope = {};     // separated by spaces; empty: the client's default
  std::string audience = {};  // for providers that take this parameter; empty: none
  std::string ca_file = {};   // the authorities of the provider's certificate; empty: the system's

  friend bool operator==(const ClientCredentials&, const ClientCredentials&) = default;
};

struct AccessToken {
  std::string text = {};
  int64_t lifetime_ms = 0;  // from now; 0: until the token's `exp`
};

/// How a client verifies the nodes and proves who it is. Files are PEM. They are read again after a
/// failed handshake, so renewed certificates need no restart.
struct SecurityOptions {
  /// Unset: TLS is used if any other field is set, so that a password travels in plaintext only
  /// where this is false. A client never falls back to plaintext. A provider's token travels in
  /// plaintext only to loopback; it implies TLS unless all of `bootstrap` is loopback.
  std::optional<bool> tls = std::nullopt;
  std::string ca_file = {};      // the authorities of the nodes' certificates; empty: the system's
  std::string cert_file = {};    // the client's certificate; empty: none
  std::string key_file = {};     // empty: in cert_file, or in NAME.key beside NAME.crt
  std::string server_name = {};  // expected in the nodes' certificates; empty: the host dialed
  /// Takes precedence over the certificate's name. The client exchanges the password for tokens,
  /// and renews them.
  std::string user = {};
  std::string password = {};

  // In place of a user, one of these three gives an identity provider's tokens. The client renews
  // them at half of their lifetime, also on open streams, and when a node refuses one.
  ClientCredentials oidc = {};
  std::string token_file = {};  // holds one token, and is read again each second
  /// Returns a fresh token. It runs on a thread of its own, one call at a time, and may block, but
  /// must not call the client. After kUnavailable, kTimeout or kThrottled the client's calls go on
  /// trying; other errors become kPermissionDenied. A client that ends waits a second for it and no
  /// longer, so it should own what it uses.
  std::function<Result<AccessToken>()> token_callback = nullptr;
};

/// For ClientOptions::bootstrap: the addresses of $JANGADA_BOOTSTRAP, which are separated by
/// commas, or else the default. The command line and the Python package read the same variable.
std::vector<std::string> BootstrapFromEnvironment();

struct ClientOptions {
  /// host:port of some nodes; the others are learnt from them.
  std::vector<std::string> bootstrap = {"127.0.0.1:7092"};
  /// One attempt of a short request. A broken connection fails at once; this is for a node that
  /// hangs.
  int64_t try_timeout_ms = 2000;
  /// Between tries when every node has failed; doubles up to the maximum.
  int64_t retry_backoff_ms = 20;
  int64_t max_retry_backoff_ms = 100;
  /// How often the metadata of topics in use is refreshed, which discovers new partitions.
  /// Leaders that move are learnt at once, from the nodes' answers.
  int64_t metadata_refresh_ms = 10'000;
  SecurityOptions security = {};
  /// The name by which quotas know this client, beside its user: up to 255 visible characters of
  /// ASCII. Empty: it has none.
  std::string client_id = {};
  /// Gets a sentence about what no call can return: a group's topic that does not exist, records
  /// without a callback that have failed. It runs on any thread, also on several at once, and must
  /// neither block nor call the client. Unset: the sentence goes to stderr.
  std::function<void(const std::string&)> on_warning = nullptr;
};

/// Which partition a key belongs to. All producers of a topic must agree, or the records of one key
/// lose their order, and compaction keeps several of them.
enum class Partitioner : uint8_t {
  kMurmur2,  // as Kafka's Java client, kafka-python, franz-go and the nodes themselves
  kCrc32,    // as librdkafka, confluent-kafka and kcat; an empty key counts as none
  kFnv1a,    // as sarama
};

struct ProducerOptions {
  /// Retries can't duplicate: batches are numbered under a producer id. Without it a batch whose
  /// outcome is unknown fails, and only one is in flight per partition.
  bool idempotent = true;
  Compression compression = Compression::kNone;  // kNone, kGzip, kLz4 or kZstd
  int64_t linger_ms = 5;  // how long an unfilled batch waits for more; 0: not at all
  /// A batch of this size, before compression, is sent. One that exceeds the topic's
  /// max.message.bytes is split, and the partition's later batches are smaller.
  size_t batch_bytes = 64 << 10;
  /// Batches of one partition in flight at once, 1 to 5. However many, they stay in order.
  int max_in_flight = 5;
  /// From Send to the callback, retries included. Afterwards the record fails, at the latest when
  /// the try that is then under way ends (try_timeout_ms and half a second).
  int64_t delivery_timeout_ms = 120'000;
  /// A record that takes more, before compression, is refused: nodes refuse larger requests
  /// (limits.max_request_bytes), and with such a request all that shares its connection.
  size_t max_request_bytes = 16 << 20;
  /// Records in flight use at most this much, before compression. At this limit Send blocks
  /// and TrySend declines. (Their batches and requests are copies: the process may need up to three
  /// times as much.)
  size_t buffer_bytes = 32 << 20;
  /// How long Send blocks for buffer space at most; afterwards the record fails with kThrottled.
  int64_t max_block_ms = 60'000;
  /// One try of one batch. A node that answers nothing for so long is taken for dead.
  int64_t try_timeout_ms = 2500;
  int64_t retry_backoff_ms = 20;  // between tries; doubles up to the maximum
  int64_t max_retry_backoff_ms = 100;
  /// The topic's max.message.bytes; 0: not known. Batches stay within it, and a record that is
  /// larger by itself is compressed if that makes it fit.
  size_t max_batch_bytes = 0;
  /// Once a batch has failed, all later records of its partition fail unsent: none overtakes it.
  bool stop_at_failure = false;
  Partitioner partitioner = Partitioner::kMurmur2;
};

/// What to do when the offset to read from was deleted, or does not exist yet.
enum class OutOfRangePolicy {
  kFail,      // Poll returns kOffsetOutOfRange
  kEarliest,  // continue at the log start offset; an offset beyond the end fails all the same
  kLatest,    // continue at the end
};

/// What a consumer sees of transactions.
enum class Isolation {
  /// No record of an aborted transaction. A partition ends before its oldest open transaction.
  kReadCommitted,
  kReadUncommitted,  // every record, as soon as it is acknowledged
};

struct ConsumerOptions {
  /// Of one partition in one answer; at most 4 MiB. After a timeout the consumer asks for less.
  int32_t fetch_bytes = 2 << 20;
  size_t buffer_bytes_per_partition = 4 << 20;  // read ahead of Poll, as stored (compressed)
  size_t buffer_bytes = 64 << 20;               // the same, over all partitions
  /// A node may hold a fetch that has nothing so long; at most 60,000. Beyond eight partitions at
  /// one node, those without a backlog wait for 15 s at least.
  int64_t max_wait_ms = 500;
  int64_t try_timeout_ms = 1500;  // beyond that wait: then the node hangs
  int64_t retry_backoff_ms = 20;
  int64_t max_retry_backoff_ms = 100;
  OutOfRangePolicy out_of_range = OutOfRangePolicy::kFail;
  Isolation isolation = Isolation::kReadCommitted;
  /// ClientOptions::on_warning hears of each jump that `out_of_range` causes.
  bool warn_out_of_range = true;
};

/// kInvalidArgument says which option is invalid: ten years are the longest time. No
/// client is created with such options; producers and consumers created with them return this
/// error to every Send and Poll.
Status Check(const ClientOptions& options);
Status Check(const ProducerOptions& options);
Status Check(const ConsumerOptions& options);

}  // namespace jangada::client
