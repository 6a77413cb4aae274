#include "server/kafka/dispatcher.h"

#include <string>
#include <utility>

#include "base/turn_clock.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/apis.h"

namespace jangada::server::kafka {
namespace {

/// KIP-511: a client that is newer than this node learns the versions of this one request, in the
/// form that every client can read.
Reply UnknownApiVersions(const RequestHeader& header, const Api& api) {
  ApiVersionsResponse response;
  response.error_code = Code::kUnsupportedVersion;
  response.api_keys.push_back({api.key, api.min_version, api.max_version});
  return {.frame = EncodeResponse({.correlation_id = header.correlation_id}, response).frame};
}

Reply Unserved(HandlerContext& shared, const RequestHeader& header, const char* what) {
  shared.meter.Unserved();
  return {.close = std::string(what) + " key=" + std::to_string(header.key) +
                   " version=" + std::to_string(header.version) +
                   " client=" + header.client_id.value_or("").substr(0, 64)};
}

/// After SaslHandshake v0 the messages have no header, and so no place for an error code.
void StepRawSasl(Connection& connection, const Bytes& message, Callback<Reply> done) {
  connection.StepSasl(message.ToString(), [done = std::move(done)](SaslOutcome outcome) mutable {
    if (outcome.code != Code::kNone) return done(Reply{.close = std::move(outcome.text)});
    std::string frame;
    AppendBig(&frame, static_cast<int32_t>(outcome.text.size()));
    done(Reply{.frame = {Bytes(frame + outcome.text)}});
  });
}

}  // namespace

bool Dispatcher::Dispatch(Bytes frame, std::shared_ptr<const CancellationToken> gone,
                          Callback<Reply> done, std::shared_ptr<Connection> connection,
                          std::shared_ptr<ProduceOrder> order) {
  if (connection == nullptr) {
    connection =
        std::make_shared<Connection>(shared_, std::make_shared<ListenerPolicy>(), "", nullptr);
  }
  CHECK(!connection->verifying());
  if (connection->expects_raw_message()) {
    StepRawSasl(*connection, frame, std::move(done));
    return false;
  }
  const size_t frame_bytes = frame.size();
  Reader reader(std::move(frame));
  RequestHeader header;
  reader.ReadMessage(header);
  if (!reader.ok()) {
    shared_.meter.Unserved();
    done(Reply{.close = "the head of a request could not be read: " + reader.Why()});
    return false;
  }
  const Api* api = FindApi(header.key);
  if (api == nullptr) {
    done(Unserved(shared_, header, "a request is of a kind not served here"));
    return false;
  }
  if (header.version < api->min_version || header.version > api->max_version) {
    if (api->key == ApiVersionsRequest::kKey) {
      shared_.meter.Unserved();
      done(UnknownApiVersions(header, *api));
    } else {
      done(Unserved(shared_, header, "a request is of a version not served here"));
    }
    return false;
  }
  const auto& check_serving = shared_.options.check_serving;
  if (const Status serving = check_serving ? check_serving() : Status(); !serving.ok()) {
    done(Reply{.close = serving.error().message});
    return false;
  }
  if (std::optional<std::string> refusal = connection->Admit(api->key)) {
    done(Reply{.close = std::move(refusal)});
    return false;
  }
  TurnClock::NoteRequest(api->name);
  const bool flexible = header.version >= api->flexible_since;
  reader.SetVersion(header.version, flexible);
  if (flexible) reader.SkipTags();
  const ResponseFormat format{.correlation_id = header.correlation_id,
                              .version = header.version,
                              .flexible = flexible,
                              .flexible_header = flexible && api->key != ApiVersionsRequest::kKey};
  api->serve(Incoming{.shared = shared_,
                      .place = static_cast<size_t>(api - Apis().data()),
                      .began_us = shared_.NowUs(),
                      .header = std::move(header),
                      .format = format,
                      .body = std::move(reader),
                      .frame_bytes = frame_bytes,
                      .gone = std::move(gone),
                      .order = std::move(order),
                      .done = std::move(done),
                      .connection = std::move(connection)});
  return api->parks;
}

}  // namespace jangada::server::kafka
