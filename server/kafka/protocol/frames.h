// The head of every request and response, and whole response frames. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/protocol/codec.h"

namespace jangada::server::kafka {

/// Read as it is in every version; from the flexible versions of a request on, tagged fields
/// follow.
struct RequestHeader {
  int16_t key = -1;
  int16_t version = -1;
  int32_t correlation_id = 0;
  std::optional<std::string> client_id;
  static void Fields(auto& m, auto& v) {
    v(m.key), v(m.version), v(m.correlation_id), v(m.client_id, {.nullable_since = 0});
  }
};

/// A client's side: the frame of a request, with its length.
template <class Request>
std::vector<Bytes> RequestFrame(const Request& request, const RequestHeader& header) {
  Writer writer;
  writer.WriteMessage(header);
  const bool flexible = header.version >= Request::kFlexibleSince;
  writer.SetVersion(header.version, flexible);
  if (flexible) writer.NoTags();
  writer.WriteMessage(request);
  return writer.Finish();
}

/// A client's side: `reader` stands behind the correlation id, and says whether it went well.
template <class Request>
typename Request::Response ReadResponse(Reader& reader, int16_t version) {
  const bool flexible = version >= Request::kFlexibleSince;
  reader.SetVersion(version, flexible);
  constexpr int16_t kApiVersions = 18;  // whose header never is flexible
  if (flexible && Request::kKey != kApiVersions) reader.SkipTags();
  typename Request::Response response;
  reader.ReadMessage(response);
  return response;
}

/// How a response is to be written.
struct ResponseFormat {
  int32_t correlation_id = 0;
  int16_t version = 0;
  bool flexible = false;
  bool flexible_header = false;  // that of ApiVersions never is
};

struct EncodedResponse {
  std::vector<Bytes> frame;
  bool names_error = false;      // somewhere in it, of one partition perhaps
  bool says_retry_here = false;  // the same of an error for which IsRetriedAtSameNode holds
};

template <class Response>
EncodedResponse EncodeResponse(const ResponseFormat& format, const Response& response) {
  Writer writer;
  writer(format.correlation_id);
  writer.SetVersion(format.version, format.flexible);
  if (format.flexible_header) writer.NoTags();
  writer.WriteMessage(response);
  const bool names_error = writer.wrote_error();
  const bool says_retry_here = writer.wrote_retry_here();
  return {.frame = writer.Finish(), .names_error = names_error, .says_retry_here = says_retry_here};
}

}  // namespace jangada::server::kafka
