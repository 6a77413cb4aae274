// SourceConnection: Kafka's protocol to one broker, one request at a time. It connects and logs in
// when it is first used, and again after an error or before its session expires. Blocks; one thread
// at a time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "client/mirror/source/socket.h"
#include "server/kafka/protocol/frames.h"

namespace jangada::client::mirror {

namespace kafka = server::kafka;

/// The versions of a request that the caller can use. The newest that the broker knows is sent.
struct Versions {
  int16_t oldest = 0;
  int16_t newest = 0;
};

/// A broker's error code as a sentence. kPermissionDenied, kOffsetOutOfRange, else kUnavailable.
Error SourceError(kafka::Code code);

class SourceConnection {
 public:
  /// `options` outlives the connection.
  SourceConnection(HostPort address, const SourceOptions& options, StopCheck is_stopped)
      : address_(std::move(address)), options_(options), is_stopped_(std::move(is_stopped)) {}

  const HostPort& address() const { return address_; }
  bool is_open() const { return socket_ != nullptr; }

  /// The errors name the broker. kUnavailable, kPermissionDenied, kUnsupportedVersion.
  Status Connect();
  /// Whether the broker knows one of these versions. REQUIRES: it has connected.
  bool Offers(int16_t key, Versions versions) const { return ChooseVersion(key, versions).ok(); }
  /// `grace_ms`: for so long the request asks the broker to wait.
  template <class Request>
  Result<typename Request::Response> Call(const Request& request, Versions versions,
                                          int64_t grace_ms = 0) {
    TRY(Connect());
    auto response = Exchange(request, versions, grace_ms);
    if (!response.ok()) return Failed(response.error());
    return response;
  }

 private:
  template <class Request>
  Result<typename Request::Response> Exchange(const Request& request, Versions versions,
                                              int64_t grace_ms = 0) {
    TRY_ASSIGN(const int16_t version, ChooseVersion(Request::kKey, versions));
    const kafka::RequestHeader header{Request::kKey, version, NextCorrelationId(),
                                      options_.client_id};
    TRY_ASSIGN(Bytes body, RoundTrip(kafka::RequestFrame(request, header), grace_ms));
    kafka::Reader reader(std::move(body));
    reader.LimitElements(kMostElements);
    auto response = kafka::ReadResponse<Request>(reader, version);
    if (reader.ok()) return response;
    return Error{ErrorCode::kUnavailable, "sent an answer that cannot be read: " + reader.Why()};
  }

  /// The metadata of a million partitions.
  static constexpr size_t kMostElements = 10'000'000;

  Status Open();
  Status LogIn();
  Result<std::string> SaslStep(std::string message);
  Result<int16_t> ChooseVersion(int16_t key, Versions wanted) const;
  int32_t NextCorrelationId();
  /// Returns what follows the correlation id.
  Result<Bytes> RoundTrip(const std::vector<Bytes>& frame, int64_t grace_ms);
  /// Closes the connection.
  Error Failed(const Error& error);

  const HostPort address_;
  const SourceOptions& options_;
  const StopCheck is_stopped_;

  std::unique_ptr<SourceSocket> socket_;  // null: not connected
  std::map<int16_t, Versions> offered_;   // by key; empty until the broker has answered
  int32_t correlation_id_ = 0;
  int64_t reconnect_at_us_ = 0;
};

}  // namespace jangada::client::mirror
