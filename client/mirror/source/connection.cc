#include "client/mirror/source/connection.h"

#include <array>
#include <limits>

#include "base/base64.h"
#include "base/steps.h"
#include "client/mirror/clock.h"
#include "client/mirror/source/scram.h"
#include "server/kafka/protocol/messages/17_sasl_handshake.h"
#include "server/kafka/protocol/messages/18_api_versions.h"
#include "server/kafka/protocol/messages/36_sasl_authenticate.h"

namespace jangada::client::mirror {
namespace {

/// A first answer that claims more is not Kafka's: TLS's alert reads as 352 MB.
constexpr int32_t kMostFirstAnswerBytes = 1 << 20;
/// One batch of any size must pass, so that its partition can be stopped with a reason.
constexpr int32_t kMostAnswerBytes = 1 << 30;
constexpr size_t kNonceBytes = 24;

}  // namespace

Error SourceError(kafka::Code code) {
  using enum kafka::Code;
  switch (code) {
    case kTopicAuthorizationFailed:
    case kGroupAuthorizationFailed:
    case kClusterAuthorizationFailed:
      return {ErrorCode::kPermissionDenied, "the source's ACLs do not allow it"};
    case kOffsetOutOfRange:
      return {ErrorCode::kOffsetOutOfRange, "the source no longer has the offset"};
    case kLeaderNotAvailable:
    case kNotLeaderOrFollower:
    case kFencedLeaderEpoch:
    case kUnknownLeaderEpoch:
    case kOffsetNotAvailable:
      return {ErrorCode::kUnavailable, "its leader at the source is changing"};
    case kCoordinatorNotAvailable:
    case kNotCoordinator:
      return {ErrorCode::kUnavailable, "its coordinator at the source is changing"};
    case kUnstableOffsetCommit:
      return {ErrorCode::kUnavailable, "an open transaction commits its offsets"};
    default:
      return {ErrorCode::kUnavailable, "the source answered with Kafka's error code " +
                                           std::to_string(static_cast<int>(code))};
  }
}

Status SourceConnection::Connect() {
  if (socket_ != nullptr && SteadyUs() < reconnect_at_us_) return {};
  const Status opened = Open();
  return opened.ok() ? opened : Failed(opened.error());
}

Status SourceConnection::Open() {
  socket_ = std::make_unique<SourceSocket>(options_, is_stopped_);
  offered_.clear();
  reconnect_at_us_ = std::numeric_limits<int64_t>::max();
  TRY(socket_->Connect(address_));
  const auto answer = Exchange(kafka::ApiVersionsRequest(), {0, 0});
  if (!answer.ok()) {
    return Error{answer.error().code, answer.error().message +
                                          "; check that this is a Kafka port, and that "
                                          "security.protocol and the client certificate fit it"};
  }
  for (const auto& api : answer->api_keys) offered_[api.key] = {api.min_version, api.max_version};
  return options_.mechanism.empty() ? Status() : LogIn();
}

Status SourceConnection::LogIn() {
  TRY_ASSIGN(const auto handshake,
             Exchange(kafka::SaslHandshakeRequest{options_.mechanism}, {1, 1}));
  if (handshake.error_code != kafka::Code::kNone) {
    std::string offered;
    for (const std::string& mechanism : handshake.mechanisms) offered += " " + mechanism;
    return Error{ErrorCode::kPermissionDenied, "does not take " + options_.mechanism +
                                                   "; it offers" +
                                                   (offered.empty() ? " no SASL" : offered)};
  }
  if (options_.mechanism == "PLAIN") {
    return WithoutValue(SaslStep('\0' + options_.user + '\0' + options_.password));
  }
  using server::security::ScramMechanism;
  ScramClient scram(
      options_.mechanism.ends_with("256") ? ScramMechanism::kSha256 : ScramMechanism::kSha512,
      options_.user, options_.password, Base64(server::security::RandomBytes(kNonceBytes)));
  TRY_ASSIGN(const std::string challenge, SaslStep(scram.First()));
  TRY_ASSIGN(std::string proof, scram.Final(challenge));
  TRY_ASSIGN(const std::string signature, SaslStep(std::move(proof)));
  return scram.CheckServer(signature);
}

Result<std::string> SourceConnection::SaslStep(std::string message) {
  TRY_ASSIGN(const auto answer,
             Exchange(kafka::SaslAuthenticateRequest{Bytes(std::move(message))}, {0, 2}));
  // The broker's own sentence may quote what was sent.
  if (answer.error_code != kafka::Code::kNone) {
    return Error{ErrorCode::kPermissionDenied, "refused the login with " + options_.mechanism +
                                                   "; check the user and the password"};
  }
  constexpr int64_t kLongestSessionMs = int64_t{1} << 40;
  if (answer.session_lifetime_ms > 0) {
    reconnect_at_us_ =
        SteadyUs() + std::min(answer.session_lifetime_ms, kLongestSessionMs) * 1000 / 2;
  }
  return answer.auth_bytes.ToString();
}

Result<int16_t> SourceConnection::ChooseVersion(int16_t key, Versions wanted) const {
  if (key == kafka::ApiVersionsRequest::kKey) return wanted.newest;
  const auto offered = offered_.find(key);
  if (offered == offered_.end() || offered->second.newest < wanted.oldest ||
      offered->second.oldest > wanted.newest) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "speaks no version of Kafka's request " + std::to_string(key) +
                     " that the mirror knows; it needs Kafka 2.1 or later"};
  }
  return std::min(wanted.newest, offered->second.newest);
}

int32_t SourceConnection::NextCorrelationId() {
  return correlation_id_ = correlation_id_ % std::numeric_limits<int32_t>::max() + 1;
}

Result<Bytes> SourceConnection::RoundTrip(const std::vector<Bytes>& frame, int64_t grace_ms) {
  for (const Bytes& piece : frame) TRY(socket_->Write(piece.view()));
  std::array<char, sizeof(int32_t)> head{};
  TRY(socket_->Read(head.data(), sizeof(int32_t), grace_ms));
  const auto length = LoadBig<int32_t>(head.data());
  const Error foreign{ErrorCode::kUnavailable, "does not answer in Kafka's protocol"};
  if (length < static_cast<int32_t>(sizeof(int32_t)) ||
      length > (offered_.empty() ? kMostFirstAnswerBytes : kMostAnswerBytes)) {
    return foreign;
  }
  TRY(socket_->Read(head.data(), sizeof(int32_t)));
  if (LoadBig<int32_t>(head.data()) != correlation_id_) return foreign;
  const size_t size = static_cast<size_t>(length) - sizeof(int32_t);
  const auto body = std::make_shared_for_overwrite<char[]>(size);
  TRY(socket_->Read(body.get(), size));
  return Bytes(body, {body.get(), size});
}

Error SourceConnection::Failed(const Error& error) {
  socket_.reset();
  return {error.code, "the source's broker " + address_.host + ":" + std::to_string(address_.port) +
                          " " + error.message};
}

}  // namespace jangada::client::mirror
